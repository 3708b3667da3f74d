#!/usr/bin/env bash
# The packaged agent restarts under systemd while the VMs' storage is frozen, hangs or returns errors. The shipped
# prepare program works within the unit's sandbox.
set -euo pipefail
[ "${1:-}" = --unshared ] || exec unshare --mount "$0" --unshared
workspace=$TEST_SRCDIR/$TEST_WORKSPACE
# shellcheck source=tests/outside/new_debian.sh
. "$workspace/tests/outside/new_debian.sh"
# shellcheck source=tests/outside/machines.sh
. "$workspace/tests/outside/machines.sh"
cd "$TEST_TMPDIR"
make_debian debian "$(build_package --agent)"
chroot debian apt-get install --yes --quiet --no-install-recommends qemu-utils genisoimage >apt.log 2>&1

truncate --size 32M disk
mkfs.ext4 -q disk
mkdir server vms
mount -o loop disk server
chmod 777 server
bindfs -f --multithreaded -o attr_timeout=0,entry_timeout=0 server vms &
client=$!
trap 'fsfreeze --unfreeze "$TEST_TMPDIR/server" 2>/dev/null || true; kill -9 "$client" || true; remove_machines' EXIT
until mountpoint -q vms; do sleep 0.1; done
make_network
start_machine 1 "$PWD/debian" --bind="$PWD/vms:/srv/vms" --bind="$PWD/vms:/mnt/read-only" --bind="$PWD/server:/srv/local"

on 1 sh -eux <<'TEXT'
apt-get install --yes --no-install-recommends /packages/*.deb
printf 'node = "a"\nendpoints = ["127.0.0.1:7000"]\n' >/etc/blixard/agent.conf
cd /usr/share/doc/blixard-agent/examples
cp cloud-image.xml /etc/blixard/templates/shared.xml
sed 's|/srv/vms|/srv/local|' cloud-image.xml >/etc/blixard/templates/local.xml
install -D -m 0644 -t /etc/systemd/system/blixard-agent.service.d storage.conf
systemctl daemon-reload
TEXT

# The limit only ends a failing test. It is less than systemd's default for stopping a process.
restart() {
  echo "restarting: $1"
  on 1 timeout 80 systemctl restart blixard-agent
  on 1 systemctl is-active blixard-agent
  agent=$(on 1 systemctl show --value --property=MainPID blixard-agent)
}

on 1 sh -eux <<'TEXT'
install -d -o blixard-agent -m 2770 /srv/local/vms /srv/local/vms/images
qemu-img create -f qcow2 /srv/local/vms/images/t.qcow2 1M
install -D -m 0644 /dev/stdin /run/systemd/system/blixard-agent.service.d/prepare.conf <<'UNIT'
[Service]
Environment=VM_DIR=/srv/local/vms BLIXARD_VM_ID=1 BLIXARD_VM_NAME=web BLIXARD_TEMPLATE=t BLIXARD_DISK_GIB=0
Environment=BLIXARD_HAS_RUN=false BLIXARD_OWNER_ID=00000000000000aa BLIXARD_MAY_CLAIM=false BLIXARD_REPORT_FILE=/dev/null
ExecStartPre=/usr/share/doc/blixard-agent/examples/cloud-image.prepare
UNIT
systemctl daemon-reload
systemctl restart blixard-agent || { journalctl --lines 20 --unit blixard-agent; exit 1; }
test -e /srv/local/vms/1.qcow2
test -g /srv/local/vms/base
rm -r /run/systemd/system/blixard-agent.service.d
systemctl daemon-reload
TEXT

restart "working storage"
on 1 nsenter --target "$agent" --mount sh -ec 'touch /srv/vms/written; ! touch /mnt/read-only/written'
fsfreeze --freeze server
on 1 timeout 120 sh -c "until ps -L -o stat= -p $agent | grep -q D; do sleep 0.5; done"
restart "the probe waits for frozen storage"
fsfreeze --unfreeze server
kill -STOP "$client"
restart "hung storage"
kill -9 "$client"
restart "failing storage"
