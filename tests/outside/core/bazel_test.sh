#!/usr/bin/env bash
# examples/cluster_daemon with Debian's Bazel, from a git URL.
set -euo pipefail
# shellcheck source=tests/outside/core/project.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/core/project.sh"

enter_project examples/cluster_daemon
timed run_bazel build //:cluster_daemon //:cluster_test
timed bazel-bin/cluster_test
timed ./run.sh bazel-bin/cluster_daemon
must_not_load_grpc bazel-bin/cluster_daemon
