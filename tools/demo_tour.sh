# shellcheck shell=bash
# Gives each view of the dashboard something to show. Sourced by tools/demo --keep, which defines ctl and
# first_used_node.

# Puts the nodes into racks of 16, and the racks into three zones.
add_topology() {
  ctl node list --output json |
    grep -oP '"name":"\K[^"]+","capacity":{"vcpu_milli":\d+,"memory_mib":\d+' |
    awk -F '[":,]+' '
      BEGIN { print "name,vcpu,memory,zone,rack"; split("north south west", zones, " ") }
      { rack = int((NR - 1) / 16) }
      { printf "%s,%.3f,%dMiB,%s,r%03d\n", $1, $5 / 1000, $7, zones[rack % 3 + 1], rack + 1 }' |
    ctl node import - 2>/dev/null
}

# The taint keeps the replayed VMs off the GPU nodes. The drain waits for confirmations, so it stays in progress.
add_tenants_and_operations() {
  local node on_gpus=(--require pool=gpu --tolerate pool=gpu)
  for node in gpu-{1..4}; do
    ctl node register "$node" --vcpu 64 --memory-gib 512 --numa-cells 2 --gpu A100:4 --taint pool=gpu \
      --label pool=gpu --label zone=north --label rack=gpu
  done
  ctl tenant set research --vcpu 256 --memory-gib 2048 --gpus 16
  ctl tenant set shop --vms 20 --vcpu 64
  ctl vm place train-{1..7} --tenant research --vcpu 12 --memory-gib 96 --gpus 1 --numa-cells 1 "${on_gpus[@]}"
  ctl vm place render-{1..6} --tenant shop --vcpu 4 --memory-gib 16 --gpus 0.5 "${on_gpus[@]}"
  ctl vm create train-large --tenant research --vcpu 32 --memory-gib 256 --gpus 8 --queue "${on_gpus[@]}"
  ctl node drain "$(first_used_node)" --no-wait
}
