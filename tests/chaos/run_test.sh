#!/usr/bin/env bash
# Runs one test file of this package, e.g. checks/guests_test.py, from the workspace root.
cd tests && exec /usr/bin/python3 -B -m unittest --verbose "chaos/$1"
