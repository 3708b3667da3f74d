#!/usr/bin/env bash
# Runs storage_faults_test.py. Needs root and /dev/fuse.
set -euo pipefail
cd "$TEST_SRCDIR/$TEST_WORKSPACE"
PYTHONPATH=$PWD/tools/vm_lab exec python3 -B tests/outside/storage_faults_test.py "$PWD"
