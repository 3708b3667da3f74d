#!/usr/bin/env bash
# A CMake project on a machine without fmt, LZ4 and zstd, whose Abseil shares a prefix with another version of glog.
set -euo pipefail
# The test removes packages' files from its own copy-on-write view of /usr.
[ "${1:-}" = --unshared ] || exec unshare --map-root-user --mount "$0" --unshared
# shellcheck source=tests/outside/core/project.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/core/project.sh"

hide_packages() {
  local overlay=$work/overlay
  mkdir -p "$overlay"
  mount -t tmpfs tmpfs "$overlay"
  mkdir "$overlay"/{upper,work}
  mount -t overlay overlay -o "lowerdir=/usr,upperdir=$overlay/upper,workdir=$overlay/work" /usr
  dpkg-query --listfiles "$@" | while read -r file; do [[ $file != /usr/* || -d $file ]] || rm -f "$file"; done
}

# configure [NAME=VALUE...] cmake [FLAG...]   checks that the glog of the prefix is linked.
configure() {
  rm -rf build
  in_clean_environment "$@" -S "$blixard/tests/outside/core/few_libraries" -B build
  grep -qF "$prefix/lib/libglog.so" build/CMakeFiles/counter.dir/link.txt || fail "another glog is linked with: $*"
}

require cmake make
prefix=$cache/abseil-and-glog
conda_environment "$prefix" libabseil=20260107 glog=0.7 xxhash
hide_packages libfmt-dev liblz4-dev libzstd-dev
cd "$work"

configure PKG_CONFIG_PATH="$prefix/lib/pkgconfig" cmake
configure cmake -D absl_DIR="$prefix/lib/cmake/absl"
configure cmake -D CMAKE_PREFIX_PATH="$prefix"
timed in_clean_environment cmake --build build --parallel "$(nproc)"
build/object_pool
build/scheduler_embed
must_not_load build/counter '=> /(usr/)?lib/.*libglog'
