#!/usr/bin/env bash
# The packaged blixard-fence in the sandbox of blixardd.service, with fence_ipmilan and a simulated BMC on loopback.
set -euo pipefail
workspace=$TEST_SRCDIR/$TEST_WORKSPACE
# shellcheck source=tests/outside/new_debian.sh
. "$workspace/tests/outside/new_debian.sh"
# shellcheck source=tests/outside/machines.sh
. "$workspace/tests/outside/machines.sh"
cd "$TEST_TMPDIR"
make_debian debian "$(build_package)"
chroot debian apt-get install --yes --quiet --no-install-recommends \
  fence-agents ipmitool openipmi openssh-server python3-grpcio >apt.log
chroot debian systemctl disable openipmi
make_network
start_machine 1 "$PWD/debian"

cat >debian/root/steps <<'TEXT'
await() { timeout 120 sh -c "until $1; do sleep 0.5; done"; }
apt-get install --yes --no-install-recommends /packages/blixard_*.deb
test "$(stat --format '%U %a' /etc/blixard/fence.toml)" = 'blixard 600'
cat >>/etc/blixard/fence.toml <<'TOML'
[nodes.a]
probe = ["127.0.0.1:22"]
levels = [[{agent = "fence_ipmilan", ip = "127.0.0.1", lanplus = 1, cipher = 3, username = "admin", password = "xyzzy"}]]
TOML
echo 'fence-command = "/usr/bin/blixard-fence"' >>/etc/blixard/blixardd.conf
apt-get install --yes --reinstall /packages/blixard_*.deb
test "$(stat --format '%U %a' /etc/blixard/fence.toml)" = 'blixard 600'
systemctl restart blixardd

printf '%s\n' 'name "bmc"' 'set_working_mc 0x20' 'startlan 1' 'addr 127.0.0.1 623' 'priv_limit admin' \
  'allowed_auths_admin md5' 'guid a123456789abcdefa123456789abcdef' endlan 'chassis_control "/root/chassis"' \
  'user 2 true "admin" "xyzzy" admin 10 md5' >lan.conf
printf '%s\n' 'mc_setbmc 0x20' 'mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02' 'mc_enable 0x20' >commands
install /dev/stdin chassis <<'SH'
#!/bin/sh
if [ "$1" = get ]; then echo "power:$(tail -n 1 /root/power)"; else echo "$3" >>/root/power; fi
SH
echo 1 >power
systemd-run ipmi_sim -n -c /root/lan.conf -f /root/commands -s /root
await 'runuser -u blixard -- blixard-fence --check a'

export BLIXARD_ENDPOINTS=127.0.0.1:7000
blixardctl cluster settings --lease-seconds 4
blixardctl node register a --vcpu 4 --memory-gib 8
# The agent of node "a" joins, and is never heard again.
python3 -c 'import grpc
grpc.insecure_channel("127.0.0.1:7000").unary_unary("/blixard.v1.Nodes/JoinNode")(b"\x12\x01a", timeout=60)'
await 'blixardctl cluster problems | grep "the host answers"'
test "$(cat power)" = 1
systemctl kill --signal=STOP ssh
await 'blixardctl node get a | grep -w fenced'
test "$(xargs <power)" = '1 0 1'

apt-get purge --yes blixard
test ! -e /etc/blixard/fence.toml
if dpkg-statoverride --list | grep blixard; then exit 1; fi
TEXT
on 1 sh -eux /root/steps || { on 1 journalctl --unit blixardd --lines 30; exit 1; }
