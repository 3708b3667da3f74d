#!/bin/bash
# Going back in time with real agents on libvirt's test driver. A restore meets hosts and guests that came after the
# backup, a removed node, an imported VM, and a disk that a release leaves alone. An older copy of the data directory
# and a forced quorum follow.
set -u
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
trap 'kill -KILL $(jobs -p); wait; remove_scratch' EXIT
ctl=$root/rpc/cli/blixardctl
cd "$scratch" || exit 1

cat >t.xml <<XML
<domain type='test'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>*</tenant></template></metadata>
  <os><type>hvm</type></os>
  <devices><disk type='file'><source file='$scratch/\${id}.img'/><target dev='vda'/></disk></devices>
</domain>
XML
printf '#!/bin/sh\n' >t.release
chmod +x t.release
vm=(--vcpu 0.5 --memory-gib 96MiB --disk-gib 3 --template t --await --max-seconds 60)

# shows PATTERN ARGUMENT...: waits until blixardctl prints it.
shows() {
  local deadline=$((SECONDS + 90))
  until "$ctl" "${@:2}" 2>&1 | tee shown | grep -E -- "$1" >/dev/null; do
    [ $SECONDS -lt $deadline ] || { echo "FAILED: ${*:2}: want $1, got: $(cat shown)"; exit 1; }
    sleep 0.3
  done
}

add_host() {
  "$root/agent/blixard-agent" --libvirt-uri "test:///default?socket=/$1" --template-dir . --node "$1" \
    --endpoints "$BLIXARD_ENDPOINTS" 2>"$1.log" &
  agent=$!
  shows "t .release" node get "$1"
}

start_replica() {
  "$root/rpc/daemon/blixardd" serve --id 1 --peer "1=$BLIXARD_ENDPOINTS" --data-dir "$1" 2>>replica.log &
  replica=$!
}

port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
export BLIXARD_ENDPOINTS=127.0.0.1:$port
start_replica original
add_host a
expect 0 "is stopped" "$ctl" vm create copied --stopped "${vm[@]}"
touch 1.img
expect 0 "1.img was left alone" "$ctl" vm delete copied --await
expect 0 "is running" "$ctl" vm create web "${vm[@]}"
expect 0 "" "$ctl" vm adopt imported --node a --vcpu 1 --memory-gib 64MiB
add_host retired
retired=$agent
expect 0 "saved" "$ctl" backup save backup

add_host added
expect 0 "is running" "$ctl" vm create shop/new --node added "${vm[@]}"
expect 0 "is stopped" "$ctl" vm stop web --await
kill -STOP "$retired"
kill -KILL "$replica"
wait "$replica"
expect 0 "without --no-hold" "$ctl" backup restore backup --no-hold --to plain --peer "1=$BLIXARD_ENDPOINTS"
expect 0 "left alone" "$ctl" backup restore backup --hold --to explicit --peer "1=$BLIXARD_ENDPOINTS"
expect 0 '"feature_level":9' "$ctl" backup restore backup --to held --peer "1=$BLIXARD_ENDPOINTS" --output json
start_replica held

shows "blixardctl node fence retired" cluster problems
expect 1 "not all nodes have reported" "$ctl" cluster start-restored --yes
expect 0 "" "$ctl" node fence retired --force --yes --no-wait
expect 0 "" "$ctl" node remove retired --yes
kill -CONT "$retired"

shows "run blixardctl vm adopt shop/new --node added --id 4$" cluster problems
expect 2 "--vcpu is required" "$ctl" vm adopt shop/new --node added
expect 2 "--memory-gib is required" "$ctl" vm adopt shop/new --node added --id 4 --vcpu 1
expect 2 "no size of an unknown guest" "$ctl" vm adopt shop/new --node added --id 5
expect 0 "adopted" "$ctl" vm adopt shop/new --node added --id 4
shows '"vcpu_milli":500,"memory_mib":96,"disk_gib":3.*"template_name":"t"' vm get shop/new --output json

shows "web: recorded as running on a, found stopped" cluster start-restored --dry-run
expect 2 "confirm with --yes" "$ctl" cluster start-restored
expect 0 "stopped, unconfirmed" "$ctl" vm list
expect 0 '"name":"web"' "$ctl" cluster start-restored --yes --output json
shows "web .*running" vm list
shows "no problems" cluster problems

until grep -q "joining the cluster failed.*not found" retired.log; do sleep 0.3; done
expect 1 "not found" "$ctl" node get retired

stop_replica() {
  kill -KILL "$replica"
  wait "$replica"
}

vm_id() { "$ctl" vm get "$1" --output json | grep -oE '"vm_id":"?[0-9]+' | head -1 | tr -dc 0-9; }

# A restart on the current data holds nothing, and a new VM does not wait for a whole lease.
stop_replica
cp -r held copy
start_replica held
expect 0 "is running" "$ctl" vm create red/payroll --node a "${vm[@]/60/30}"
shows "no problems" cluster problems
lost=$(vm_id red/payroll)
expect 0 "is stopped" "$ctl" vm stop red/payroll --await
expect 0 "is stopped" "$ctl" vm stop web --await

stop_replica
start_replica copy
expect 0 "" "$ctl" vm create blue/shop --node a --vcpu 0.5 --memory-gib 96MiB --template t
shows "web: recorded as running on a, found stopped; run" cluster problems
shows "shop .* running" vm list
expect 0 "" test "$(vm_id blue/shop)" -gt "$lost"
expect 0 "older copy of its data" grep -h "older copy" replica.log
shows "red/payroll, stopped" node get a
expect 0 "is stopped" "$ctl" vm stop web --await

stop_replica
cp -r copy survivor
start_replica copy
expect 0 "is running" "$ctl" vm start web --await
stop_replica
expect 0 "" "$ctl" wal recover-membership survivor/wal --voters 1 --i-accept-data-loss
start_replica survivor
shows "web: recorded as stopped on a, found running" cluster problems
expect 0 "running, unconfirmed" "$ctl" vm list
expect 1 "it is unconfirmed since the restore" "$ctl" cluster capacity

[ "$failures" -eq 0 ]
