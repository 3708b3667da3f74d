# shellcheck shell=bash
# One cache of compiled parts for all checkouts of a user. Sourced by tools/bazel and by tools/test, which
# keeps it below its bound. Deleting the folder is safe: what it had is compiled again.
# shellcheck source=tools/packages.sh
. "$(dirname "${BASH_SOURCE[0]}")/packages.sh"

build_cache=${XDG_CACHE_HOME:-~/.cache}/blixard-build  # also where nobody set HOME
build_cache_mib=20480

# Prints "PACKAGE VERSION" for each installed dependency. A library may come from another prefix instead of from its
# package, and then has a second line.
dependency_versions() {
  local package probe module version
  blixard_packages outside | cut -d' ' -f1 | xargs dpkg-query -W -f='${Package} ${Version}\n' 2>/dev/null |
    awk 'NF == 2' || true
  [ -n "${PKG_CONFIG_PATH:-}" ] || ! is_supported_debian || return 0
  blixard_packages outside | while read -r package probe _; do
    case $probe in
      module:*) module=${probe#*:} ;;
      header:glog/*) module=libglog ;;
      header:mimalloc.h) module=mimalloc ;;
      header:CLI/*) module=CLI11 ;;
      *) continue ;;
    esac
    if version=$(query_module --modversion "$module"); then echo "$package $version"; fi
  done
}

# Prints the bazelrc lines that make Bazel notice upgrades of system files, which it does not track. A library's version
# reaches only the targets that use it (third_party/system/defs.bzl), and clang's only the builds with clang. g++ also
# provides clang's standard library. Any change runs the tests again.
version_settings() {
  local versions
  versions=$(dependency_versions)
  echo "build --action_env=BLIXARD_GCC=$(g++ --version 2>/dev/null | md5sum | cut -d' ' -f1)"
  echo "build --test_env=BLIXARD_PACKAGES=$(md5sum <<<"$versions" | cut -d' ' -f1)"
  awk 'NF { tag = $0; gsub(/[^A-Za-z0-9]/, "_", tag); tags[$1] = tags[$1] "_" tag }
    END {
      for (package in tags) print "build --define=version_" package "=" substr(tags[package], 2)
      print "build:clang --action_env=BLIXARD_CLANG=" tags["clang-22"]
    }' <<<"$versions" | sort
}

# Prints the bazelrc lines that run the compilers on mimalloc with huge pages, which saves about a sixth of their CPU
# time. Tests keep their own allocator.
compiler_allocator_settings() {
  is_supported_debian && is_installed libmimalloc-dev || return 0
  echo "build --action_env=LD_PRELOAD=libmimalloc.so --action_env=MIMALLOC_LARGE_OS_PAGES=1"
  echo "build --test_env=LD_PRELOAD= --test_env=MIMALLOC_LARGE_OS_PAGES=0"
}

# Prints the path of a script that runs clang with the standard library of g++.
# If `$CC -v` names clang, Bazel makes a list of all system headers an input of every compilation, and installing any
# library rebuilds everything. So the script answers -v with nothing.
write_clang_wrapper() {
  local draft=$build_cache/cc.$$ clang wrapper
  # Run through the link /bin, clang would report headers under paths that Bazel rejects.
  clang=$(realpath -q "$(command -v clang-22)") || clang='clang-22'
  mkdir -p "$build_cache"
  echo '#!/bin/sh' >"$draft"
  echo '[ "$*" != -v ] || exit 0' >>"$draft"
  printf '%q --gcc-install-dir=%q "$@" || exit\n' "$clang" \
    "$(realpath -m "$(g++ -print-libgcc-file-name)/..")" >>"$draft"
  # The dependency file must list the sources of a precompiled header by relative paths, but --relocatable-pch does not
  # work in clang 22 (https://github.com/llvm/llvm-project/issues/179482).
  cat >>"$draft" <<'SCRIPT'
while [ $# -gt 1 ] && [ "$1" != -MF ]; do shift; done
[ $# -le 1 ] || exec sed -i 's|/proc/self/cwd/||g' "$2"
SCRIPT
  chmod +x "$draft"
  wrapper=$build_cache/cc-$(md5sum <"$draft" | cut -d' ' -f1) # other checkouts may use another clang
  mv "$draft" "$wrapper"
  echo "$wrapper"
}

# write_build_cache_settings [LINE...]   prints the path of a bazelrc with the cache, the search paths and the LINEs.
write_build_cache_settings() {
  local draft=$build_cache/bazelrc.$$ settings
  mkdir -p "$build_cache"
  cat >"$draft" <<RC
build --disk_cache=$build_cache/parts
build:clang --repo_env=CC=$(write_clang_wrapper)
$(version_settings)
$([ -t 2 ] || echo "build --show_progress_rate_limit=10")
$(blixard_modules | search_path_settings)
$(compiler_allocator_settings)
$(printf '%s\n' "$@")
RC
  # Named after its content and renamed atomically: concurrent commands may have different search paths.
  settings=$build_cache/$(md5sum <"$draft" | cut -d' ' -f1).bazelrc
  mv "$draft" "$settings"
  echo "$settings"
}

# trim_build_cache   deletes what was not used for longest until the cache is within its bound.
trim_build_cache() {
  local excess
  excess=$(($(du -sm "$build_cache" | cut -f1) - build_cache_mib))
  [ "$excess" -gt 0 ] || return 0
  find "$build_cache/parts" -type f -printf '%A@ %s %p\n' | sort -n |
    awk -v excess="$excess" '{ size += $2; sub(/^[^ ]+ [^ ]+ /, ""); print; if (size > excess * 1048576) exit }' |
    xargs -r -d '\n' rm -f
}
