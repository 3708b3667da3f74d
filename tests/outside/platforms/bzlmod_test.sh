#!/usr/bin/env bash
# The checkout with Bazel 7, and then examples/embedding through bazel_dep and a git override. No Bazel registry is
# contacted: Bazel comes from conda-forge, and its rule sets are unpacked from the packages of Debian 14 (forky).
# Arguments go to the example's `bazel test`.
set -euo pipefail
# shellcheck source=tests/outside/platforms/platform.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/platforms/platform.sh"

work=$cache/bzlmod

unpack_rule_sets() {
  local apt=$TEST_TMPDIR/apt package
  private_apt forky "$(dpkg --print-architecture)" "$apt" download bazel-{platforms,skylib,features} \
    bazel-rules-{cc,java,license,proto,python}
  for package in "$apt"/*.deb; do dpkg --extract "$package" "$apt/root"; done
  mv "$apt/root/usr/share/bazel" "$work/rule_sets"
}

print_settings() {
  local name
  echo "startup --batch --output_base=$work/output"
  echo "build --disk_cache=$work/disk_cache --test_output=errors"
  echo "common --registry=file://$work/registry --repository_disable_download --lockfile_mode=off"
  echo "common --override_module=platforms=$work/rule_sets/tools/platforms"
  for name in skylib features; do echo "common --override_module=bazel_$name=$work/rule_sets/tools/$name"; done
  for name in cc java license proto python; do
    echo "common --override_module=rules_$name=$work/rule_sets/rules/$name"
  done
  # Bazel declares these modules. Leaving them empty also shows that Blixard does not use the embedder's protobuf.
  for name in buildozer protobuf zlib apple_support; do
    mkdir -p "$work/empty/$name"
    : >"$work/empty/$name/BUILD"
    echo "module(name = '$name')" >"$work/empty/$name/MODULE.bazel"
    echo "common --override_module=$name=$work/empty/$name"
  done
  # Every test rule depends on this download, which only `bazel coverage` runs.
  name=bazel_tools~remote_coverage_tools_extension~remote_coverage_tools
  echo "common --override_repository=$name=$work/blixard/third_party/remote_coverage_tools"
}

bazel7() {
  in_clean_environment JAVA_HOME="$cache/bazel7/lib/jvm" BAZEL_REAL="$cache/bazel7/bin/bazel" \
    "${BAZEL_WRAPPER:-$cache/bazel7/bin/bazel}" --nosystem_rc --bazelrc="$work/bazelrc" "$@"
}

conda_environment "$cache/bazel7" bazel="$(sed -n 's/^USE_BAZEL_VERSION=//p' "$checkout/.bazeliskrc")"
mkdir -p "$work/registry"
[ -d "$work/rule_sets" ] || unpack_rule_sets
print_settings >"$work/bazelrc"
clone_into "$work/blixard"

# The checkout itself, through tools/bazel as Bazelisk runs it.
cd "$work/blixard"
BAZEL_WRAPPER=tools/bazel bazel7 --output_base="$work/checkout_output" build --nobuild //...
BAZEL_WRAPPER=tools/bazel bazel7 --output_base="$work/checkout_output" test //tests/rpc/log/...

enter_example() {
  cd "$work"
  rm -rf program
  cp -r "blixard/examples/$1" program
  cd program
  sed -i "s|/path/to/blixard|$work/blixard|; s|COMMIT|$(git -C "$work/blixard" rev-parse HEAD)|" MODULE.bazel
}

# With a library of the project's in place of each of the core's, nothing is left to take from the system.
enter_example cluster_daemon
echo 'load("@rules_cc//cc:defs.bzl", "cc_library")
cc_library(name = "own", visibility = ["//visibility:public"])' | install -D /dev/stdin own/BUILD.bazel
print_link() { bazel7 aquery "$@" 'mnemonic(CppLink, //:cluster_daemon)'; }
flags=(--@blixard//third_party/system:{abseil,boost,fmt,glog,highway,isal,lz4,mimalloc,valgrind,xxhash,zstd}'=//own')
[[ $(print_link) == *system_absl_status_link_flags* ]] || fail "the system's Abseil is not the default"
link=$(print_link "${flags[@]}")
[[ $link == *Linking* && $link != *_link_flags* ]] || fail "want no library of the system in: $link"

enter_example embedding
bazel7 build --nobuild //... @blixard//:all
bazel7 test --keep_going "$@" //...
