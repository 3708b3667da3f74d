#!/usr/bin/env bash
# Runs the commands of docs/setup.md on a workstation and three new machines with systemd, up to a guest that survives
# its host. Then renews the certificates, migrates a guest, imports an inventory, upgrades, replaces a machine and
# restores a backup. The page lists what this leaves untested.
set -euo pipefail
workspace=$TEST_SRCDIR/$TEST_WORKSPACE
# shellcheck source=tests/outside/new_debian.sh
. "$workspace/tests/outside/new_debian.sh"
# shellcheck source=tests/outside/machines.sh
. "$workspace/tests/outside/machines.sh"
# shellcheck source=tests/outside/setup_site.sh
. "$workspace/tests/outside/setup_site.sh"
cd "$TEST_TMPDIR"
home=machine-$workstation/root

fail() {
  local id
  for id in "${!machines[@]}"; do on "$id" journalctl --lines 15 --unit 'blixard*' --unit libvirtd || true; done
  echo "FAILED: $*"
  exit 1
}
# await COMMAND...: until it succeeds.
await() {
  local end=$((SECONDS + 240))
  until "$@" >said 2>&1; do
    [ "$SECONDS" -lt "$end" ] || fail "waited in vain for: $*: $(cat said)"
    sleep 0.5
  done
}
as_operator() { on "$workstation" env -i HOME=/root PATH=/usr/sbin:/usr/bin "$@" </dev/null; }
ctl() { as_operator blixardctl "$@"; }
# shows PATTERN ARGUMENT...   whether blixardctl prints the pattern.
shows() { ctl "${@:2}" >shown && cat shown && grep -qE "$1" shown; }

# block PAGE START   prints the first code block after the line that starts with START.
block() {
  awk -v start="$2" 'index($0, start) == 1 { found = 1 } found && /^```/ { if (inside++) exit; next } inside' \
    "$workspace/docs/$1"
}
# type_in SCRIPT
type_in() {
  [ -n "$1" ] || fail "the manual lacks a block that this test runs"
  echo "[$SECONDS s] $1"
  as_operator bash -ec "$1" >typed 2>&1 || fail "$(tail -n 30 typed)"
  tail typed
}
step() { block setup.md "**$1. "; }
# The guest keeps a counter on its disk, and prints it to its console.
counts() { grep -aoE '[0-9A-F]{8}$' storage/1-console.log; }
counts_beyond() { [ "$(counts | wc -l)" -gt "$1" ]; }
service_pids() {
  local id
  for id in 1 2 3; do on "$id" systemctl show --property=MainPID blixardd blixard-agent libvirtd; done
}

[ "$(grep -cE '^\*\*[0-9]+\. ' "$workspace/docs/setup.md")" -eq 12 ] || fail "want the 12 steps that this test runs"
export DPKG_DEB_COMPRESSOR_TYPE=none # saves time
package=$(build_package)
agent=$(build_package --agent)
client=$(build_package --client)
make_site "$package" "$agent"
cp "$client" "$home"
for id in 1 2 3; do add_host "$id"; done
PYTHONPATH=$workspace/tools/vm_lab python3 -B - "$home" <<'TEXT'
import sys
from pathlib import Path
from guest import TEMPLATE, assemble
assemble(Path(sys.argv[1], "guest.img"), "STORE")
assemble(Path("storage/counter.img"))
Path("counter.xml").write_text(TEMPLATE.format(directory="/srv/vms", image="counter", extra=""))
TEXT
as_operator qemu-img convert -O qcow2 guest.img download.qcow2

type_in "$(block setup.md '## Install')"
for id in 1 2 3; do
  on "$id" systemctl is-active blixardd || fail "want the service to run once it is installed"
  on "$id" sed -i "s/type='kvm'/type='qemu'/" /usr/share/doc/blixard-agent/examples/cloud-image.xml
  cp counter.xml "machine-$id/etc/blixard/templates"
done
type_in "$(step 1)"
for id in 1 2 3; do
  sed -i "/10.0.0.$id:22/a $(step 2 | sed -n "/^levels/s/10.2.0.1/10.2.0.$id/p")" "$home/prod/fence.toml"
done
for number in 3 4 5 6 7; do type_in "$(step "$number")"; done
await as_operator bash -c "$(step 8 | sed -n 's/^\$ //p')"
grep '3 of 3 voters' said || fail "want three voters, got $(cat said)"
for name in a b c; do await shows 'debian \(prepare' node get "$name"; done
for number in 9 10 11; do type_in "$(step "$number")"; done
shows 'blixard/replica=2' node get b || fail "want b labelled as the host of replica 2"
await counts_beyond 5
ctl cluster capacity --lose node

type_in "$(step 12)"
await obey_bmc 2 0
before=$(counts | wc -l)
await obey_bmc 2 1
await shows 'web-1 .* [ac] +running' vm list
await counts_beyond $((before + 5))
counts | LC_ALL=C sort --check --unique || fail "want a guest that kept its disk and never ran twice"
echo "[$SECONDS s] the guest has survived its host"
boot_host 2
await shows 'state: +ready' node get b
await ctl cluster health
await ctl cluster problems
[ "$(cat "machine-$workstation"/bmc-*/requests | xargs)" = '0 1' ] || fail "want one power cycle in all"

# A renewal reaches the running services.
before=$(service_pids)
cp "$home/prod/machines/a/replica.pem" former.pem
type_in "$(block security.md '## Renew certificates')"
! cmp --silent former.pem "$home/prod/machines/a/replica.pem" || fail "want a new certificate"
# serves PORT FILE
serves() {
  as_operator sh -c "openssl s_client -alpn h2 -connect a:$1 | openssl x509 | cmp - prod/machines/a/$2"
}
await serves 7000 replica.pem
await serves 16514 libvirt.pem
[ "$(service_pids)" = "$before" ] || fail "want no restart for a renewal"

# libvirt does not count a bind mount as shared storage, so the guest that migrates has a read-only disk.
type_in 'blixardctl vm create mover --vcpu 1 --memory 32M --template counter --node b --await
  blixardctl vm delete web-1 --yes
  blixardctl vm migrate mover --to c'
await shows 'mover .* c +running' vm list
[ "$(grep -c 00000001 storage/2.serial)" -le 1 ] || fail "want a migration without a reboot"
ctl vm delete mover --yes

# libvirt admits its own certificates only.
libvirt_admits() {
  as_operator sh -ec "mkdir -p pki; cp prod/ca/migration.pem pki/cacert.pem
    cp prod/$1.pem pki/clientcert.pem; cp prod/$1.key pki/clientkey.pem
    virsh --connect 'qemu+tls://10.0.0.1/system?pkipath=/root/pki&no_sanity=1' list"
}
libvirt_admits machines/b/libvirt || fail "want a host admitted by libvirt"
! libvirt_admits operator || fail "want an operator refused by libvirt"

# An existing inventory: nodes, and VMs that run on them.
cat >"$home/hosts.csv" <<'TEXT'
Host,Cores,RAM
rack1-a,48,393216
rack1-b,48,393216
TEXT
cat >"$home/vms.csv" <<'TEXT'
name,node,vcpu,memory
old-1,rack1-a,4,8
old-2,rack1-b,4,8
TEXT
ctl node import hosts.csv --column name=Host --column vcpu=Cores --column memory=RAM:MiB
ctl vm import vms.csv
for number in 1 2 3; do ctl vm create "new-$number" --vcpu 2 --memory-gib 4 --node rack1-a; done
has_all() { ctl vm list | tee vms && [ "$(grep -cE '(old|new)-[0-9]' vms)" -eq 5 ]; }
await has_all

# A viewer changes nothing, and a client without a certificate is refused.
type_in "$(block security.md '## Create certificates' | sed -n '/^issue()/,/^}/p')
  issue prod/ca/clients dashboard URI:blixard:viewer"
! ctl --tls-cert dashboard.pem --tls-key dashboard.key vm delete new-1 --yes >said 2>&1 || fail "want a viewer refused"
grep -q "requires the role operator" said || fail "want a viewer told what it lacks, got $(cat said)"
as_operator sh -c 'openssl rand -hex 32 >token' # blixardctl does not connect without any credentials
code=0
ctl --endpoints 10.0.0.1:7000 --tls-ca prod/ca/replicas.pem --token-file token --timeout 3 vm list || code=$?
[[ $code == [13] ]] || fail "want nobody let in without a certificate, got exit code $code"

# A rolling upgrade to the next version, as far as Debian can tell.
dpkg-deb --raw-extract "$package" next
sed -i 's/^Version: .*/&+next/' next/DEBIAN/control
dpkg-deb --root-owner-group --build next blixard-next.deb
for id in 1 2 3; do
  cp blixard-next.deb "machine-$id/packages"
  on "$id" apt-get install --yes /packages/blixard-next.deb >>install.log 2>&1 || fail "$(tail install.log)"
  on "$id" dpkg --status blixard | grep -q '^Version: .*next' || fail "want the next version on machine $id"
  await ctl cluster health
done
has_all || fail "want every VM after the upgrade"
await test ! -e storage/1.qcow2 # the agent has released the disk of web-1

# Machine d takes the place of b, by the commands that blixard-setup prints.
add_host 4
type_in "$(block setup.md '## Install' | sed 's/in a b c/in d/')"
ctl node set a --label rack=r1
lose_machine 2
type_in "$(block operating.md '## Add or replace a machine')"
cp typed printed
run_printed() { await as_operator bash -c "$(grep "^  blixardctl .* $1 " printed || echo false)"; }
sed -n '/^    \[nodes/,/^    probe/p' printed >>"$home/prod/fence.toml"
step 2 | sed -n '/^levels/s/10.2.0.1/10.2.0.4/p' >>"$home/prod/fence.toml"
type_in "$(step 3)"
run_printed 'cluster remove'
type_in "$(step 6 | sed 's/in a b c/in d/')"
run_printed 'cluster add'
run_printed 'cluster promote'
type_in "$(step 6 | sed 's/in a b c/in a c/')"
run_printed 'node set'
type_in "$(grep 'blixard-fence --check' printed)"
shows 'rack=r1' node get a || fail "want the operator's label kept"
await shows '3 of 3 voters' cluster health
await shows 'blixard/replica=4' node get d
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
  cp -r "$home/restored" "machine-$id/var/lib/blixard/$id"
  on "$id" chown -R blixard:blixard /var/lib/blixard
  on "$id" systemctl start blixardd
done
await ctl cluster health
has_all || fail "want every VM restored"
