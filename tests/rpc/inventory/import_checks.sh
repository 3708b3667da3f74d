# shellcheck shell=bash
# To be sourced: a new cluster, and checks for imports into it.
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
name_endpoints
cd "$scratch" || exit 1

ctl() { "$root/rpc/cli/blixardctl" "$@"; }

# shows 'ARGUMENTS' TEXT...: the JSON output of a command contains every TEXT.
shows() {
  local arguments text json
  read -ra arguments <<<"$1"
  json=$(ctl --output json "${arguments[@]}" 2>&1)
  for text in "${@:2}"; do expect 0 "$text" echo "$json"; done
}

# import CODE SUMMARY node|vm ARGUMENT...: also checks that a dry run first prints the same report. The import
# itself then adds exactly the lines in $misplaced.
import() {
  local dry
  dry=$(ctl "$3" import "${@:4}" --verbose --dry-run 2>&1; echo "${misplaced:+$misplaced$'\n'}exit code $?")
  report=$(ctl "$3" import "${@:4}" --verbose 2>&1; echo "exit code $?")
  reported "exit code $1" "$2"
  expect 0 "" diff <(sed 's/^dry run: //; /^warning: this dry run cannot predict/d; /^blixardctl:/d' <<<"$dry") \
    <(sed '/^blixardctl:/d' <<<"$report")
}

# reported TEXT...: the last import printed every TEXT.
reported() {
  local text
  for text in "$@"; do expect 0 "$text" echo "$report"; done
}
