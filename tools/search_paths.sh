# shellcheck shell=bash
# Finds dependencies that are installed outside the compiler's default directories, from PATH and PKG_CONFIG_PATH.
# Functions that need pkg-config module names read them from standard input.

# query_module ARGUMENT...   pkg-config without the module's dependencies, which pkgconf 1.x takes minutes to traverse.
query_module() {
  local depth=()
  [[ $(pkg-config --version 2>/dev/null) != 1.* ]] || depth=(--maximum-traverse-depth=1)
  pkg-config "${depth[@]}" "$@" 2>/dev/null
}

# module_directories includedir|libdir   prints the modules' non-default directories, one per line.
module_directories() {
  local module
  while read -r module; do
    [ -z "${PKG_CONFIG_PATH:-}" ] || query_module --variable="$1" "$module" || true
  done | xargs -r -d '\n' realpath --quiet --canonicalize-missing --no-symlinks |
    awk '!/^(\/usr)?\/(include|lib|lib64)(\/[^\/]*-linux-[^\/]*)?$/ && !seen[$0]++' || true
}

# Prints the value for CPLUS_INCLUDE_PATH.
header_search_path() {
  {
    [ -z "${CPLUS_INCLUDE_PATH:-}" ] || echo "$CPLUS_INCLUDE_PATH"
    module_directories includedir
  } | paste -sd:
}

# Prints the non-default directories of the programs that build actions run, separated by colons.
program_search_path() {
  local program path
  for program in protoc grpc_cpp_plugin pkg-config g++; do
    if path=$(command -v "$program"); then echo "${path%/*}"; fi
  done | awk '!/^(\/usr)?\/bin$/ && !seen[$0]++' | paste -sd:
}

# Prints the bazelrc lines that pass these directories to the build: none if everything is in its default place.
search_path_settings() {
  local modules programs headers
  modules=$(cat)
  programs=$(program_search_path)
  headers=$(header_search_path <<<"$modules")
  [ -z "$programs" ] || echo "build --action_env='PATH=$programs:/bin:/usr/bin:/usr/local/bin'"
  [ -z "${PKG_CONFIG_PATH:-}" ] || echo "build --action_env='PKG_CONFIG_PATH=$PKG_CONFIG_PATH'"
  # Bazel rejects headers outside the directories that the compiler reports when the toolchain is configured.
  [ -z "$headers" ] || echo "build --action_env='CPLUS_INCLUDE_PATH=$headers' --repo_env='CPLUS_INCLUDE_PATH=$headers'"
  module_directories libdir <<<"$modules" | sed "s/.*/build --linkopt='-L&' --linkopt='-Wl,-rpath,&'/"
}
