#!/usr/bin/env bash
# tools/demo, tools/package and tools/test in a Debian 13 root that starts with only git and the toolchain.
# Arguments go to tools/test.
set -euo pipefail
# shellcheck source=tests/outside/platforms/platform.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/platforms/platform.sh"

[ "$(id -u)" -eq 0 ] || fail "this test needs root"
require mmdebstrap unshare
root=$cache/debian13
if [ ! -d "$root" ]; then
  mirror=$(debian_mirror)
  rm -rf --one-file-system "$root.partial"
  # In a hook, $1 is the new root.
  # shellcheck disable=SC2016
  mmdebstrap --variant=apt --include=git --quiet --dpkgopt=force-unsafe-io --format=directory \
    --setup-hook='cp -r /etc/apt/apt.conf.d "$1/etc/apt/"' \
    --customize-hook="$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/install_toolchain.sh" \
    trixie "$root.partial" "$mirror" </dev/null
  mv "$root.partial" "$root"
fi
cp /etc/{hosts,resolv.conf} "$root/etc"
clone_into "$root/blixard"

# Mounts and processes end with their namespaces. The root is a mount point, as on a real host, or findmnt would find
# no file system for its files.
# shellcheck disable=SC2016
in_clean_environment HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin unshare --mount --pid --kill-child sh -ec '
  mount --bind "$0" "$0"
  cd "$0"
  mount -t proc proc proc
  mount -t sysfs -o ro sysfs sys
  mount -t tmpfs tmpfs dev/shm
  mount -t devpts devpts dev/pts
  exec chroot . env -C /blixard tests/outside/platforms/debian_13_steps.sh "$@"' "$root" "$@"
