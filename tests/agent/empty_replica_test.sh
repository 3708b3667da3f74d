#!/bin/bash
# Agents leave a replica that has no data.
set -u
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
trap 'kill $(jobs -p); wait; remove_scratch' EXIT
ctl=$root/rpc/cli/blixardctl
cd "$scratch" || exit 1
name_endpoints
healthy=${BLIXARD_ENDPOINTS%%,*}

# A replica that waits to be added is as empty as one that has lost its volume.
empty=127.0.0.1:$(shuf -i 20000-30000 -n 1)
"$root/rpc/daemon/blixardd" serve --id 4 --join --peer "1=$healthy" --peer "4=$empty" --data-dir empty \
  --shutdown-delay-ms 0 &
until (exec 3<>"/dev/tcp/${empty/://}") 2>/dev/null; do
  kill -0 $! || exit 1
  sleep 0.1
done

# Each starts at a random one of the two.
for node in {1..5}; do
  "$root/agent/blixard-agent" --libvirt-uri test:///default --template-dir . --endpoints "$empty,$healthy" \
    --node "n$node" &
done
for node in {1..5}; do
  until "$ctl" node get "n$node" 2>&1 | grep -q incarnation || [ "$SECONDS" -gt 120 ]; do sleep 0.2; done
  expect 0 incarnation "$ctl" node get "n$node"
done

[ "$failures" -eq 0 ]
