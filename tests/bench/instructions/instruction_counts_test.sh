#!/usr/bin/env bash
PYTHONPATH=bench/instructions exec python3 -B tests/bench/instructions/instruction_counts_test.py
