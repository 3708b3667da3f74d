#!/usr/bin/env bash
PYTHONPATH=tools exec python3 -B tests/tools/bench_docs_test.py
