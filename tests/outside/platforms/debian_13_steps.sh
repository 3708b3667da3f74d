#!/usr/bin/env bash
# The part of debian_13_test.sh that runs inside the root, in a clone.
set -euxo pipefail
grep -qx 'VERSION_ID="13"' /etc/os-release
trap 'bazel shutdown' EXIT

development_packages() { dpkg --get-selections 'clang-tidy*' shellcheck 'libbenchmark*' 'libraft*' 'libgtest*' 2>/dev/null; }
before=$(development_packages)
tools/demo
[ "$(development_packages)" = "$before" ]

package=$(tools/package /tmp)
apt-get install --yes --no-install-recommends "$package"
blixardctl --version
blixardd --version
apt-get purge --yes blixard

tools/test "$@"
[[ $* == *//* ]] || tools/test --guards "$@"
