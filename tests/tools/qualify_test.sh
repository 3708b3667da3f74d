#!/usr/bin/env bash
# Which steps tools/qualify runs, and what it records. The checks are scripts that log their arguments.
set -euo pipefail
source=$TEST_SRCDIR/$TEST_WORKSPACE
export XDG_CACHE_HOME=$TEST_TMPDIR/cache PATH=$TEST_TMPDIR/bin:$PATH RAN=$TEST_TMPDIR/ran
mkdir -p "$TEST_TMPDIR"/{bin,checkout/{docs,tools/linter,tests/tools}}
cd "$TEST_TMPDIR/checkout"
cp "$source"/tools/{qualify,steps.sh} tools
echo 'ensure_packages() { :; }' >tools/packages.sh
echo old >tools/linter/base.txt
for check in tools/{bench,build,chaos,check_upgrade,demo,fuzz,lint,simulate,simulate_operations,soak,stress,test} \
  tests/tools/lint_test.py ../bin/bazel; do
  cat >"$check" <<'SCRIPT'
#!/usr/bin/env bash
case "${0##*/} $*" in
  'bazel query '*deps*) [[ $* != *'tags, outside'* ]] || printf '%s\n' //docs:setup.md //:README.md
    exit "${QUERY_STATUS:-0}" ;;
  'bazel query '*) echo //tests:queried; exit ;;
  'fuzz ') printf '%s\n' 'message    from a peer' 'selector   of labels'; exit ;;
esac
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
expect "$output" '*tools/test --guards=mutants*total*only if you name them*sanitizers*lint*platforms*soak*stress*'
awk '/^total / { exit !($2 == sum && sum <= 180) } /^[a-z]/ { sum += $2; if ($2 > 60) exit 1 }' <<<"$output" ||
  fail "want default steps of at most 60 minutes each, which add up to their total of at most 180"
for wrong in "mutants bogus" layering --bogus "--list --restart" @; do
  # shellcheck disable=SC2086
  qualify 2 $wrong
  expect "$ran" ''
done

# Ctrl-C ends the step, even if its command handles the signal, as Bazel does.
CTRL_C='demo --release' qualify 130 programs
expect "$ran" 'demo --release'

# An interrupted run continues, and a failure stops neither its step nor the others.
INTERRUPT='test --guards=mutants' qualify 130
expect "$ran" 'test --guards=build,*,test --guards=mutants'
FAIL='demo --release' qualify 1
expect "$ran" 'test --guards=mutants,*,demo --release,build //agent:blixard-agent,*,check_upgrade ,*,lint '
expect "$output" '*Failed: programs*passed, 1 failed'
expect "$(cat tools/linter/base.txt)" "$(git rev-parse HEAD)"
qualify 0
expect "$ran" 'demo --release,build //agent:blixard-agent'
qualify 0
expect "$ran" ''
qualify 0 --list mutants
expect "$output" '*(passed)*'

# A named step always runs, and its last result counts.
FAIL='test *' qualify 1 mutants
qualify 0
expect "$ran" 'test --guards=mutants'
qualify 0 --restart
expect "$ran" 'test --guards=build,*,lint '
expect "$ran" '*fuzz message --seconds 20 *'
expect "$ran" '*fuzz selector --seconds 20 *'
[[ ! $ran, =~ soak|stress|platforms|--all|--sanitizers, ]] || fail "a step ran that was not named"
qualify 0 sanitizers soak stress
expect "$ran" 'test --sanitizers,soak ,stress '
FAIL='fuzz message *' qualify 1 fuzz
qualify 0

# A pass outlasts changes of the linters' base and of pages that the step does not read.
echo text >docs/other.md
commit
qualify 0
expect "$ran" ''
for change in 'touch docs/setup.md' 'touch README.md' 'git mv docs/setup.md docs/moved.md'; do
  $change
  commit
  qualify 0
  expect "$ran" 'test --outside //tests:queried'
done
echo more >>docs/other.md
commit
QUERY_STATUS=1 qualify 0 --list outside
[[ $output != *'(passed)'* ]] || fail "a step counts as passed although its pages are unknown"
touch docs/chart.svg
commit
qualify 0
expect "$ran" 'test --guards=build,*,lint '

# The new seeds depend only on the last commit that has changed the code.
qualify 0 new-seeds
seeds=$ran
echo more >>docs/other.md
commit
qualify 0 new-seeds
expect "$ran" "$seeds"
touch header.h
commit
qualify 0 new-seeds
[ "$ran" != "$seeds" ] || fail "another commit searched the same seeds"

# Only a lint that passes on the commit itself moves the base.
base=$(cat tools/linter/base.txt)
touch source.cc
commit
FAIL='lint *' qualify 1 lint lint-changes
qualify 0 new-seeds
EDIT='lint --all' qualify 0 lint
qualify 0
expect "$ran" 'test --guards=build,*simulate --start *,lint '
expect "$(cat tools/linter/base.txt)" "$base"
rm edited
qualify 0
expect "$ran" 'test --guards=build,*,lint '
[[ $ran != *'simulate --start'* ]] || fail "a step that had passed ran again"
expect "$(cat tools/linter/base.txt)" "$(git rev-parse HEAD)"
commit
qualify 0 lint
expect "$(cat tools/linter/base.txt)" "$(git rev-parse HEAD)"
