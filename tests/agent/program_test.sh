#!/bin/bash
# blixard-agent as a process, between real replicas and libvirt's test driver.
set -u
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
trap 'kill $(jobs -p); wait; remove_scratch' EXIT
ctl=$root/rpc/cli/blixardctl
agent=("$root/agent/blixard-agent" --libvirt-uri test:///default --template-dir .)
cd "$scratch" || exit 1
name_endpoints

# await PATTERN COMMAND...: until its output matches.
await() {
  local end=$((SECONDS + 60))
  until "${@:2}" 2>&1 | grep -qE -- "$1"; do
    [ "$SECONDS" -lt "$end" ] || { echo "FAILED: ${*:2}: want $1, got $("${@:2}" 2>&1)"; exit 1; }
    sleep 0.2
  done
}
json() { "$ctl" --output json "$@"; }
create() { expect 0 "$1" "$ctl" vm create "$@" --vcpu 1 --memory-gib 1 --template small; }

cat >small.xml <<'XML'
<domain type='test'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>default</tenant></template></metadata>
  <os><type>hvm</type></os>
</domain>
XML
cat >agent.conf <<TOML
node = "n1"
endpoints = ["${BLIXARD_ENDPOINTS//,/\", \"}"]
gpu = ["T4=0000:3b:00.0", "T4=0000:af:00.0"]
TOML

check=("${agent[@]}" --check-config --config agent.conf)
expect 0 "" "${check[@]}"
expect 2 "--node and --endpoints are required" "${agent[@]}"
expect 2 "invalid GPU" "${check[@]}" --gpu T4
expect 2 "invalid migration URI" "${check[@]}" --migration-uri n1
expect 2 "cannot be combined" "${check[@]}" --numa-cell 1:1024 --numa false
expect 2 "missing.pem" "${check[@]}" --tls-ca missing.pem --tls-cert missing.pem --tls-key missing.pem
echo 'nodes = "n1"' >typo.conf
expect 2 "typo.conf:1" "${agent[@]}" --config typo.conf

mkdir invalid
echo '<domain>' >invalid/broken.xml
expect 2 'template "broken": invalid XML' "${check[0]}" --check-config --config agent.conf --template-dir invalid

expect 0 "" "$ctl" cluster settings --restart-backoff-seconds 1
"${agent[@]}" --config agent.conf &
await '"incarnation":[1-9]' json node get n1
expect 0 '"capacity":{"vcpu_milli":16000,"memory_mib":6144' json node get n1
expect 0 '{"model":"T4","count":2}' json node get n1

create web --numa-cells 1 --gpus 1
create shared --gpus 0.5
expect 1 'no host permits tenant "red"' "$ctl" vm create foreign --tenant red --vcpu 1 --memory-gib 1 --template small
await '"observed":"VM_STATE_RUNNING"' json vm get web
await 'cannot share a GPU' "$ctl" vm get shared
expect 0 "small; only for default" "$ctl" node get n1
expect 0 "" "$ctl" vm set web --vcpu 2
await 'cannot change the vCPUs' "$ctl" vm get web
expect 0 "" "$ctl" vm stop web
await '"observed":"VM_STATE_STOPPED"' json vm get web
expect 0 "" "$ctl" vm start web
await '"observed":"VM_STATE_RUNNING"' json vm get web
for vm in web shared; do expect 0 "" "$ctl" vm delete "$vm"; done
await '"used":\{"vcpu_milli":0,"memory_mib":0,"disk' json node get n1

# The cluster cannot store a list of 1,000 tenants, so only the agent enforces it.
sed "s|<tenant>default</tenant>|$(printf '<tenant>tenant-%d</tenant>' {1..1000})|" small.xml >many.tmp
mv many.tmp many.xml
for tenant in tenant-1000 red; do
  expect 0 "" "$ctl" vm create listed --tenant "$tenant" --vcpu 1 --memory-gib 1 --template many
done
await '"observed":"VM_STATE_RUNNING"' json vm get listed --tenant tenant-1000
await 'tenant "red" may not use it' "$ctl" vm get listed --tenant red
for tenant in tenant-1000 red; do expect 0 "" "$ctl" vm delete listed --tenant "$tenant"; done
await '"used":\{"vcpu_milli":0,"memory_mib":0,"disk' json node get n1

# Programs, user data and waiting. The template is used at once, before the agent has reported it.
cp small.xml made.xml
cat >made.prepare <<'SH'
#!/bin/sh
[ ! -e "$BLIXARD_VM_NAME.fails" ] || { sed 's/.* /bad value /'; echo "no space"; exit 3; }
[ "$BLIXARD_VM_NAME" != slow ] || sleep 60
cat >"$BLIXARD_VM_NAME.disk"
printf 'size_bytes=3000000000\nlocation=%s.disk\n' "$BLIXARD_VM_NAME" >"$BLIXARD_REPORT_FILE"
echo "$BLIXARD_HAS_RUN $BLIXARD_TENANT $BLIXARD_VCPUS $BLIXARD_MEMORY_MIB $BLIXARD_MAC_ADDRESS" >>"$BLIXARD_VM_NAME.log"
SH
cat >made.release <<'SH'
#!/bin/sh
rm "$BLIXARD_VM_NAME.disk"
SH
chmod +x made.prepare made.release
echo 'password: hunter2' >secret
touch full.fails
made=(--vcpu 1 --memory-gib 1 --template made --user-data secret --await)
expect 2 "two bytes" "$ctl" cluster settings --mac-prefix 0a1b
expect 2 "first byte" "$ctl" cluster settings --mac-prefix 01:00
expect 0 "" "$ctl" cluster settings --mac-prefix 0a:1b
expect 0 "is running" "$ctl" vm create one "${made[@]}"
expect 0 "hunter2" cat one.disk
expect 0 "MAC address:   0a:1b:00:00:00:" "$ctl" vm get one
expect 0 "made (prepare, release)" "$ctl" node get n1
expect 0 "is running" "$ctl" vm restart one --await
expect 0 "false default 1 1024 0a:1b:" sed -n 1p one.log
expect 0 "true default" sed -n 2p one.log
expect 0 "is stopped" "$ctl" vm stop one --await
expect 0 "is running" "$ctl" vm start one --await
expect 0 "its disks were released" "$ctl" vm delete one --await
expect 1 "" test -e one.disk
expect 0 "is running" "$ctl" vm create kept "${made[@]}"
expect 0 "3 GiB reported" "$ctl" vm get kept
expect 0 "3 GiB stay booked" "$ctl" vm set kept --disk-gib 1
expect 0 '"reason":"its disks were kept"' json vm delete kept --keep-disks --await
expect 0 "" test -e kept.disk
expect 0 "kept.disk" "$ctl" disk list --state kept
expect 0 "its disks were released" "$ctl" disk release "$("$ctl" disk list --state kept -o name)"
expect 1 "" test -e kept.disk
expect 1 'made.prepare exited with code 3: [hidden]\nno space' "$ctl" vm create full "${made[@]}"
expect 1 'max-seconds has passed' "$ctl" vm create slow "${made[@]}" --max-seconds 1
expect 0 "is stopped" "$ctl" vm stop slow --await --max-seconds 30
for vm in full slow; do expect 0 "" "$ctl" vm delete "$vm" --keep-disks --await; done
expect 1 'lacks template "maid"' "$ctl" vm create typo --vcpu 1 --memory-gib 1 --template maid
expect 1 'lacks a prepare program' "$ctl" vm create plain --vcpu 1 --memory-gib 1 --template small --user-data secret
head -c 16385 /dev/zero >large
expect 2 "larger than 16 KiB" "$ctl" vm create large --vcpu 1 --memory-gib 1 --template made --user-data large
expect 0 "" "$ctl" vm adopt old --node n1 --vcpu 1 --memory-gib 1 --stopped
expect 0 "" "$ctl" vm set old --template small
expect 0 "is running" "$ctl" vm start old --await
expect 0 "" "$ctl" vm delete old --await

# Programs that hang delay no other template, and a long error keeps its cause.
tiny=(--vcpu 0.1 --memory-gib 16MiB)
printf '#!/bin/sh\nprintf x >>hanging; sleep 600\n' >hangs.prepare
printf '#!/bin/sh\nseq 5000; echo the cause; exit 1\n' >wordy.prepare
chmod +x hangs.prepare wordy.prepare
for name in hangs wordy; do cp small.xml "$name.xml"; done
for vm in h{1..9}; do expect 0 "" "$ctl" vm create "$vm" "${tiny[@]}" --template hangs; done
await 'x{8}' cat hanging
expect 1 '5000\nthe cause' "$ctl" vm create wordy "${tiny[@]}" --template wordy --await --max-seconds 120
expect 0 "8 hanging" wc -c hanging

with_macs() {
  sed "s|</domain>|<devices>$(printf "<interface type='user'><mac address='%s'/></interface>" "$@")</devices>&|" small.xml
}
with_macs 02:00:00:00:00:01 2:0:0:0:0:ab >overlap.xml
with_macs 02:00:00:00:00:AB >literal.xml
expect 0 "is running" "$ctl" vm create first "${tiny[@]}" --template literal --await
expect 1 "literal MAC address 02:00:00:00:00:ab" "$ctl" vm create second "${tiny[@]}" --template literal
expect 1 "literal MAC address 02:00:00:00:00:ab" "$ctl" vm create second "${tiny[@]}" --template overlap
expect 0 "is running" "$ctl" vm restart first --await
expect 0 "" "$ctl" vm delete h{1..9} wordy first --yes --await

# Registering again changes only the hardware.
expect 0 "" "$ctl" node set n1 --label rack=r7 --taint owner=db
expect 0 "" "$ctl" node cordon n1
kill $!
wait $! || { echo "FAILED: SIGTERM gave exit code $?"; exit 1; }
"${agent[@]}" --config agent.conf --vcpu 12 &
await '"capacity":\{"vcpu_milli":12000' json node get n1
for kept in '"rack":"r7"' '"key":"owner"' '"cordoned":true'; do expect 0 "$kept" json node get n1; done

# Mutual TLS, with a replica that uses one of the first cluster's ports on another loopback address.
certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -keyout "$1.key" \
    -out "$1.pem" "${@:2}" 2>/dev/null
}
issue() {
  certificate "$2" -CA "$1.pem" -CAkey "$1.key" -addext "subjectAltName=$3" -addext basicConstraints=CA:FALSE
}
certificate replicas
certificate clients
cat replicas.pem clients.pem >authorities.pem
issue replicas replica IP:127.0.0.2
issue clients anna URI:blixard:operator
issue clients n1 URI:blixard:node:n1
export BLIXARD_ENDPOINTS=127.0.0.2:${BLIXARD_ENDPOINTS##*:}
export BLIXARD_TLS_CA=replicas.pem BLIXARD_TLS_CERT=anna.pem BLIXARD_TLS_KEY=anna.key
"$root/rpc/daemon/blixardd" serve --id 1 --peer "1=$BLIXARD_ENDPOINTS" --data-dir secure --tls only \
  --tls-ca authorities.pem --tls-peer-ca replicas.pem --tls-cert replica.pem --tls-key replica.key &
agent+=(--endpoints "$BLIXARD_ENDPOINTS" --tls-ca replicas.pem --tls-cert n1.pem --tls-key n1.key)
"${agent[@]}" --node n1 &
await '"incarnation":[1-9]' json node get n1
create web
await '"observed":"VM_STATE_RUNNING"' json vm get web
"${agent[@]}" --node n2 2>n2.log &
await 'registering the host failed.*n1' cat n2.log
expect 1 "not found" "$ctl" node get n2

[ "$failures" -eq 0 ]
