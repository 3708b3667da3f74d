#!/usr/bin/env bash
# A CMake project with conda-forge's Abseil, which takes Blixard through add_subdirectory.
set -euo pipefail
# shellcheck source=tests/outside/core/project.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/core/project.sh"

build() { in_clean_environment cmake --build build --parallel "$(nproc)" "$@"; }

require cmake make
install_abseil
cd "$work"
in_clean_environment cmake -S "$blixard/tests/outside/core/own_abseil" -B build -D absl_DIR="$abseil/lib/cmake/absl"

# Only what is linked gets built.
rm -f build/blixard/*.a
build
[ "$(cd build/blixard && echo *.a)" = libblixard_memory_optimization.a ] || fail "built: $(echo build/blixard/*.a)"
must_load_only_that_abseil build/open_file
build/open_file

must_not_link build --target open_file_with_debians_abseil

build --target cluster_daemon
must_load_only_that_abseil build/cluster_daemon
"$blixard/examples/cluster_daemon/run.sh" build/cluster_daemon
