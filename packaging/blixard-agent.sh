#!/usr/bin/env bash
# Fills TREE with the blixard-agent package and prints its dependencies. For tools/package.
# Usage: packaging/blixard-agent.sh BUILT TREE VERSION
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# shellcheck source=packaging/programs.sh
. "$root/packaging/programs.sh"
built=$1
tree=$2
version=$3
files=$root/packaging/agent

install_programs "$tree" "$version" "$built/agent/blixard-agent"
install -D -m 0644 -t "$tree/lib/systemd/system" "$files/blixard-agent.service"
install -D -m 0644 "$files/libvirt-guests.conf" "$tree/lib/systemd/system/libvirt-guests.service.d/blixard-agent.conf"
install -D -m 0644 -t "$tree/etc/blixard" "$files/agent.conf"
install -d "$tree/etc/blixard/templates"
install -D -m 0644 -t "$tree/usr/share/doc/blixard-agent/examples" "$files"/{cloud-image.xml,{devices,storage}.conf}
install -D -m 0755 -t "$tree/usr/share/doc/blixard-agent/examples" "$files"/cloud-image.{prepare,release}
install -D -m 0755 -t "$tree/DEBIAN" "$files"/{postinst,prerm,postrm}
echo /etc/blixard/agent.conf >"$tree/DEBIAN/conffiles"
libraries=$(print_depends "$tree")
echo "$libraries, python3 (>= 3.11)" # for the installer that blixard-setup writes
