#!/usr/bin/env bash
# The installed manual has no dead links, and its index links to every page.
set -euo pipefail
packaging/install_manual "$TEST_TMPDIR/manual"
cd "$TEST_TMPDIR/manual"
fence='^```'
fail() { echo "$*" >&2; exit 1; }

for page in *.md; do
  [ "$page" = README.md ] || grep -qF "]($page" README.md || fail "the index lacks $page"
  while IFS='#' read -r target anchor; do
    [ -f "${target:=$page}" ] || fail "$page links to $target, which is not installed"
    [ -n "$anchor" ] || continue
    headings=$(sed -nE '/^#+ /{s/^#+ //; s/[^[:alnum:] _-]//g; s/ /-/g; p}' "$target")
    grep -qxF -- "$anchor" <<<"${headings,,}" || fail "$page links to $target#$anchor, which is no heading"
  done < <(sed "/$fence/,/$fence/d" "$page" | grep -oP '\]\(\K[^):]+(?=\))')
done
grep -q 'tools/packages.sh. (in the source tree)' building.md || fail "a link to a source file has lost its path"
