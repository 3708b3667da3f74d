#!/bin/bash
# The procedures of docs/ownership.md, with the shipped programs: a restore of a backup of 0.3.0, which has no owner ID,
# a rehearsal, and a second cluster with two hosts of one name.
set -u
if ! command -v qemu-img >/dev/null || ! command -v genisoimage >/dev/null; then
  echo "skipped: needs qemu-utils and genisoimage"
  exit 0
fi
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
trap 'kill $(jobs -p); wait; remove_scratch' EXIT
ctl=$root/rpc/cli/blixardctl
cd "$scratch" || exit 1

export VM_DIR=$scratch/vms
mkdir -p vms/images
qemu-img create -q -f qcow2 vms/images/t.qcow2 1M
install_programs() {
  for program in prepare release; do install "$root/$1.$program" draft && mv draft "t.$program"; done
}
install_programs packaging/agent/cloud-image
cat >t.xml <<'XML'
<domain type='test'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>default</tenant></template></metadata>
  <os><type>hvm</type></os>
</domain>
XML
vm=(--vcpu 1 --memory-gib 64MiB --template t)
await=(--await --max-seconds 60)

# eventually TEXT ARGUMENT...: of blixardctl.
eventually() {
  local said
  for _ in $(seq 300); do
    said=$("$ctl" "${@:2}" 2>&1)
    grep -qF -- "$1" <<<"$said" && return
    sleep 0.2
  done
  echo "FAILED: ${*:2}: want \"$1\", got: $said"
  exit 1
}

# start_host INSTANCE [NODE]: of libvirt's test driver, whose domains last as long as the agent.
start_host() {
  "$root/agent/blixard-agent" --libvirt-uri "test:///default?socket=/$1" --template-dir . --node "${2:-a}" \
    --endpoints "$BLIXARD_ENDPOINTS" &
  agent=$!
}

stop() {
  kill -KILL "$1"
  wait "$1"
}

serve() {
  "$root/rpc/daemon/blixardd" serve --id 1 --peer "1=$BLIXARD_ENDPOINTS" --data-dir data 2>>replica.log &
  replica=$!
}

restore() {
  [ -z "${replica:-}" ] || stop "$replica"
  rm -rf data
  expect 0 "restored" "$ctl" backup restore "$@" --to data --peer "1=$BLIXARD_ENDPOINTS"
  serve
}

create_first_vms() {
  start_host first
  eventually "t (prepare" node get a
  expect 0 "" "$ctl" cluster settings --restart-backoff-seconds 1
  expect 0 "is running" "$ctl" vm create db "${vm[@]}" "${await[@]}"
}

# The backup has many nodes with agents. Only fenced-to comes back, which runs VM 7 from the template small.
restore_old_backup() {
  restore "$root/tests/stored_data/releases/0.3.0/clusters/snapshot.backup" --no-hold
  eventually awaiting-report node list
  local dead
  mapfile -t dead < <("$ctl" node list | awk '/awaiting-report/ && $2 != "fenced-to" { print $2 }')
  expect 0 "" "$ctl" node fence "${dead[@]}" --force --yes --no-wait
}

regain_disks_after_restoring_an_old_backup() {
  local file owner
  for file in xml prepare release; do cp "t.$file" "small.$file"; done
  qemu-img create -q -f qcow2 vms/7.qcow2 1M
  restore_old_backup
  expect 0 "" "$ctl" cluster settings --restart-backoff-seconds 1
  start_host old fenced-to
  eventually '"owner_id"' cluster owner --output json
  # The host begins without domains, so the restart policy starts the guest.
  eventually "started" events --vm fenced-vm
  owner=$(cat vms/7.owner)
  expect 0 "owner ID $owner" "$ctl" cluster owner

  restore_old_backup
  eventually "blixardctl cluster owner --inherit $owner" cluster problems
  eventually "inherited" cluster owner --inherit "$owner"
  # The backup has problems of its own, so only these two must end.
  local end=$((SECONDS + 60))
  while "$ctl" cluster problems 2>&1 | grep -E -- '--inherit|not reported since' >problems && ((SECONDS < end)); do
    sleep 0.2
  done
  expect 1 "" grep . problems
  expect 0 "is running" "$ctl" vm restart fenced-vm "${await[@]}"

  stop "$agent"
  stop "$replica"
  rm -r data small.* vms/7[.-]*
}

adopt_a_stopped_guest() {
  expect 0 "saved" "$ctl" backup save new.backup
  expect 0 "is running" "$ctl" vm create late "${vm[@]}" "${await[@]}"
  expect 0 "is stopped" "$ctl" vm stop late "${await[@]}"
  restore new.backup
  eventually "(default/late, stopped)" node get a
  eventually "no problems" cluster problems
  expect 0 "stopped unknown guests" "$ctl" cluster problems
  local id
  id=$("$ctl" node get a | awk '/^unknown VMs/ { print $3 }')
  expect 0 "adopted" "$ctl" vm adopt late --node a --id "$id" "${vm[@]}"
  expect 0 "is running" "$ctl" vm start late "${await[@]}"
}

# The template names no disk, and the program checks no mark, so only the cluster can spare the original.
rehearse() {
  stop "$agent"
  restore new.backup --rehearsal --no-hold
  rm t.prepare
  install "$root/tests/agent/testdata/0.3.0.release" wrapped
  printf '#!/bin/sh\nexec %s/wrapped\n' "$scratch" >t.release
  start_host spare 2>spare.log
  eventually "would use the original's disks" vm get db
  eventually "starting on a (restart policy)" vm get db
  expect 0 "is paused" "$ctl" cluster fencing
  expect 0 "is running" "$ctl" vm create trial "${vm[@]}" "${await[@]}"
  expect 0 "" "$ctl" vm delete db
  eventually "may release the original's disks" operation list
  expect 0 "" test -e vms/1.qcow2
  expect 1 "" grep 'starting blixard-1$' spare.log
  stop "$agent"
  install_programs packaging/agent/cloud-image
}

# A node whose agent is refused is not fenced, unlike a silent one.
restore_after_replacing_the_host() {
  restore new.backup
  start_host replacement
  eventually "blixardctl node rebind a" cluster problems
  expect 0 "" "$ctl" cluster settings --lease-seconds 5
  eventually "its host ID has changed" cluster problems
  stop "$agent"
}

share_the_storage() {
  name_endpoints
  start_host first
  eventually "t (prepare" node get a
  expect 1 "$(cat vms/1.owner)" "$ctl" vm create web "${vm[@]}" "${await[@]}"
  expect 1 "not restored" "$ctl" cluster owner --inherit "$(cat vms/1.owner)"
  expect 0 "" "$ctl" vm delete web "${await[@]}"
  expect 0 "" test -e vms/1.qcow2
  rm -f vms/2.* vms/2-*
  expect 0 "is running" "$ctl" vm create web "${vm[@]}" "${await[@]}"
}

rebind() {
  local first=$agent
  expect 1 "no other host" "$ctl" node rebind a
  expect 2 "host_id" "$ctl" node rebind a --host "a b"
  start_host twin
  eventually "blixardctl node rebind a" cluster problems
  expect 0 "host refused" "$ctl" events
  stop "$first"
  expect 0 "bound to host" "$ctl" node rebind a
  eventually "vm unblock" vm get web
  expect 0 "missing, blocked" "$ctl" vm list
  expect 0 "" "$ctl" vm unblock web
  eventually "no problems" cluster problems
}

port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
export BLIXARD_ENDPOINTS=127.0.0.1:$port
regain_disks_after_restoring_an_old_backup
serve
create_first_vms
adopt_a_stopped_guest
rehearse
if [ -s /etc/machine-id ]; then restore_after_replacing_the_host; fi
share_the_storage
if [ -s /etc/machine-id ]; then rebind; else echo "skipped the rebinding: needs /etc/machine-id"; fi

[ "$failures" -eq 0 ]
