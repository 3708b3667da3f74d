#!/usr/bin/env bash
# grpcurl, and a generated Python client behind nginx, against three replicas: in plaintext and with TLS.
# Needs Debian's nginx-light, python3-grpcio, python3-protobuf and openssl, and grpcurl on PATH (conda-forge has it).
set -euo pipefail
PATH=$PATH:/usr/sbin:${BLIXARD_USER_PATH:-/usr/local/bin}
for program in grpcurl nginx openssl protoc grpc_python_plugin; do
  command -v "$program" >/dev/null || { echo "$program is not on PATH; see tests/README.md" >&2; exit 1; }
done
cd "$TEST_SRCDIR/$TEST_WORKSPACE"
protoc --python_out="$TEST_TMPDIR" --grpc_out="$TEST_TMPDIR" \
  --plugin=protoc-gen-grpc="$(command -v grpc_python_plugin)" rpc/proto/placement.proto
BLIXARDD=$PWD/rpc/daemon/blixardd PYTHONPATH=$TEST_TMPDIR /usr/bin/python3 -B tests/outside/stock_clients_test.py -v
