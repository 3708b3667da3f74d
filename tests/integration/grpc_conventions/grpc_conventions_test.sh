#!/bin/bash
# What tools for any gRPC server find here: its health, and which services it has.
set -u
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
client=$root/tests/integration/grpc_conventions/client
name_endpoints
IFS=, read -ra replicas <<<"$BLIXARD_ENDPOINTS"

# say WHAT WANTED GOT
say() {
  [ "$2" = "$3" ] && return
  echo "FAILED: $1: want $2, got $3"
  failures=$((failures + 1))
}

# How many replicas serve that name.
count() {
  for replica in "${replicas[@]}"; do "$client" "$replica" health "$1"; done | grep -cx SERVING
}

end=$((SECONDS + 120))
while [ "$SECONDS" -lt "$end" ]; do # it is looked at once a second
  [ "$(count reads)" -eq 3 ] && [ "$(count writes)" -eq 1 ] && break
  sleep 0.1
done
say "replicas that run" 3 "$(count '')"
say "health by service name" 3 "$(count blixard.v1.Placement)"
say "replicas that read" 3 "$(count reads)"
say "replicas that write" 1 "$(count writes)"
say "a name that nobody knows" "5 service name unknown" "$("$client" "${replicas[0]}" health no-such 2>&1)"

services=$("$client" "${replicas[0]}" services)
for service in blixard.v1.Placement blixard.v1.Cluster blixard.v1.Membership blixard.v1.Backup grpc.health.v1.Health; do
  say "the list of services" "$service" "$(grep -x "$service" <<<"$services")"
done
say "the methods of a service" Placement.CreateVm \
  "$("$client" "${replicas[0]}" describe blixard.v1.Placement | grep -x Placement.CreateVm)"
say "the methods of gRPC's own" "Health.Check Health.Watch" \
  "$("$client" "${replicas[0]}" describe grpc.health.v1.Health | paste -sd' ')"

# Who watches is told that it goes.
"$client" "${replicas[0]}" watch reads >"$scratch/watched" 2>&1 &
watching=$!
until [ -s "$scratch/watched" ]; do sleep 0.1; done
kill "$cluster"
wait "$watching"
say "what a watcher is told" "SERVING NOT_SERVING" "$(grep SERVING "$scratch/watched" | paste -sd' ')"
exit "$((failures > 0))"
