#!/usr/bin/env bash
# Cross-builds examples/cluster_daemon and a sample of the core's tests for AArch64 with CMake, and runs them under
# qemu-user. This is emulation: it keeps the host's memory ordering. Debian's packages are unpacked, not installed:
# the libraries of Debian 12, and the cross compiler of Debian 14 (forky), the first release with GCC 16.
set -euo pipefail
# shellcheck source=tests/outside/core/project.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/core/project.sh"

tools=$cache/aarch64-tools
sysroot=$cache/aarch64-sysroot

# unpack DIRECTORY RELEASE ARCHITECTURE PACKAGE...   with all their dependencies.
unpack() {
  local apt=$TEST_TMPDIR/apt-$3 package link
  rm -rf "$1"
  mkdir -p "$1"
  private_apt "$2" "$3" "$apt" install --download-only --no-install-recommends "${@:4}"
  find "$apt/archives" -name '*.deb' | while read -r package; do dpkg --extract "$package" "$1"; done
  # Absolute paths, in links and in linker scripts, would lead out of the directory.
  find "$1" -lname '/*' | while read -r link; do ln -sfn "$1$(readlink "$link")" "$link"; done
  find "$1" -path '*/aarch64-linux-gnu/lib/lib[cm].so' -exec sed -i 's|/usr/aarch64-linux-gnu/lib/||g' {} +
}

# The compiler needs a newer glibc than this machine may have, so its programs load the one that is unpacked with them.
use_unpacked_glibc() {
  local host
  host=$tools/usr/lib/$(uname -m)-linux-gnu
  find "$tools"/usr/{bin,libexec} -type f -executable -path "$tools/*aarch64-linux-gnu*" ! -name '*.so' -print0 |
    xargs -0 -n 1 patchelf --set-interpreter "$host"/ld-linux-*.so.* --force-rpath --set-rpath "$host"
}

require cmake make patchelf pkg-config
compiler=(g++-16-aarch64-linux-gnu qemu-user)
libraries=(lib{absl,fmt,gmock,google-glog,hwy,isal,lz4,mimalloc,xxhash,zstd}-dev)
if [ "$(cat "$tools/packages" 2>/dev/null)" != "${compiler[*]} ${libraries[*]}" ]; then
  unpack "$tools" forky "$(dpkg --print-architecture)" "${compiler[@]}"
  use_unpacked_glibc
  unpack "$sysroot" bookworm arm64 "${libraries[@]}"
  echo "${compiler[*]} ${libraries[*]}" >"$tools/packages"
fi

# The compiler's glibc and libstdc++ take precedence over the older ones in the sysroot.
runtime=$tools/usr/aarch64-linux-gnu
library_path=$runtime/lib:$sysroot/usr/lib/aarch64-linux-gnu:$sysroot/lib/aarch64-linux-gnu
qemu=("$tools/usr/bin/qemu-aarch64" -L "$runtime" -E LD_LIBRARY_PATH="$library_path")

with_tools() {
  in_clean_environment PKG_CONFIG_LIBDIR="$sysroot/usr/lib/aarch64-linux-gnu/pkgconfig" \
    PKG_CONFIG_SYSROOT_DIR="$sysroot" "$@"
}

cd "$work"
with_tools cmake -S "$blixard/tests/outside/core/aarch64" -B build -D BLIXARD_GIT_URL="file://$blixard" \
  -D CMAKE_SYSTEM_NAME=Linux -D CMAKE_SYSTEM_PROCESSOR=aarch64 \
  -D CMAKE_CXX_COMPILER="$tools/usr/bin/aarch64-linux-gnu-g++-16" \
  -D CMAKE_SYSROOT="$sysroot" -DCMAKE_FIND_ROOT_PATH_MODE_{PACKAGE,LIBRARY}=ONLY \
  -D CMAKE_EXE_LINKER_FLAGS="-Wl,-rpath-link,$library_path"
with_tools cmake --build build --parallel "$(nproc)"

with_tools "$blixard/examples/cluster_daemon/run.sh" "${qemu[@]}" build/example/cluster_daemon
# An emulated program cannot execute itself, as death tests do, and the emulator keeps memory for each ended thread.
with_tools "${qemu[@]}" build/sample_tests --gtest_filter='-*DeathTest.*:*LeaveMemoryFlat'
