#!/bin/bash
# examples/service_embed: three daemons run VMs as child processes. One drains on SIGTERM, and the leader is killed.
set -u
root=$TEST_SRCDIR/$TEST_WORKSPACE
# shellcheck source=tests/raft/storage/volatile_directory.sh
. "$root/tests/raft/storage/volatile_directory.sh"
cd "$scratch" || exit 1
declare -A daemons=()
trap 'kill -9 "${daemons[@]}" 2>/dev/null; wait; remove_scratch' EXIT

# All of 127/8 is loopback, so a random host leaves its ports free.
host=127.$((RANDOM % 250 + 1)).$((RANDOM % 250 + 1)).1
addresses=("$host":{7001,7002,7003})
export BLIXARD_ENDPOINTS=$host:7001,$host:7002,$host:7003

fail() {
  echo "FAILED: $*"
  tail -n 20 log*
  exit 1
}
ctl() { "$root/rpc/cli/blixardctl" "$@"; }
must() { ctl "$@" || fail "blixardctl $*"; }
start() {
  "$root/examples/service_embed/service_embed" . "$1" "${addresses[@]}" >"role$1" 2>>"log$1" &
  daemons[$1]=$!
}
# await PATTERN COMMAND...: until its output matches.
await() {
  local end=$((SECONDS + 90))
  until "${@:2}" 2>&1 | grep -qE -- "$1"; do
    [ "$SECONDS" -lt "$end" ] || fail "${*:2}: want $1, got $("${@:2}" 2>&1)"
    sleep 0.2
  done
}
# Prints DAEMON:VM of every guest, on one line.
guests() {
  for id in "${!daemons[@]}"; do
    grep -ls "^PPid:.${daemons[$id]}\$" /proc/[0-9]*/status | while read -r status; do
      tr '\0' '\n' <"${status%status}cmdline" | sed -n "s/^guest /$id:/p"
    done
  done | sort | paste -sd' '
}
leader() { for id in "${!daemons[@]}"; do [ "$(tail -n 1 "role$id")" != leading ] || echo "$id"; done; }
incarnation() { ctl --output json node get "host-$1" | grep -o '"incarnation":[0-9]*'; }
has_rejoined() { [ "$(incarnation "$1")" = "$2" ] || echo rejoined; }
create() { ctl vm create "$@" --vcpu 1 --memory-gib 1 --template process; }

for id in 1 2 3; do start "$id"; done
for id in 1 2 3; do await ':[1-9]' incarnation "$id"; done
must cluster settings --lease-seconds 4 --mass-failure-percent 100

# The filter and the score.
must node set host-2 --label power=solar
create web || fail "web has no node"
await 'rejected by filter "licence"' create db --tenant acme
for id in 2 3; do must node set "host-$id" --label licence=acme; done
create db --tenant acme || fail "db has no node"
await '^2:db 2:web$' guests

# SIGTERM moves both guests before the daemon exits.
must node cordon host-1
kill "${daemons[2]}"
wait "${daemons[2]}" || fail "the drain has failed"
unset 'daemons[2]'
await '^3:db 3:web$' guests
before=$(incarnation 2)
start 2
must node uncordon host-2
await '^rejoined$' has_rejoined 2 "$before"

# The guests of a killed leader end with it, and restart once its successor has fenced the node.
await . ctl cluster transfer 3
await '^3$' leader
kill -9 "${daemons[3]}"
unset 'daemons[3]'
await '^[12]$' leader
await '^2:db 2:web$' guests

must vm delete web
await '^2:db$' guests
