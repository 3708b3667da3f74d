#!/usr/bin/env bash
# Runs tutorial_test.py. tools/test --outside installs libvirtd and QEMU for it.
set -euo pipefail
cd "$TEST_SRCDIR/$TEST_WORKSPACE"
PYTHONPATH=$PWD/tools/vm_lab:$PWD/tests/manual exec python3 -B tests/outside/tutorial_test.py "$PWD"
