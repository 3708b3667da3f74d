#!/bin/bash
# Output and errors that are built from the cluster state carry the right names, numbers and units.
set -u
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
name_endpoints
ctl() { "$root/rpc/cli/blixardctl" --timeout 60 "$@"; }
small=(--vcpu 1 --memory-gib 1)

expect 0 registered ctl node register rich --vcpu 8 --memory-gib 16 --numa-cells 2 --gpu T4:1 --resource ports=4
expect 0 registered ctl node register plain --vcpu 4 --memory-gib 8

# Node names and units.
expect 0 'VM blue/a placed on rich (VM ID 1)' ctl vm create a --tenant blue --node rich --vcpu 1.5 --memory-gib 2
expect 0 added ctl group add pair --apart node
placed=$(ctl vm place b c --group pair "${small[@]}")
expect 0 'placed on rich' echo "$placed"
expect 0 'placed on plain' echo "$placed"
expect 0 'requested 64 vCPU, available 5.5 vCPU' ctl vm explain new --vcpu 64 --memory-gib 1 --each-node
expect 0 'requested 64 GiB, available 7 GiB' ctl vm explain new --vcpu 1 --memory-gib 64 --each-node
expect 1 'node "zz" not found' ctl node cordon zz
expect 1 'group "zz" not found' ctl group remove zz

# Quotas.
expect 0 updated ctl tenant set blue --vcpu 3 --resource ports=1
expect 1 'cannot create VM "q": vCPU quota of tenant "blue" exceeded: requested 2, used 1.5, limit 3' \
  ctl vm create q --tenant blue --vcpu 2 --memory-gib 1
expect 1 'ports quota of tenant "blue" exceeded: requested 2, used 0, limit 1' \
  ctl vm create q --tenant blue "${small[@]}" --resource ports=2
expect 0 updated ctl tenant set default --vms 2 --memory-gib 4
expect 1 'VM quota of tenant "default" exceeded: requested 1, used 2, limit 2' ctl vm create q "${small[@]}"
expect 1 'cannot grow VM "b": memory quota of tenant "default" exceeded: requested 2.5 GiB, used 2 GiB, limit 4 GiB' \
  ctl vm set b --memory-gib 3.5

# Adoption.
adopt() { ctl vm adopt g "${small[@]}" --node "$@"; }
expect 1 'cannot adopt VM "g": it needs 1 GPU and node "plain" has none' adopt plain --gpus 1
expect 1 'it needs 2 GPUs and node "rich" has 1' adopt rich --gpus 2
expect 1 'it needs 4 NUMA cells and node "rich" has 2' adopt rich --numa-cells 4
expect 1 'it needs the resource "ports" and node "plain" has none' adopt plain --resource ports=1

# Node updates cannot take away what a VM uses.
expect 0 placed adopt rich --numa-cells 1 --gpus 1 --resource ports=1
expect 1 'cannot change the NUMA cell count of node "rich"' ctl node set rich --numa-cells 4
expect 1 'cannot remove the resource "ports" of node "rich"' ctl node set rich --remove-resource ports
expect 1 'GPU 0 is in use and would be removed' ctl node set rich --remove-gpu T4
expect 0 updated ctl node set rich --vcpu 16
exit "$((failures > 0))"
