#!/bin/bash
# Cluster operations from the command line, on nodes without agents.
set -uo pipefail
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
name_endpoints
ctl() { "$root/rpc/cli/blixardctl" "$@"; }
# start COMMAND...: prints the ID of the operation that the command starts.
start() { ctl "$@" --output json | grep -o '"operation":{"id":[0-9]*' | cut -d: -f3; }
small=(--vcpu 2 --memory-gib 2)
whole=(--vcpu 8 --memory-gib 8)

for node in a b c; do
  expect 0 "$node" ctl node register "$node" "${whole[@]}" --label "rack=${node/b/a}"
done
expect 0 db ctl group add db --apart node
expect 0 placed ctl vm create web "${small[@]}" --node a
expect 0 placed ctl vm create db-1 "${small[@]}" --node a --group db

# States.
expect 0 'dry run' ctl vm stop web --dry-run
expect 0 '"observed":"VM_STATE_RUNNING"' ctl vm get web --output json
expect 0 'is stopping' ctl vm stop web
expect 0 'stop web on a' ctl operation steps
expect 1 generation ctl vm confirm web --generation 999
expect 0 'is stopped' ctl vm confirm web
expect 0 'a     stopped' ctl vm list
expect 0 'is starting' ctl vm start web
expect 0 'is running' ctl vm confirm web
expect 1 'not found' ctl vm start nothing
expect 0 placed ctl vm adopt old "${small[@]}" --node c --stopped
expect 0 stopped ctl vm get old
expect 0 deleted ctl vm delete old

# Migration.
expect 0 'migrate web from a to b' ctl vm migrate web --to b --dry-run
expect 0 'awaits confirmation' ctl vm migrate web --to b
expect 0 'migrating to b' ctl vm get web
expect 0 'holds:' ctl node get b
expect 0 'on a is running' ctl vm abort web
id=$(start vm migrate web --to b)
expect 0 cancelling ctl operation cancel "$id"
expect 0 'vm abort NAME' ctl operation get "$id"
expect 0 'on a is running' ctl vm abort web
expect 1 cancelled ctl operation wait "$id"
id=$(start vm migrate web --to c)
expect 1 'did not finish' ctl operation wait "$id" --max-seconds 1
expect 0 'migrate web from a to c' ctl operation confirm "$id"
expect 0 succeeded ctl operation wait "$id"
expect 0 'recorded on a' ctl vm migrate web --to a --already-done
expect 2 --to ctl vm migrate web --already-done
expect 1 'not found' ctl operation get 9999
expect 2 'positive integer' ctl operation confirm 0

# Drain, and what blocks it.
expect 0 updated ctl vm set web --pinned
expect 1 pinned ctl vm migrate web
expect 1 'VM web' ctl node drain a --dry-run
expect 1 pinned ctl cluster capacity
expect 0 updated ctl vm set web --pinned=false
expect 0 'any one rack (2 checked)' ctl cluster capacity --lose rack
expect 1 'no node has the label' ctl cluster capacity --lose zone
expect 0 updated ctl group set db --max-unavailable 0
expect 0 '"max_unavailable":0' ctl group list --output json
id=$(start node drain a --no-wait)
expect 1 'awaits confirmation' ctl node drain a
expect 1 budget ctl node drain a --auto-confirm
expect 0 'VM db-1' ctl operation list
expect 1 'not a reservation' ctl reservation cancel "$id"
expect 0 updated ctl group set db --remove-max-unavailable
expect 0 'succeeded, 2 of 2' ctl operation wait "$id" --auto-confirm
expect 0 '"vms":[]' ctl vm list --node a --output json
expect 0 a ctl node uncordon a

# Rebalancing.
expect 0 recorded ctl vm migrate web --to a --already-done
expect 0 'empty nodes: 1 -> 2' ctl rebalance --goal consolidate
expect 0 'large VMs that fit' ctl rebalance --goal defragment "${whole[@]}"
expect 2 defragment ctl rebalance --goal balance "${whole[@]}"
expect 0 'dry run' ctl rebalance --goal consolidate --apply --dry-run
expect 0 '"state":"SUCCEEDED"' ctl rebalance --goal consolidate --apply --auto-confirm --output json
expect 0 'found no move' ctl rebalance --goal consolidate --apply
for vm in web db-1; do expect 0 deleted ctl vm delete "$vm"; done

# Host failure.
expect 0 placed ctl vm create app "${small[@]}" --node a
expect 0 'app from a' ctl node fence a --dry-run
expect 1 incarnation ctl node fence a --incarnation 5
expect 0 'node a fenced' ctl node fence a
expect 0 fenced ctl node list
expect 0 'start app on' ctl operation steps
expect 0 'is running' ctl vm confirm app
expect 0 unfenced ctl node unfence a
expect 0 deleted ctl vm delete app

# Reservations, the queue and preemption.
reservation=$(start reservation create launch --tenant blue --count 2 --seconds 3600 "${whole[@]}")
expect 0 'reserve blue/launch' ctl reservation list
expect 0 placed ctl vm create mine --tenant blue "${whole[@]}"
expect 2 --all ctl vm place g1 g2 --queue "${whole[@]}"
gang=$(start vm place g1 g2 --all --queue --preemptible "${whole[@]}")
expect 0 g2 ctl vm pending
expect 0 pending ctl vm get g1
expect 0 cancelled ctl reservation cancel "$reservation"
expect 0 succeeded ctl operation wait "$gang"
expect 0 updated ctl vm set g1 --preemptible=false
expect 0 updated ctl tenant set red --max-priority 5
expect 0 '"max_priority":5' ctl tenant get red --output json
urgent=(vm create urgent --tenant red "${whole[@]}")
expect 1 priority ctl "${urgent[@]}" --priority 6 --preempt
expect 1 fit ctl "${urgent[@]}" --priority 5
expect 0 'preempt g2' ctl "${urgent[@]}" --priority 5 --preempt --dry-run
id=$(start "${urgent[@]}" --priority 5 --preempt)
expect 0 'preempt g2' ctl operation get "$id"
expect 0 succeeded ctl operation wait "$id" --auto-confirm

# Settings, watches and metrics.
expect 0 updated ctl cluster settings --migrations-per-node 7
expect 0 '"migrations_per_node":7' ctl cluster settings --output json
expect 2 lease ctl cluster settings --lease-seconds 0
expect 0 'VM web changed status' ctl watch --status --after 0 --count 12
metrics() {
  local port
  port=$(grep -o 'http://127.0.0.1:[0-9]*' "$scratch/said" | head -n 1 | cut -d: -f3)
  exec 3<>"/dev/tcp/127.0.0.1/$port" || exit 1
  printf 'GET /metrics HTTP/1.0\r\n\r\n' >&3
  cat <&3
}
for _ in {1..600}; do
  [[ $(metrics) == *'blixard_pending_vms 1'* ]] && break
  sleep 0.2
done
expect 0 'blixard_pending_vms 1' metrics
exit "$((failures > 0))"
