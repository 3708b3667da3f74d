#!/usr/bin/env bash
# Fills TREE with the blixard-client package and prints its dependencies. For tools/package.
# Usage: packaging/blixard-client.sh BUILT TREE VERSION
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
libraries=$(print_depends "$tree")
echo "$libraries, python3 (>= 3.11), python3-cryptography"
