# shellcheck shell=bash
# One cache of compiled parts for all checkouts of a user. Sourced by tools/bazel and by tools/test, which
# keeps it below its bound. Deleting the folder is safe: what it had is compiled again.
# shellcheck source=tools/packages.sh
. "$(dirname "${BASH_SOURCE[0]}")/packages.sh"

build_cache=${XDG_CACHE_HOME:-~/.cache}/blixard-build  # also where nobody set HOME
build_cache_mib=20480

# Prints the versions of the compilers and libraries, which Bazel does not track.
dependency_versions() {
  local module
  blixard_packages all | cut -d' ' -f1 | xargs dpkg-query -W -f='${Package}=${Version}\n' 2>/dev/null || true
  if [ -n "${PKG_CONFIG_PATH:-}" ] || ! is_supported_debian; then
    g++ --version 2>/dev/null || true
    for module in $(blixard_modules) libglog mimalloc CLI11; do query_module --modversion "$module" || true; done
  fi
}

# Prints the bazelrc lines that run the compilers on mimalloc with huge pages, which saves about a sixth of their CPU
# time. Tests keep their own allocator.
compiler_allocator_settings() {
  is_supported_debian && is_installed libmimalloc-dev || return 0
  echo "build --action_env=LD_PRELOAD=libmimalloc.so --action_env=MIMALLOC_LARGE_OS_PAGES=1"
  echo "build --test_env=LD_PRELOAD= --test_env=MIMALLOC_LARGE_OS_PAGES=0"
}

# write_build_cache_settings [LINE]   prints the path of a bazelrc with the cache, the search paths and LINE.
write_build_cache_settings() {
  local draft=$build_cache/bazelrc.$$ settings
  mkdir -p "$build_cache"
  cat >"$draft" <<RC
build --disk_cache=$build_cache/parts
build --action_env=BLIXARD_DEBIAN_PACKAGES=$(dependency_versions | md5sum | cut -d' ' -f1)
$(blixard_modules | search_path_settings)
$(compiler_allocator_settings)
${1:-}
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
