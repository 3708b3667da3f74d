# shellcheck shell=bash
# Runs named steps, times them and summarizes their failures. Sourced by .ci/run and tools/qualify, which set `logs` to
# a directory for the steps' output.
failed=()

# Prints the machine's CPU seconds so far: at normal priority, then at low priority. A step's own counters would miss
# the Bazel server.
cpu_seconds() {
  awk -v ticks="$(getconf CLK_TCK)" '/^cpu / { print int(($2 + $4) / ticks), int($3 / ticks) }' /proc/stat
}

# step NAME COMMAND...   runs the command in a subshell, and says how long it took. If the command fails, adds NAME to
# `failed` and returns 1.
step() {
  local name=$1 begin=$SECONDS status before after
  shift
  echo "== $name: $*"
  read -ra before < <(cpu_seconds)
  "$@" 2>&1 | tee "${logs:?}/$name"
  status=${PIPESTATUS[0]}
  read -ra after < <(cpu_seconds)
  echo "== $name took $((SECONDS - begin)) s; CPU: $((after[0] - before[0])) s," \
    "and $((after[1] - before[1])) s at low priority"
  [ "$status" -eq 0 ] || { failed+=("$name"); return 1; }
}

# Repeats the failures, because a terminal or a CI system may keep only the end of the output.
repeat_failures() {
  local name
  for name in "${failed[@]}"; do
    echo "== $name failed with:"
    sed -n '/^What failed:\|^seed [0-9]*: \(FAILED\|ERROR\)/,$p' "$logs/$name" | head -n 500 | grep '' ||
      tail -n 30 "$logs/$name"
  done
}
