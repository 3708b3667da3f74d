#!/usr/bin/env bash
# The files of the package blixard: both programs, their manual pages and completion, the service. Prints what packages of
# Debian they need. For tools/package.
# Usage: packaging/blixard.sh BUILT TREE VERSION   BUILT has the programs, TREE becomes the package
set -euo pipefail
root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
# shellcheck source=packaging/programs.sh
. "$root/packaging/programs.sh"
built=$1
tree=$2
version=$3

install_programs "$tree" "$version" "$built/rpc/cli/blixardctl" "$built/rpc/daemon/blixardd"
install -D -m 0644 -t "$tree/lib/systemd/system" "$root/packaging/blixardd.service"
install -D -m 0644 -t "$tree/etc/blixard" "$root/packaging/blixardd.conf"
install -D -m 0644 "$root/packaging/blixard.logrotate" "$tree/etc/logrotate.d/blixard"
add_completion() { "$built/rpc/cli/blixardctl" completion "$1" | install -D -m 0644 /dev/stdin "$tree/usr/share/$2"; }
add_completion bash bash-completion/completions/blixardctl
add_completion zsh zsh/vendor-completions/_blixardctl
add_completion fish fish/vendor_completions.d/blixardctl.fish
install -D -m 0644 -t "$tree/usr/share/doc/blixard" "$root"/docs/*.md "$root/CHANGELOG.md"
install -D -m 0644 -t "$tree/usr/share/doc/blixard/examples" "$root/packaging/alerts.yml"
install -D -m 0755 -t "$tree/DEBIAN" "$root"/packaging/{postinst,prerm,postrm}
printf '%s\n' /etc/blixard/blixardd.conf /etc/logrotate.d/blixard >"$tree/DEBIAN/conffiles"
print_depends "$tree"
