#!/bin/bash
# A real agent that gives its guests no time to shut down.
set -u
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
trap 'kill $(jobs -p); wait; remove_scratch' EXIT
ctl=$root/rpc/cli/blixardctl
cd "$scratch" || exit 1
name_endpoints

cat >small.xml <<'XML'
<domain type='test'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>default</tenant></template></metadata>
  <os><type>hvm</type></os>
</domain>
XML
expect 0 "Default: 120" "$root/agent/blixard-agent" --help
"$root/agent/blixard-agent" --libvirt-uri test:///default --template-dir . --node a --endpoints "$BLIXARD_ENDPOINTS" \
  --stop-timeout-s 0 &
end=$((SECONDS + 60))
until "$ctl" node get a 2>&1 | grep -q small || [ "$SECONDS" -ge "$end" ]; do sleep 0.2; done

expect 0 "is running" "$ctl" vm create db --vcpu 1 --memory-gib 1 --template small --await
expect 0 "is running: at its last stop, the guest was killed" "$ctl" vm restart db --await
expect 0 "killed on a (request): the guest was killed" "$ctl" events --vm db
expect 0 "is stopped: the guest was killed" "$ctl" vm stop db --await

[ "$failures" -eq 0 ]
