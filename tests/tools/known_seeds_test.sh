#!/usr/bin/env bash
# How tools/simulate_operations treats known seeds. The simulator is a script that fails on chosen seeds.
set -euo pipefail
source=$TEST_SRCDIR/$TEST_WORKSPACE
cd "$TEST_TMPDIR"
mkdir -p tools tests/scheduler/guarantees
cp "$source/tools/simulate_operations" tools
printf '#!/bin/sh\necho "%s"\n' "$PWD" >tools/build
cat >tests/scheduler/guarantees/guarantees_test <<'SCRIPT'
#!/usr/bin/env bash
for ((seed = BLIXARD_FIRST_SEED; seed < BLIXARD_FIRST_SEED + BLIXARD_SEEDS; seed++)); do
  echo "$seed" >>ran
  case $seed in
    3 | 11 | 20) printf 'test.cc:1: Failure\na VM is down\n'; exit 1 ;;
    30) printf 'test.cc:1: Failure\na VM runs twice\n'; exit 1 ;;
    40) printf 'test.cc:1: Failure\na VM is down\ntest.cc:1: Failure\na VM runs twice\n'; exit 1 ;;
    50) printf 'test.cc:1: Failure\na VM is down\n'; exit 139 ;;
    51) echo 'Check failed: a VM is down'; exit 134 ;;
  esac
done
SCRIPT
chmod +x tools/build tests/scheduler/guarantees/guarantees_test
for seed in 11 3 12 30 40 50 51; do echo "guarantees $seed | is down | cause $seed"; done >tests/known_seeds.txt
echo "invariants 20 | is down | another simulator" >>tests/known_seeds.txt

# expect STATUS SEEDS PATTERN FLAG...   checks the exit code, the seeds that ran, and the output.
expect() {
  local output status=0 ran
  : >ran
  output=$(tools/simulate_operations --only guarantees "${@:4}" 2>&1) || status=$?
  ran=$(paste -sd' ' ran)
  [[ $status == "$1" && $ran == "$2" && $output == *"$3"* ]] ||
    { echo "${*:4}: want $1, seeds $2 and \"$3\"; got $status, seeds $ran and \"$output\""; exit 1; }
}

expect 0 "$(seq -s' ' 11)" "seed 3 (guarantees): known failure: cause 3" --seeds 11
expect 0 "3 4" "known failure" --start 03 --seeds 2
expect 0 "1 2" "" --seeds 2
expect 0 "3" "a VM is down" --start 3 --seeds 1
expect 0 "11 12 13" "seed 12 (guarantees): passes" --start 11 --seeds 3
expect 1 "19 20" "a VM is down" --start 19 --seeds 5
expect 1 "29 30" "seed 30 (guarantees): FAILED" --start 29 --seeds 3
expect 1 "39 40 41" "seed 40 (guarantees): FAILED" --start 39 --seeds 3 --keep-going
expect 1 "50" "seed 50 (guarantees): FAILED" --start 50 --seeds 1
expect 0 "51" "known failure: cause 51" --start 51 --seeds 1
expect 1 "3 11 12 30 40 50 51" "known failure: cause 11" --known --keep-going

# A malformed line would be ignored in silence.
if grep -vE '^(#|$|(guarantees|invariants) [1-9][0-9]* \| [^|]+ \| [^|]+$)' "$source/tests/known_seeds.txt"; then
  echo 'tests/known_seeds.txt: want "PART SEED | SYMPTOM | CAUSE"'
  exit 1
fi
