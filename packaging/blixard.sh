#!/usr/bin/env bash
# The files of the package blixard: the programs, their manual pages and completion, the service. Prints what packages
# of Debian they need. For tools/package.
# Usage: packaging/blixard.sh BUILT TREE VERSION   BUILT has the programs, TREE becomes the package
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# shellcheck source=packaging/programs.sh
. "$root/packaging/programs.sh"
built=$1
tree=$2
version=$3

install_client "$tree" "$version" "$built/rpc/cli/blixardctl"
install_setup "$tree" "$version"
install_protos "$tree"
install_programs "$tree" "$version" "$built/rpc/daemon/blixardd"
install -m 0755 -t "$tree/usr/bin" "$root/packaging/fence/blixard-fence"
install_manual_page "$tree" "$version" "$root/packaging/fence/blixard-fence" --help
install -D -m 0600 -t "$tree/etc/blixard" "$root/packaging/fence/fence.toml"
install -D -m 0644 -t "$tree/lib/systemd/system" "$root/packaging/blixardd.service"
install -D -m 0644 -t "$tree/etc/blixard" "$root/packaging/blixardd.conf"
install -D -m 0644 "$root/packaging/blixard.logrotate" "$tree/etc/logrotate.d/blixard"
install -D -m 0644 -t "$tree/usr/share/doc/blixard/examples" "$root/packaging/alerts.yml"
install -D -m 0755 -t "$tree/DEBIAN" "$root"/packaging/{preinst,postinst,prerm,postrm}
printf '%s\n' /etc/blixard/{blixardd.conf,fence.toml} /etc/logrotate.d/blixard >"$tree/DEBIAN/conffiles"
libraries=$(print_depends "$tree")
echo "$libraries, python3 (>= 3.11), python3-cryptography"
