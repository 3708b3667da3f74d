#!/usr/bin/env bash
# The counter prints what the README shows, and continues from there after a restart.
set -euo pipefail
counter=$1
# A loopback address of its own keeps the fixed ports apart from those of other tests.
host=127.$((RANDOM % 250 + 1)).$((RANDOM % 250 + 1)).$((RANDOM % 250 + 1))

for first in 1 4; do
  "$counter" "$TEST_TMPDIR/counter" "$host":{7001..7003} >"$TEST_TMPDIR/output"
  printf 'replica %d counts %d\n' 1 "$first" 2 $((first + 1)) 3 $((first + 2)) | diff - "$TEST_TMPDIR/output"
done
