#!/usr/bin/env bash
# tools/demo with conda-forge's gRPC, protobuf, Abseil, glog, fmt and CLI11, found through PATH and PKG_CONFIG_PATH.
set -euo pipefail
# shellcheck source=tests/outside/platforms/platform.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/platforms/platform.sh"

prefix=$cache/conda-libraries
conda_environment "$prefix" libgrpc=1.78 glog fmt cli11 zlib
clone_into "$cache/current-libraries"
cd "$cache/current-libraries"

run() { in_clean_environment PATH="$prefix/bin:$clean_path" PKG_CONFIG_PATH="$prefix/lib/pkgconfig" "$@"; }
trap 'run bazel shutdown' EXIT

run_demo() {
  local program libraries
  run tools/demo --no-install "$@"
  for program in rpc/daemon/blixardd rpc/cli/blixardctl; do
    libraries=$(ldd "bazel-bin/$program" | grep -E 'lib(grpc|protobuf|absl|glog)')
    if grep -vF "=> $prefix/" <<<"$libraries"; then fail "$program loads the libraries above from outside $prefix"; fi
  done
}
run_demo
run_demo --processes --release

run bazel test --config=opt //tests/public_headers:abseil_log_test
