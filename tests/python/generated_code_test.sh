#!/usr/bin/env bash
# The checked-in message classes match rpc/proto, and the check notices when they do not.
set -euo pipefail
tools/python_messages --check

cp -rL --parents tools/python_messages rpc/proto python/src "$TEST_TMPDIR"
cd "$TEST_TMPDIR"
echo 'message Added {}' >>rpc/proto/placement.proto
if tools/python_messages --check; then
  echo "the check missed a new message" >&2
  exit 1
fi
tools/python_messages
tools/python_messages --check
