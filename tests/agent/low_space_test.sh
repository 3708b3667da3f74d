#!/bin/bash
# A real agent on a file system that fills up.
set -euo pipefail
if [ "${1:-}" != --unshared ]; then
  unshare --map-root-user --mount mount -t tmpfs probe "$TEST_TMPDIR" ||
    { echo "skipped: needs user namespaces, to mount a small file system"; exit 0; }
  exec unshare --map-root-user --mount "$0" --unshared
fi
root=$TEST_SRCDIR/$TEST_WORKSPACE
cd "$TEST_TMPDIR"
trap 'kill $(jobs -p); wait' EXIT
mkdir vms
mount -t tmpfs -o size=1m vms vms
BLIXARD_ENDPOINTS=$(python3 -c 'import socket; print("%s:%d" % socket.create_server(("127.0.0.1", 0)).getsockname())')
export BLIXARD_ENDPOINTS
ctl=$root/rpc/cli/blixardctl

# await PATTERN ARGUMENT...: until the output of blixardctl matches.
await() {
  local end=$((SECONDS + 120)) said
  until said=$("$ctl" "${@:2}" 2>&1 || true) && [[ $said =~ $1 ]]; do
    [ "$SECONDS" -lt "$end" ] || { echo "FAILED: ${*:2}: want $1, got $said"; exit 1; }
    sleep 0.5
  done
}

cat >small.xml <<XML
<domain type='test'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>default</tenant></template></metadata>
  <os><type>hvm</type></os>
  <devices><disk type='file'><source file='$PWD/vms/\${id}.img'/><target dev='vda'/></disk></devices>
</domain>
XML
head -c 1000K /dev/zero >vms/ballast

"$root/rpc/daemon/blixardd" serve --id 1 --peer "1=$BLIXARD_ENDPOINTS" --data-dir data &
"$root/agent/blixard-agent" --libvirt-uri test:///default --template-dir . --node new --endpoints "$BLIXARD_ENDPOINTS" &
await 'templates: +small' node get new
"$ctl" vm create web --vcpu 1 --memory-gib 1 --template small --await --max-seconds 120

await "almost full: 1\..*new: the storage of $PWD/vms is almost full" cluster problems
await 'state: +ready.*low space: +the storage of' node get new
await 'small; only for default' node get new
await '"kind":"LOW_STORAGE_SPACE"' cluster problems --output json
rm vms/ballast
await '^no problems' cluster problems
