#!/usr/bin/env bash
# Installs GCC and CMake in a new Debian root, by running the commands of "Toolchain" in docs/building.md there.
# Usage: install_toolchain.sh ROOT   as a hook of mmdebstrap, which has mounted the root's /proc and /dev
set -euo pipefail
root=$1
page=$(dirname "$(readlink -f "$0")")/../../docs/building.md
# shellcheck disable=SC2016  # the backticks are Markdown's
commands=$(sed -n '/^## Toolchain$/,/^## /p' "$page" | sed -n '/^```sh$/,/^```$/{/^```/!p}')
[ -n "$commands" ] || { echo "docs/building.md has no commands under \"Toolchain\"" >&2; exit 1; }
micromamba=$(PATH=$PATH:${BLIXARD_USER_PATH:-/usr/local/bin} command -v micromamba) ||
  { echo "micromamba is not on PATH; see tests/README.md" >&2; exit 1; }

# The root reaches conda-forge as this machine does.
install "$micromamba" "$root/usr/local/bin"
cp /etc/hosts "$root/etc"
install -D -m 0644 -t "$root/etc/ssl/certs" /etc/ssl/certs/ca-certificates.crt

chroot "$root" env --ignore-environment HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin \
  bash -euxo pipefail -c "$commands" </dev/null
