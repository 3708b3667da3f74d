#!/usr/bin/env bash
# Runs the named test modules on the package's sources, with the system's Python.
PYTHONPATH=python/src:tests/python${PYTHONPATH:+:$PYTHONPATH} exec /usr/bin/python3 -B -m unittest --verbose "$@"
