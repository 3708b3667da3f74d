#!/usr/bin/env bash
# On a Debian 12 with only git and the toolchain, tools/test installs what else the project needs, builds and tests.
# Needs root, mmdebstrap and micromamba; takes its packages from where this machine takes its own.
set -euo pipefail

[ "$(id -u)" -eq 0 ] || { echo "want root, got user $(id -un)"; exit 1; }
command -v mmdebstrap >/dev/null || { echo "mmdebstrap is missing: apt-get install mmdebstrap"; exit 1; }
tools=$(dirname "$(readlink -f "$TEST_SRCDIR/$TEST_WORKSPACE/tools/test")")

# In a hook, $1 is the new system.
# shellcheck disable=SC2016
mmdebstrap --variant=minbase --include=git --format=null --quiet \
  --setup-hook='cp -r /etc/apt/sources.list* /etc/apt/apt.conf.d "$1/etc/apt/"' \
  --customize-hook="$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/install_toolchain.sh" \
  --customize-hook="git clone --quiet '${tools%/*}' \"\$1/blixard\"" \
  --customize-hook='chroot "$1" env PATH=/usr/local/bin:/usr/sbin:/usr/bin \
    /blixard/tools/test //tests/raft/core:quorum_test | tee result' \
  bookworm /dev/null </dev/null
grep -qE '^[1-9][0-9]* passed, 0 failed$' result
