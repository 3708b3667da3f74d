#!/usr/bin/env bash
# examples/cluster_daemon with CMake's FetchContent, from a git URL.
set -euo pipefail
# shellcheck source=tests/outside/core/project.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/core/project.sh"

build() {
  in_clean_environment cmake -B build -D BLIXARD_GIT_URL="file://$blixard"
  in_clean_environment cmake --build build --parallel "$(nproc)"
}

require cmake make
# As in the tutorial, the first program builds only the libraries that it needs, and then the project grows.
rm -rf "$work/project"
enter_project examples/cluster_daemon examples/scheduler_embed
timed build
build/scheduler_embed
[ -z "$(find build -name libblixard_raft.a)" ] || fail "the scheduler's example built Raft"
cp "$blixard/examples/cluster_daemon/CMakeLists.txt" .
timed build
timed build/cluster_test
timed ./run.sh build/cluster_daemon
must_not_load_grpc build/cluster_daemon
