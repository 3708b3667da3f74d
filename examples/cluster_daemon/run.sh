#!/usr/bin/env bash
# Usage: run.sh COMMAND...   e.g. run.sh build/cluster_daemon, or run.sh bazel-bin/cluster_daemon
# Starts three replicas on loopback, places VMs through a follower, kills the leader, replaces a member, checks that all
# replicas have what was acknowledged, and counts allocations. Exits with 1 if a check fails, and 2 without a command.
set -euo pipefail
if [ $# -eq 0 ] || [ "$1" = --help ]; then
  sed -n '2,4s/^# //p' "$0"
  exit $(($# == 0 ? 2 : 0))
fi
daemon=("$@")
work=$(mktemp -d)
host=127.$((($$ >> 16) + 1)).$((($$ >> 8) % 256)).$(($$ % 256)) # of this run alone
pids=() to=() from=() via=1 addresses=("$host":2700{1,2,3})
trap 'kill -9 "${pids[@]}" 2>/dev/null || true; rm -rf "$work"' EXIT
trap '' PIPE

fail() {
  echo "FAILED: $*" >&2
  tail -n 5 "$work"/*.log >&2
  exit 1
}

# start ID [--join]
start() {
  local input output
  rm -f "$work/$1".{in,out}
  mkfifo "$work/$1".{in,out}
  "${daemon[@]}" "$1" "$work/$1" "${addresses[@]}" "${@:2}" <"$work/$1.in" >"$work/$1.out" 2>>"$work/$1.log" &
  pids[$1]=$!
  disown
  exec {input}>"$work/$1.in" {output}<"$work/$1.out"
  to[$1]=$input from[$1]=$output
}

# ask ID REQUEST: sets $response to the first line of the response.
ask() {
  echo "$2" >&"${to[$1]}" && read -r -t 60 -u "${from[$1]}" response || fail "replica $1 does not respond to: $2"
}

# propose REQUEST: retries at each replica in turn, starting with $via, until one has an outcome.
propose() {
  local deadline=$((SECONDS + 60))
  while ((SECONDS < deadline)); do
    if [ -n "${pids[via]:-}" ]; then
      ask "$via" "$1"
      [[ $response != error:* ]] || fail "$1: $response"
      [[ $response == retry:* ]] || return 0
      sleep 0.05
    fi
    via=$((via % 4 + 1))
  done
  fail "no replica took: $1"
}

# find_leader: sets $leader, and $via to a follower that knows it.
find_leader() {
  local deadline=$((SECONDS + 60))
  while ((SECONDS < deadline)); do
    for via in "${!pids[@]}"; do
      ask "$via" leader
      leader=$response
      [[ $leader == "$via" || -z ${pids[leader]:-} ]] || return 0
    done
    sleep 0.05
  done
  fail "no leader was elected"
}

# place FIRST LAST: places these VMs, and notes the responses.
place() {
  for ((vm = $1; vm <= $2; vm++)); do
    propose "place web-$vm tenant-$((vm % 3)) $((1 << vm % 4)) $((2 << vm % 5))"
    echo "$response" >>"$work/acknowledged"
  done
  echo "placed VMs $1 to $2 through replica $via; the last is: $response"
}

# compare ID: the replica has exactly the VMs that were acknowledged.
compare() {
  local deadline=$((SECONDS + 60))
  while ask "$1" list && [[ $response == retry:* ]] && ((SECONDS < deadline)); do sleep 0.05; done
  while [[ $response == vm* ]]; do
    echo "$response"
    read -r -t 60 -u "${from[$1]}" response
  done >"$work/listed"
  diff "$work/acknowledged" "$work/listed" >&2 || fail "replica $1 differs from what was acknowledged"
  echo "replica $1 agrees on all $(wc -l <"$work/listed") VMs"
}

# churn COUNT: places and removes that many VMs, and sets $allocations to those of all three processes meanwhile.
churn() {
  local id vm
  allocations=0
  for id in "${!pids[@]}"; do ask "$id" allocations && allocations=$((allocations - ${response##* })); done
  for ((vm = 0; vm < $1; vm++)); do
    propose "place a-short-lived-vm-$((1000 + vm)) tenant-$((vm % 3)) $((1 << vm % 4)) 4"
    response=${response#vm }
    propose "remove ${response%% *}"
  done
  for id in "${!pids[@]}"; do ask "$id" allocations && allocations=$((allocations + ${response##* })); done
}

for id in 1 2 3; do start $id; done
for node in {1..30}; do propose "node node-$node 48 192"; done
find_leader
place 1 100

find_leader
killed=$leader
kill -9 "${pids[killed]}"
unset "pids[killed]"
echo "killed the leader, replica $killed"
place 101 200
start "$killed"
echo "restarted replica $killed"

addresses+=("$host:27004")
start 4 --join
find_leader
via=$leader # membership changes are not forwarded
propose "replace 1 4 ${addresses[3]}"
kill -9 "${pids[1]}"
unset "pids[1]"
echo "replaced replica 1 by replica 4"
for id in "${!pids[@]}"; do compare "$id"; done

# The log grows until its first snapshot. After that, only snapshots, new log files, elections and new peaks of the
# pools and queues allocate, so a round is repeated if one of those falls into it.
find_leader
churn 1000
echo "warm-up: $allocations allocations in 1000 placements and removals, on all threads of all replicas"
if [[ $response == 'not counted'* ]]; then
  echo "allocations are not counted, because the allocation hook is not linked"
  exit 0
fi
for ((round = 1; round <= 40; round++)); do
  churn 200
  echo "round $round: $allocations allocations in 200 placements and removals"
  ((allocations > 0)) || break
done
((allocations == 0)) || fail "placements still allocate"
echo "allocations per placement in steady state: $((allocations / 200))"
