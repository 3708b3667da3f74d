# shellcheck shell=bash
# To be sourced: a Debian 12 that has nothing else, to install our packages in. Needs root and mmdebstrap; takes Debian's
# packages from where this machine takes its own.

[ "$(id -u)" -eq 0 ] || { echo "want root, got user $(id -un)"; exit 1; }
command -v mmdebstrap >/dev/null || { echo "mmdebstrap is missing: apt-get install mmdebstrap"; exit 1; }
tools=$(dirname "$(readlink -f "$TEST_SRCDIR/$TEST_WORKSPACE/tools/package")")

# Further options of mmdebstrap, whose hooks run before the script.
root_options=()

# build_package [--development]   prints the path of the package.
build_package() { "$tools/package" "$@" --built "$TEST_SRCDIR/$TEST_WORKSPACE" "$TEST_TMPDIR"; }

# run_in_new_debian SCRIPT PACKAGE...   the script finds the packages in its directory /packages.
run_in_new_debian() {
  local script=$1
  shift
  mkdir "$TEST_TMPDIR/packages"
  cp "$@" "$TEST_TMPDIR/packages"
  # In a hook, $1 is the new system.
  # shellcheck disable=SC2016
  mmdebstrap --variant=apt --format=null --quiet "${root_options[@]}" \
    --setup-hook='cp -r /etc/apt/sources.list* /etc/apt/apt.conf.d "$1/etc/apt/"' \
    --customize-hook="cp -rL '$TEST_TMPDIR/packages' '$script' \"\$1\"" \
    --customize-hook="chroot \"\$1\" env PATH=/usr/local/bin:/usr/sbin:/usr/bin sh -eux '/${script##*/}'" \
    bookworm /dev/null </dev/null
}
