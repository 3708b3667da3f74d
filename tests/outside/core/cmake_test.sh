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
enter_project examples/cluster_daemon
timed build
timed ./run.sh build/cluster_daemon
must_not_load_grpc build/cluster_daemon
