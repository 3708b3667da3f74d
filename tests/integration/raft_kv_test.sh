#!/bin/bash
# examples/raft_kv: the replicated map in one process, and as three processes whose leader is killed
# under load and comes back when the others' log no longer reaches it. Its clients' histories must be
# linearizable. Argument: grpc or tcp, between replicas.
set -u
network=$1
root=$TEST_SRCDIR/$TEST_WORKSPACE
raft_kv=$root/examples/raft_kv/raft_kv
raft_kv_client=$root/examples/raft_kv/client/raft_kv_client
check_history=$root/tests/simulation/check_history
# shellcheck source=tests/raft/storage/volatile_directory.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/raft/storage/volatile_directory.sh"
cd "$scratch" || exit 1
failures=0
declare -A running=()
trap 'kill -9 "${running[@]}" 2>/dev/null; remove_scratch' EXIT

fail() {
  echo "FAILED: $*"
  failures=$((failures + 1))
}

# expect CODE TEXT COMMAND...: the exit code, and a text in what it says.
expect() {
  local code=$1 text=$2 said status
  shift 2
  said=$("$@" 2>&1)
  status=$?
  if [ "$status" -ne "$code" ] || ! grep -qF -- "$text" <<<"$said"; then
    fail "$*: want exit code $code and \"$text\", got $status and: $said"
  fi
}

# await SECONDS COMMAND...: until it succeeds.
await() {
  local tries=$(($1 * 20))
  shift
  for _ in $(seq "$tries"); do
    "$@" && return 0
    sleep 0.05
  done
  fail "waited in vain for: $*"
  return 1
}

serve() {
  "$raft_kv" --network "$network" --id "$1" --peers $peers --directory data \
    --clients "127.0.0.1:$((port + 3 + $1))" 2>>"log$1" &
  running[$1]=$!
}

serve_all() { for id in 1 2 3; do serve "$id"; done; }

# All three in one process.
serve_locally() {
  "$raft_kv" --directory local --clients ${replicas//,/ } 2>>log1 &
  running[1]=$!
}

# The highest term that some replica says it leads; who_leads: which one.
term() { cat log1 log2 log3 | grep -o 'leads term [0-9]*' | cut -d' ' -f3 | sort -n | tail -1; }
who_leads() { grep -l "leads term $(term)\$" log1 log2 log3 | tr -dc 0-9; }
has_leader_after() { [ "0$(term)" -gt "$1" ]; }
starts() { cat log1 log2 log3 | grep -c 'serves clients'; }
has_starts() { [ "$(starts)" -eq "$1" ]; }
has_operations() { [ -f history.jsonl ] && [ "$(wc -l <history.jsonl)" -gt 100 ]; }
has_operations_or_ended() { has_operations || ! kill -0 "$clients" 2>/dev/null; }
served_after_kill() { [ "$(tail -n +"$((before + 1))" history.jsonl | grep -c '"status":"ok"')" -gt 100 ]; }
somebody_died() { ! kill -0 "${running[@]}" 2>/dev/null; }

# start_group COMMAND: three replicas on ports that happen to be free.
start_group() {
  for _ in 1 2 3 4 5; do
    port=$((20000 + RANDOM % 10000))
    peers="127.0.0.1:$((port + 1)) 127.0.0.1:$((port + 2)) 127.0.0.1:$((port + 3))"
    replicas=127.0.0.1:$((port + 4)),127.0.0.1:$((port + 5)),127.0.0.1:$((port + 6))
    rm -rf log? data-? local-?
    touch log1 log2 log3
    "$1"
    for _ in $(seq 2400); do
      if has_starts 3 && has_leader_after 0; then return; fi
      somebody_died && break
      sleep 0.05
    done
    echo "ports from $port on: $(tail -n 1 log?)"
    kill -9 "${running[@]}" 2>/dev/null
    wait
  done
  fail "no three replicas came up"
  exit 1
}

# Runs the client, and again if its time was over before its first operation.
short_load() {
  local said status
  for _ in $(seq 20); do
    said=$("$raft_kv_client" "$@" 2>&1)
    status=$?
    grep -qx "0 ok, 0 failed, 0 unknown" <<<"$said" || break
  done
  echo "$said"
  return "$status"
}

# Asks all of them to end, and waits.
stop_group() {
  for id in "${!running[@]}"; do
    kill -TERM "${running[$id]}"
    wait "${running[$id]}" || fail "replica $id after SIGTERM: $(tail -n 3 "log$id")"
  done
  running=()
}

expect 0 "--peers" "$raft_kv" --help
expect 2 "--directory" "$raft_kv"
expect 2 "--network" "$raft_kv" --network none --clients 127.0.0.1:1 --directory d
expect 2 "missing the address of this replica (2)" \
  "$raft_kv" --network "$network" --id 2 --peers 127.0.0.1:1 --clients 127.0.0.1:1 --directory d
expect 1 "cannot listen on 127.0.0.1:1" "$raft_kv" --clients 127.0.0.1:1 127.0.0.1:1 --directory d
expect 0 "Exit codes" "$raft_kv_client" --help
expect 2 "--history" "$raft_kv_client" --replicas 127.0.0.1:1 --history /no/such/file
expect 3 "0 ok" "$raft_kv_client" --replicas 127.0.0.1:1 --seconds 0.1 --patience 0.1
expect 3 "the first not ok: cannot be reached" \
  short_load --replicas 127.0.0.1:1 --seconds 0.1 --patience 0.1
expect 1 "not written" short_load --replicas 127.0.0.1:1 --seconds 0.1 --patience 0.1 --history /dev/full

start_group serve_locally
expect 0 " ok" short_load --replicas "$replicas" --seconds 2 --history local.jsonl
expect 0 "linearizable" "$check_history" local.jsonl
stop_group

start_group serve_all
# A client that knows only a follower can write.
follower=127.0.0.1:$((port + 3 + $(who_leads) % 3 + 1))
expect 0 " ok" short_load --replicas "$follower" --seconds 1 --history follower.jsonl
expect 0 "linearizable" "$check_history" follower.jsonl
grep -q '"op":"write".*"status":"ok"' follower.jsonl || fail "want a write at a follower that was ok"

# The load must outlast the failover. On a busy machine, that takes another round with a longer load.
for seconds in 8 24 72; do
  rm -f history.jsonl
  "$raft_kv_client" --replicas "$replicas" --seconds "$seconds" --history history.jsonl >clients 2>&1 &
  clients=$!
  midpoint=$((SECONDS + seconds / 2))
  await 120 has_operations_or_ended
  sleep 1
  first_term=$(term)
  killed=$(who_leads)
  started=$(starts)
  before=$(wc -l <history.jsonl)
  kill -9 "${running[$killed]}"
  wait "${running[$killed]}" 2>/dev/null
  await 120 has_leader_after "$first_term"
  elected=$SECONDS
  sleep 1
  serve "$killed"
  await 120 has_starts $((started + 1))
  wait "$clients" || fail "clients: $(cat clients)"
  cat clients
  expect 0 "linearizable" "$check_history" history.jsonl
  if served_after_kill || [ "$elected" -lt "$midpoint" ]; then break; fi
  echo "the election came too late for a load of $seconds s"
done
[ "$before" -gt 0 ] || fail "want operations before the leader was killed"
served_after_kill || fail "want operations after the leader was killed"
for op in read write cas; do
  grep -q "\"op\":\"$op\".*\"status\":\"ok\"" history.jsonl || fail "want a $op that was ok"
done

# A history with one wrong answer is none.
sed '0,/"op":"read".*"result":"/s/\("op":"read".*"result":"\)/\1never-written-/' history.jsonl >wrong.jsonl
expect 1 "not linearizable" "$check_history" wrong.jsonl

# Without a majority nobody waits for ever: every operation ends, and says why.
leader=$(who_leads)
for id in 1 2 3; do [ "$id" = "$leader" ] || kill -STOP "${running[$id]}"; done
why="not ok: .*(leader|lead|answered within)"
for _ in 1 2 3; do # on a busy machine, the client can give up before the replica responds
  said=$(timeout 60 "$raft_kv_client" --replicas "127.0.0.1:$((port + 3 + leader))" --seconds 1 --patience 1)
  status=$?
  if [ "$status" -ne 3 ] || grep -qE "$why" <<<"$said"; then break; fi
done
for id in 1 2 3; do kill -CONT "${running[$id]}"; done
[ "$status" -eq 3 ] && grep -qE "$why" <<<"$said" ||
  fail "without a majority: want exit code 3 and why, got $status and: $said"

stop_group

# The whole example, with what connects replicas in a process and over the network; the client, which
# is a program of its own, is not counted.
lines=$(cat "$root"/examples/raft_kv/*.{h,cc} 2>/dev/null | wc -l)
{ [ "$lines" -gt 0 ] && [ "$lines" -lt 200 ]; } || fail "raft_kv: want fewer than 200 lines, got $lines"
exit $((failures > 0))
