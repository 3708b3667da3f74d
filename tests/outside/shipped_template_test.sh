#!/usr/bin/env bash
# Runs shipped_template_test.py in namespaces of its own. Needs root. Arguments select scenarios.
set -euo pipefail
cd "$TEST_SRCDIR/$TEST_WORKSPACE"
OUTER_MOUNTS=$(readlink /proc/self/ns/mnt) PYTHONPATH=$PWD/tools/vm_lab exec unshare --net --mount \
  python3 -B tests/outside/shipped_template_test.py "$PWD" "$@"
