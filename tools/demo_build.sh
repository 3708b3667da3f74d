# shellcheck shell=bash
# Chooses and makes the build of tools/demo and tools/lab, which source this file.
# shellcheck source=tools/packages.sh
. "$(dirname "${BASH_SOURCE[0]}")/packages.sh"

# build_programs install|refuse quick|release TARGET...
# Sets `built` to the directory of the programs, and `build_name` to a description of the build. A quick build needs
# clang and lld, and becomes a release build if they are missing and cannot be installed.
build_programs() {
  local flags=()
  build_name="the release build (g++, optimized)"
  if [ "$2" = quick ]; then
    # In a subshell, because ensure_packages exits if it fails.
    if [ "$1" = install ] && is_supported_debian; then (ensure_packages install clang) || true; fi
    if has_clang; then
      flags=(--as-tests)
      build_name="the quick build (clang, partly optimized; --release runs faster)"
    else
      echo "clang 22 or lld is unavailable, so this build takes longer and tools/test cannot reuse it" >&2
    fi
  fi
  echo "making $build_name; the first time takes some minutes" >&2
  # shellcheck disable=SC2034  # read by the caller
  built=$("$(dirname "${BASH_SOURCE[0]}")/build" "${flags[@]}" "${@:3}")
}
