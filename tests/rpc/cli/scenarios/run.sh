#!/bin/bash
# Runs the given test file of this directory.
set -u
export BLIXARD_ROOT=$TEST_SRCDIR/$TEST_WORKSPACE
# shellcheck source=tests/raft/storage/volatile_directory.sh
. "$BLIXARD_ROOT/tests/raft/storage/volatile_directory.sh"
trap remove_scratch EXIT
cd "$BLIXARD_ROOT/tests/rpc/cli/scenarios" || exit 1
TMPDIR=$scratch python3 -B -m unittest -v "$@"
