#!/usr/bin/env bash
# Library lookup against a fake installation prefix: linker flags, search paths and the report of what is missing.
set -euo pipefail
cd "$TEST_SRCDIR/$TEST_WORKSPACE"
# shellcheck source=tools/packages.sh
. tools/packages.sh
prefix=$TEST_TMPDIR/prefix
mkdir -p "$prefix"/{bin,include,lib/pkgconfig}
export PKG_CONFIG_PATH=$prefix/lib/pkgconfig

# module NAME REQUIRES [FLAGS]
module() {
  printf '%s\n' "includedir=$prefix/include" "libdir=$prefix/lib" "Name: $1" "Description: $1" "Version: 1" \
    "Requires: $2" "Libs: -l$1 ${3:-}" >"$PKG_CONFIG_PATH/$1.pc"
}

# expect STATUS PATTERN COMMAND...   matches the command's output, joined into one line.
expect() {
  local output status=0
  output=$("${@:3}" 2>&1 | paste -sd' ') || status=$?
  # shellcheck disable=SC2053
  [[ $status == "$1" && $output == $2 ]] || { echo "${*:3}: want $1 and \"$2\", got $status and \"$output\""; exit 1; }
}

link_flags=third_party/system/link_flags.sh
module bottom '' '-Wl,--push-state,--as-needed -latomic -Wl,--pop-state'
module middle 'bottom = 1'
module top 'bottom, middle'
module broken absent
expect 0 '-ltop -lmiddle -lbottom --push-state --as-needed -latomic --pop-state' $link_flags '' top
expect 0 '-lfallback' $link_flags -lfallback absent
expect 1 'pkg-config cannot find absent*' $link_flags '' absent
expect 1 '*' $link_flags '' broken

# A graph with 2^38 paths, which pkgconf 1.x does not finish on its own.
requires=
for layer in {1..40}; do
  module "layer$layer" "$requires"
  requires+=" layer$layer"
done
expect 0 "$(echo -llayer{40..1})" $link_flags '' layer40

install /dev/null "$prefix/bin/protoc"
PATH=$prefix/bin:$PATH expect 0 "*'PATH=$prefix/bin:*CPLUS_INCLUDE_PATH=*$prefix/include'*-rpath,$prefix/lib'" \
  search_path_settings <<<layer40
PATH=/usr/bin:/bin PKG_CONFIG_PATH='' CPLUS_INCLUDE_PATH='' expect 0 '' search_path_settings <<<zlib

# On another distribution nothing is installed, and only what is missing is reported.
is_supported_debian() { false; }
blixard_packages() { printf '%s\n' 'a program:sh A' 'b module:top B' 'c module:extra C' 'd header:extra.h D' 'e - E'; }
expect 2 'Missing dependencies:   module extra * C (Debian: c)   header extra.h * D (Debian: d) Install*' \
  ensure_packages install
module extra ''
touch "$prefix/include/extra.h"
expect 0 '' ensure_packages install

# An older compiler is refused before anything is installed.
with_gcc_14() {
  g++() { echo 14.2.0; }
  "$@"
}
expect 2 'Blixard needs g++ 16 or later on PATH*' with_gcc_14 ensure_packages install

# apt is retried while another process holds its lock, and only then.
locked_twice() {
  echo >>"$TEST_TMPDIR/attempts"
  [ "$(wc -l <"$TEST_TMPDIR/attempts")" -le 2 ] || { echo installed; return 0; }
  echo 'E: Could not get lock /var/lib/apt/lists/lock. It is held by process 7 (apt-get)' >&2
  return 100
}
not_found() { echo 'E: Unable to locate package a' >&2; return 100; }
sleep() { :; }
expect 0 "Waiting for apt's lock; stop with Ctrl-C. E: Could not get lock * (apt-get) installed" run_apt locked_twice
expect 100 'E: Unable to locate package a' run_apt not_found

# Installing or upgrading a package changes only its own build setting.
# shellcheck source=tools/build_cache.sh
. tools/build_cache.sh
# changed_settings BEFORE AFTER   each is the output of dependency_versions.
changed_settings() {
  local versions_now
  dependency_versions() { echo "$versions_now"; }
  comm -13 <(versions_now=$1 version_settings | sort) <(versions_now=$2 version_settings | sort) | grep -v -- --test_env
}
expect 0 'build --define=version_libvirt-dev=libvirt_dev_9_0' changed_settings 'zlib 1' $'zlib 1\nlibvirt-dev 9.0'
expect 0 'build --define=version_zlib=zlib_2' changed_settings $'zlib 1\nlibfmt 9' $'zlib 2\nlibfmt 9'
expect 0 'build --define=version_clang-22=* build:clang --action_env=*' \
  changed_settings 'zlib 1' $'zlib 1\nclang-22 19.1'

# Every package that a system library names is a known dependency.
grep -oP 'packages = \[\K[^]]*' third_party/system/BUILD.bazel | tr -d '" ' | tr , '\n' | sort -u >"$TEST_TMPDIR/named"
expect 0 '' comm -23 "$TEST_TMPDIR/named" <(blixard_packages outside | cut -d' ' -f1 | sort)
