#!/usr/bin/env bash
# The package blixard in a Debian 12 that has nothing else: installed, started, a VM placed, upgraded, removed.
set -euo pipefail
# shellcheck source=tests/outside/new_debian.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/new_debian.sh"
package=$(build_package)
dpkg-deb --contents "$package"

# The client's package has no service, and no script that could start one.
dpkg-deb --raw-extract "$(build_package --client)" "$TEST_TMPDIR/client"
test "$(ls "$TEST_TMPDIR/client/usr/bin" | LC_ALL=C sort | xargs)" = "blixard-setup blixardctl"
test "$(ls "$TEST_TMPDIR/client/DEBIAN")" = control

cat >"$TEST_TMPDIR/steps" <<'TEXT'
apt-get install --yes --no-install-recommends /packages/blixard_*.deb
test -f /etc/logrotate.d/blixard
test -f /usr/share/blixard/proto/rpc/proto/placement.proto
HOME=/root blixard-setup /root/lab --replica a=127.0.0.1
setpriv --reuid=blixard --regid=blixard --init-groups blixardd serve --config /etc/blixard/blixardd.conf &
export BLIXARD_ENDPOINTS=127.0.0.1:7000
blixardctl node register n1 --vcpu 4 --memory-gib 8
blixardctl vm create web --vcpu 1 --memory-gib 1
blixardctl cluster health
kill $!
wait
echo '# mine' >>/etc/blixard/blixardd.conf
apt-get install --yes --reinstall /packages/blixard_*.deb
grep -q '^# mine' /etc/blixard/blixardd.conf
setpriv --reuid=blixard --regid=blixard --init-groups blixardd serve --config /etc/blixard/blixardd.conf &
blixardctl vm get web
kill $!
wait
apt-get purge --yes blixard
test ! -e /usr/bin/blixardd
test ! -e /etc/blixard/blixardd.conf
test -d /var/lib/blixard/wal
TEXT
run_in_new_debian "$TEST_TMPDIR/steps" "$package"
