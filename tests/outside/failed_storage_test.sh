#!/usr/bin/env bash
# Runs failed_storage_test.py. Needs root, /dev/fuse and loop devices.
set -euo pipefail
cd "$TEST_SRCDIR/$TEST_WORKSPACE"
PATH=$PATH:/usr/sbin PYTHONPATH=$PWD/tools/vm_lab exec python3 -B tests/outside/failed_storage_test.py "$PWD"
