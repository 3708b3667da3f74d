#!/usr/bin/env bash
# Which steps tools/qualify runs, and what it records. The checks are scripts that log their arguments.
set -euo pipefail
source=$TEST_SRCDIR/$TEST_WORKSPACE
export XDG_CACHE_HOME=$TEST_TMPDIR/cache PATH=$TEST_TMPDIR/bin:$PATH RAN=$TEST_TMPDIR/ran
mkdir -p "$TEST_TMPDIR"/{bin,checkout/{tools/linter,tests/tools}}
cd "$TEST_TMPDIR/checkout"
cp "$source"/tools/{qualify,steps.sh} tools
echo 'ensure_packages() { :; }' >tools/packages.sh
echo old >tools/linter/base.txt
for check in tools/{bench,build,chaos,check_upgrade,demo,lint,simulate,simulate_operations,test} \
  tests/tools/lint_test.py ../bin/bazel; do
  cat >"$check" <<'SCRIPT'
#!/usr/bin/env bash
echo "${0##*/} $*" >>"$RAN"
[[ "${0##*/} $*" != ${INTERRUPT:-} ]] || kill -TERM "$(cat "$RAN.pid")"
[[ "${0##*/} $*" != ${CTRL_C:-} ]] || kill -INT "$PPID" "$(cat "$RAN.pid")"
[[ "${0##*/} $*" != ${EDIT:-} ]] || touch edited
[[ "${0##*/} $*" != ${FAIL:-} ]]
SCRIPT
  chmod +x "$check"
done

commit() {
  git add --all
  git -c user.name=Test -c user.email=test@example.com commit --quiet --allow-empty --message=change
}

fail() {
  printf '%s\n' "line ${BASH_LINENO[-2]}: $1" "$output"
  exit 1
}

# qualify STATUS ARGUMENT...   sets `output`, and `ran` to the commands that ran, joined with commas.
qualify() {
  local status=0
  : >"$RAN"
  output=$(env --default-signal=INT bash -c 'echo $$ >"$RAN.pid"; exec tools/qualify "$@"' - "${@:2}" 2>&1) || status=$?
  ran=$(paste -sd, "$RAN")
  [ "$status" -eq "$1" ] || fail "want exit code $1, got $status"
}

# shellcheck disable=SC2053
expect() { [[ $1 == $2 ]] || fail "want \"$2\", got \"$1\""; }

git init --quiet
commit

qualify 0 --list
expect "$ran" ''
expect "$output" '*mutants* 9 *tools/test --guards=mutants*'
for wrong in "mutants bogus" --bogus "--list --restart" @; do
  # shellcheck disable=SC2086
  qualify 2 $wrong
  expect "$ran" ''
done

# Ctrl-C ends the step, even if its command handles the signal, as Bazel does.
CTRL_C='test --gcc' qualify 130 gcc
expect "$ran" 'test --gcc'

# An interrupted run continues, and a failure stops neither its step nor the others.
INTERRUPT='test --guards=mutants' qualify 130
expect "$ran" 'test --guards=build,*,test --guards=mutants'
FAIL='test --gcc' qualify 1
expect "$ran" 'test --guards=mutants,*,test --gcc,test --gcc --guards,*,check_upgrade ,*,lint --all'
expect "$output" '*Failed: gcc*passed, 1 failed'
expect "$(cat tools/linter/base.txt)" "$(git rev-parse HEAD)"
qualify 0
expect "$ran" 'test --gcc,test --gcc --guards'
qualify 0
expect "$ran" ''
qualify 0 --list mutants
expect "$output" '*(passed)*'

# A named step always runs, and its last result counts.
FAIL='test *' qualify 1 mutants
qualify 0
expect "$ran" 'test --guards=mutants'
qualify 0 --restart
expect "$ran" 'test --guards=build,*,lint --all'

# The new seeds depend on the commit alone.
qualify 0 new-seeds
seeds=$ran
qualify 0 new-seeds
expect "$ran" "$seeds"
commit
qualify 0 new-seeds
[ "$ran" != "$seeds" ] || fail "another commit searched the same seeds"

# Only a lint that passes on the commit itself moves the base.
base=$(cat tools/linter/base.txt)
FAIL='lint --all' qualify 1 lint
EDIT='lint --all' qualify 0 lint
qualify 0
expect "$ran" 'test --guards=build,*simulate --start *,lint --all'
expect "$(cat tools/linter/base.txt)" "$base"
rm edited
qualify 0
expect "$ran" 'test --guards=build,*,lint --all'
[[ $ran != *'simulate --start'* ]] || fail "a step that had passed ran again"
expect "$(cat tools/linter/base.txt)" "$(git rev-parse HEAD)"
