#!/usr/bin/env bash
# Follows the operator guides on three new machines with systemd and Debian's packages alone: a cluster
# under TLS, what people have imported, a replica replaced, an upgrade, a backup restored.
set -euo pipefail
# shellcheck source=tests/outside/new_debian.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/new_debian.sh"
# shellcheck source=tests/outside/machines.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/outside/machines.sh"
guide=$TEST_SRCDIR/$TEST_WORKSPACE/docs/security.md
export PATH=$TEST_SRCDIR/$TEST_WORKSPACE/rpc/cli:$PATH
cd "$TEST_TMPDIR"

fail() {
  echo "FAILED: $*"
  exit 1
}
# await COMMAND...: until it succeeds.
await() {
  local end=$((SECONDS + 120))
  until "$@" >said 2>&1; do
    [ "$SECONDS" -lt "$end" ] || fail "waited in vain for: $*: $(cat said)"
    sleep 0.5
  done
}
ctl() { from_outside blixardctl "$@"; }

package=$(build_package)
# The next version, as far as Debian can tell.
dpkg-deb --raw-extract "$package" next
sed -i 's/^Version: .*/&+next/' next/DEBIAN/control
dpkg-deb --root-owner-group --build next blixard-next.deb
make_debian debian "$package"
make_network

# The guide's own commands make the certificates.
awk '/^openssl req/, /^```/' "$guide" | sed '/^```/d' >make-certificates
# shellcheck source=/dev/null
. ./make-certificates 2>openssl.log || fail "$(cat openssl.log)"
for id in 2 3 4; do issue replicas "replica-$id" "IP:10.0.0.$id" 2>>openssl.log; done
export BLIXARD_TLS_CA=replicas.pem BLIXARD_TLS_CERT=anna.pem BLIXARD_TLS_KEY=anna.key
export BLIXARD_ENDPOINTS=10.0.0.1:7000,10.0.0.2:7000,10.0.0.3:7000

# install_replica NUMBER [SETTING...]   a new machine, the package on it, and its settings.
install_replica() {
  local id=$1
  cp -a debian "machine-$id"
  start_machine "$id" "machine-$id"
  on "$id" sh -c 'apt-get install --yes --no-install-recommends /packages/blixard_*.deb' >>install.log 2>&1 ||
    fail "$(tail install.log)"
  on "$id" systemctl is-active blixardd || fail "want the service to run once it is installed"
  on "$id" systemctl stop blixardd
  on "$id" sh -c 'rm -r /var/lib/blixard/*'
  cp authorities.pem replicas.pem "replica-$id.pem" "replica-$id.key" "machine-$id/etc/blixard"
  on "$id" sh -c 'chgrp blixard /etc/blixard/*.key && chmod 640 /etc/blixard/*.key'
  {
    printf '%s\n' "id = $id" 'data-dir = "/var/lib/blixard"' "${@:2}"
    awk '/^tls = "only"/, /^```/' "$guide" | sed '/^```/d; s/replica-1/replica-'"$id/"
  } >"machine-$id/etc/blixard/blixardd.conf"
  on "$id" systemctl start blixardd
}

peers='peer = ["1=10.0.0.1:7000", "2=10.0.0.2:7000", "3=10.0.0.3:7000"]'
for id in 1 2 3; do install_replica "$id" "$peers"; done
await ctl cluster health

# What people have: nodes, and VMs that run on them.
cat >hosts.csv <<'TEXT'
Host,Cores,RAM
rack1-a,48,393216
rack1-b,48,393216
TEXT
cat >vms.csv <<'TEXT'
name,node,vcpu,memory
old-1,rack1-a,4,8
old-2,rack1-b,4,8
TEXT
ctl node import hosts.csv --column name=Host --column vcpu=Cores --column memory=RAM:MiB
ctl vm import vms.csv
for number in 1 2 3; do ctl vm create "new-$number" --vcpu 2 --memory-gib 4; done
has_all() { ctl vm list | tee vms && [ "$(grep -cE '(old|new)-[0-9]' vms)" -eq 5 ]; }
await has_all

# Who may only look changes nothing, and who has no certificate is not let in.
if BLIXARD_TLS_CERT=dashboard.pem BLIXARD_TLS_KEY=dashboard.key ctl vm delete new-1 --yes >said 2>&1; then
  fail "want a viewer refused"
fi
grep -q "requires the role operator" said || fail "want a viewer told what it lacks, got $(cat said)"
if env -u BLIXARD_TLS_CERT -u BLIXARD_TLS_KEY ip netns exec "$network" "$(command -v blixardctl)" --timeout 3 vm list; then
  fail "want nobody let in without a certificate"
fi

# An upgrade, one replica after the other.
for id in 1 2 3; do
  cp blixard-next.deb "machine-$id/packages"
  on "$id" apt-get install --yes /packages/blixard-next.deb >>install.log 2>&1 || fail "$(tail install.log)"
  on "$id" dpkg --status blixard | grep -q '^Version: .*next' || fail "want the next version on machine $id"
  await ctl cluster health
done
has_all || fail "want every VM after the upgrade"

# The machine of replica 2 is gone; a new one takes its place.
lose_machine 2
export BLIXARD_ENDPOINTS=10.0.0.1:7000,10.0.0.3:7000
await ctl cluster remove 2 --yes
install_replica 4 'peer = ["4=10.0.0.4:7000", "1=10.0.0.1:7000", "3=10.0.0.3:7000"]' 'join = true'
await ctl cluster add 4 10.0.0.4:7000
await ctl cluster promote 4
export BLIXARD_ENDPOINTS=$BLIXARD_ENDPOINTS,10.0.0.4:7000
await ctl cluster health
has_all || fail "want every VM after a replica was replaced"

# All is lost but the backup.
ctl backup save nightly.backup
for id in 1 3 4; do
  on "$id" systemctl stop blixardd
  on "$id" sh -c 'rm -r /var/lib/blixard/*'
done
ctl backup restore nightly.backup --to restored \
  --peer 1=10.0.0.1:7000 --peer 3=10.0.0.3:7000 --peer 4=10.0.0.4:7000
for id in 1 3 4; do
  cp -r restored/. "machine-$id/var/lib/blixard"
  on "$id" chown -R blixard:blixard /var/lib/blixard
  on "$id" systemctl start blixardd
done
await ctl cluster health
has_all || fail "want every VM restored"
