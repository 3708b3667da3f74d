#!/bin/bash
# tools/simulate and tools/mutate print their help from a file, without building anything: it must be what their programs
# say.
set -u
failures=0

# Newer versions of CLI11 write a default as " [1]" instead of "=1", which also shifts the padding.
normalize() { sed -E 's/ \[([0-9]+)\]/=\1/; s/ +/ /g; s/ $//'; }

# check NAME PROGRAM
check() {
  diff <(normalize <"tools/$1.help") <("$2" --help | normalize) || {
    echo "FAILED: tools/$1.help differs from what the program says"
    failures=$((failures + 1))
  }
}

check simulate tests/simulation/simulate
check mutate tests/mutation/mutation_run
exit $((failures > 0))
