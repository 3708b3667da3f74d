#!/usr/bin/env bash
# Cross-builds examples/cluster_daemon and a sample of the core's tests for AArch64 with CMake, and runs them under
# qemu-user. This is emulation: it keeps the host's memory ordering. Debian's packages are unpacked, not installed.
set -euo pipefail
# shellcheck source=tests/outside/core/project.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/core/project.sh"

tools=$cache/aarch64-tools
sysroot=$cache/aarch64-sysroot

# unpack DIRECTORY ARCHITECTURE STATUS PACKAGE...   with all their dependencies that dpkg's file STATUS does not list.
unpack() {
  local apt=$TEST_TMPDIR/apt-$2 package
  local options=(-qq -o APT::Architecture="$2" -o APT::Architectures="$2" -o Dir::State::status="$3"
    -o Dir::State::lists="$apt/lists" -o Dir::Cache="$apt" -o Debug::NoLocking=yes -o APT::Sandbox::User="$(id -un)")
  [ "$(cat "$1/packages" 2>/dev/null)" != "${*:4}" ] || return 0
  rm -rf "$1"
  mkdir -p "$1" "$apt"/{lists,archives}/partial
  apt-get "${options[@]}" update
  apt-get "${options[@]}" install --download-only --no-install-recommends "${@:4}"
  find "$apt/archives" -name '*.deb' | while read -r package; do dpkg --extract "$package" "$1"; done
  # Absolute paths, in links and in linker scripts, would lead out of the directory.
  find "$1" -lname '/*' | while read -r link; do ln -sfn "$1$(readlink "$link")" "$link"; done
  find "$1" -path '*/aarch64-linux-gnu/lib/libc.so' -exec sed -i 's|/usr/aarch64-linux-gnu/lib/||g' {} +
  echo "${*:4}" >"$1/packages"
}

require cmake make pkg-config
unpack "$tools" "$(dpkg --print-architecture)" /var/lib/dpkg/status g++-aarch64-linux-gnu qemu-user
unpack "$sysroot" arm64 /dev/null lib{absl,fmt,gmock,google-glog,hwy,isal,lz4,mimalloc,xxhash,zstd}-dev

with_tools() {
  in_clean_environment PATH="$tools/usr/bin:/usr/bin:/bin" LD_LIBRARY_PATH="$tools/usr/lib/$(uname -m)-linux-gnu" \
    PKG_CONFIG_LIBDIR="$sysroot/usr/lib/aarch64-linux-gnu/pkgconfig" PKG_CONFIG_SYSROOT_DIR="$sysroot" "$@"
}

cd "$work"
with_tools cmake -S "$blixard/tests/outside/core/aarch64" -B build -D BLIXARD_GIT_URL="file://$blixard" \
  -D CMAKE_SYSTEM_NAME=Linux -D CMAKE_SYSTEM_PROCESSOR=aarch64 -D CMAKE_CXX_COMPILER=aarch64-linux-gnu-g++ \
  -D CMAKE_SYSROOT="$sysroot" -DCMAKE_FIND_ROOT_PATH_MODE_{PACKAGE,LIBRARY}=ONLY \
  -D CMAKE_EXE_LINKER_FLAGS="-Wl,-rpath-link,$sysroot/usr/lib/aarch64-linux-gnu:$sysroot/lib/aarch64-linux-gnu"
with_tools cmake --build build --parallel "$(nproc)"

with_tools "$blixard/examples/cluster_daemon/run.sh" qemu-aarch64 -L "$sysroot" build/example/cluster_daemon
# An emulated program cannot execute itself, as death tests do, and the emulator keeps memory for each ended thread.
with_tools qemu-aarch64 -L "$sysroot" build/sample_tests --gtest_filter='-*DeathTest.*:*LeaveMemoryFlat'
