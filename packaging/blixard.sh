#!/usr/bin/env bash
# The files of the package blixard: both programs, their manual pages and completion, the service. Prints what packages of
# Debian they need. For tools/package.
# Usage: packaging/blixard.sh BUILT TREE VERSION   BUILT has the programs, TREE becomes the package
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
built=$1
tree=$2
version=$3

install -D -m 0755 -t "$tree/usr/bin" "$built/rpc/cli/blixardctl" "$built/rpc/daemon/blixardd"
strip "$tree"/usr/bin/*
install -D -m 0644 -t "$tree/lib/systemd/system" "$root/packaging/blixardd.service"
install -D -m 0644 -t "$tree/etc/blixard" "$root/packaging/blixardd.conf"
install -D -m 0644 "$root/packaging/blixardctl.completion" "$tree/usr/share/bash-completion/completions/blixardctl"
install -D -m 0644 -t "$tree/usr/share/doc/blixard" "$root"/docs/*.md "$root/CHANGELOG.md"
install -D -m 0644 -t "$tree/usr/share/doc/blixard/examples" "$root/packaging/alerts.yml"

# manual PROGRAM: its help, with that of all sub-commands, as a page of man.
manual() {
  local page=$tree/usr/share/man/man1/$1.1
  mkdir -p "${page%/*}"
  {
    printf '.TH %s 1 "" "blixard %s"\n.SH NAME\n%s \\- ' "${1^^}" "$version" "$1"
    "$tree/usr/bin/$1" --help | head -n 1
    printf '.SH DESCRIPTION\n.nf\n'
    "$tree/usr/bin/$1" --help-all | sed 's/\\/\\e/g; s/-/\\-/g; s/^\([.'"'"']\)/\\\&\1/'
    printf '.fi\n'
  } >"$page"
  gzip -9n "$page"
}
manual blixardctl
manual blixardd

install -D -m 0755 -t "$tree/DEBIAN" "$root"/packaging/{postinst,prerm,postrm}
echo /etc/blixard/blixardd.conf >"$tree/DEBIAN/conffiles"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/debian"
printf 'Source: blixard\n\nPackage: blixard\nArchitecture: any\n' >"$work/debian/control"
libraries=$(cd "$work" && dpkg-shlibdeps -O "$tree"/usr/bin/* 2>/dev/null | sed -n 's/^shlibs:Depends=//p')
[ -n "$libraries" ] || { echo "tools/package: dpkg-shlibdeps finds no package of the libraries" >&2; exit 1; }
echo "adduser, $libraries"
