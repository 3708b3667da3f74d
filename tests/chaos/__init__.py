"""Runs the real programs under random faults, and checks the guarantees. See README.md."""
