#!/bin/bash
# docs/cli.md is up to date, help fits in 100 columns, and every command has its own example.
set -euo pipefail
cd "$TEST_SRCDIR/$TEST_WORKSPACE"
PATH=$PWD/rpc/cli:$PWD/rpc/daemon:$PATH
failures=0
fail() {
  echo "FAILED: $*"
  failures=$((failures + 1))
}

reference=$TEST_TMPDIR/cli.md
tools/cli_reference --print blixardctl blixardd >"$reference"
diff docs/cli.md "$reference" || fail "docs/cli.md is out of date; run tools/cli_reference"
diff <(grep '^Usage: ' "$reference") <({ blixardctl --help-all && blixardd --help-all; } | grep '^Usage: ') ||
  fail "the reference and --help-all list different commands"

examples() { "$@" --help | sed -n '/^Example/,$p'; }

while read -ra command; do
  if "${command[@]}" --help | grep -E '.{101}'; then fail "${command[*]}: help is wider than 100 columns"; fi
  own=$(examples "${command[@]}")
  grep -qE "^  ${command[*]}( |\$)" <<<"$own" || fail "${command[*]}: no example runs this command"
  # CLI11 gives a subcommand without a footer that of its parent.
  if [ "${#command[@]}" -gt 1 ] && [ "$own" = "$(examples "${command[@]:0:${#command[@]}-1}")" ]; then
    fail "${command[*]}: the example is inherited from the parent command"
  fi
done < <(sed -n 's/^###* //p' "$reference")
exit "$((failures > 0))"
