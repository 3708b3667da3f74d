#!/usr/bin/env bash
# Downloads Debian's kernel, and runs linux_guest_test.py in namespaces of its own. Needs root.
set -euo pipefail
cd "$TEST_TMPDIR"
package=$(apt-cache depends linux-image-cloud-amd64 | awk '/Depends: linux-image/ { print $2 }')
apt-get -qq download "$package"
dpkg-deb --extract ./*.deb kernel
cd "$TEST_SRCDIR/$TEST_WORKSPACE"
PYTHONPATH=$PWD/tools/vm_lab exec unshare --net --mount \
  python3 -B tests/outside/linux_guest_test.py "$PWD" "$TEST_TMPDIR/kernel"
