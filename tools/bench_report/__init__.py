"""Turns benchmark results into the tables and charts of the manual. See tools/bench_docs.py."""
