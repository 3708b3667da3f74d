#!/usr/bin/env bash
set -euo pipefail
cd "$TEST_SRCDIR/$TEST_WORKSPACE"
TMPDIR=$TEST_TMPDIR exec python3 -B tests/agent/shipped_programs_test.py
