#!/bin/bash
# The command line against a real cluster: what it prints, and with which exit code.
set -u
bin=$TEST_SRCDIR/$TEST_WORKSPACE/rpc
daemon=$bin/daemon/blixardd
ctl=$bin/cli/blixardctl
# shellcheck source=tests/raft/storage/volatile_directory.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/raft/storage/volatile_directory.sh"
trap remove_scratch EXIT
cd "$scratch" || exit 1
failures=0
endpoints=127.0.0.1:1

# Of what is printed for programs: every number is a number of JSON, also one of 64 bits.
no_number_as_text() {
  if grep -qE '"(vm_)?[a-z_]*(id|index|token|term|bytes|vms|nodes)":"[0-9]' <<<"$1"; then
    echo "FAILED: want no number as text, got: $1"
    failures=$((failures + 1))
  fi
}

# expect CODE TEXT ARGUMENTS...: the exit code, and a text in what it says.
expect() {
  local code=$1 text=$2 said status
  shift 2
  said=$("$ctl" --endpoints "$endpoints" "$@" 2>&1)
  status=$?
  if [ "$status" -ne "$code" ] || ! grep -qF -- "$text" <<<"$said"; then
    echo "FAILED: blixardctl $*: want exit code $code and \"$text\", got $status and: $said"
    failures=$((failures + 1))
  fi
  no_number_as_text "$said"
}

expect 0 "Exit codes" --help
expect 0 "are JSON numbers" --help
expect 0 "Example" replay --help
expect 2 "subcommand"
expect 0 "blixardctl 0." --version
expect 0 "--i-accept-data-loss" --help-all
expect 2 "unknown command \"lst\" for blixardctl vm; valid commands: create, delete, get, list" vm lst
expect 2 "--vcpu: want a number, got 4G (Number of vCPUs" vm create web --vcpu 4G --memory-gib 4
expect 2 "--memory-gib: want a number of GiB or a size with a unit (e.g. 4G, 512MiB, 1.5T), got 4X" vm create web --vcpu 1 --memory-gib 4X
expect 2 "--disk-gib: want a whole number of GiB, got 512M" vm create web --vcpu 1 --memory-gib 4G --disk-gib 512M
expect 2 'want 1 to 63 characters of A-Z a-z 0-9 . _ -, got "caf\xe9"' vm get $'caf\xe9'
expect 2 "--vcpu" vm create web --memory-gib 1
expect 2 "--output" --output xml cluster status
expect 2 "want above 0" vm create web --vcpu 0 --memory-gib 1
expect 2 "--format" replay --trace x.csv
expect 2 "azure-packing" replay --trace x.csv --format no-such-format --uniform-nodes 1:1:1
expect 2 "x.csv" replay --trace x.csv --format openb --uniform-nodes 1:1:1
expect 2 "N:VCPU:MEMORY_GIB" replay --uniform-nodes 1:2
expect 3 "onnection refused" cluster status
expect 0 "blixardctl cluster members" cluster --help
expect 3 "nothing was read" --timeout 0.5 vm get web
expect 3 "nothing was done" --timeout 0.5 vm create web --vcpu 1 --memory-gib 1
endpoints=nowhere expect 2 "host:port" vm list
if "$ctl" vm list 2>/dev/null; then echo "FAILED: want an error without --endpoints"; failures=$((failures + 1)); fi

said=$(TMPDIR=$scratch/absent "$daemon" dev 2>&1)
status=$?
if [ "$status" -ne 2 ] || ! grep -qF "TMPDIR" <<<"$said"; then
  echo "FAILED: blixardd dev without a temporary folder: want exit code 2 and TMPDIR, got $status and: $said"
  failures=$((failures + 1))
fi

"$daemon" dev --replicas 3 --data-dir "$scratch/data" --output json >ready 2>log &
cluster=$!
trap 'kill $cluster; wait $cluster; remove_scratch' EXIT
for _ in $(seq 2400); do [ -s ready ] && break; sleep 0.05; done
endpoints=$(grep -o '"address":"[^"]*"' ready | cut -d'"' -f4 | paste -sd,)

expect 1 "cannot place VM \"web\": no nodes are registered" vm create web --vcpu 1 --memory-gib 1
expect 1 '{"no_fit":{"nodes":0,"lack_vcpu":0,' --output json vm create web --vcpu 1 --memory-gib 1
expect 0 "registered" node register n1 --vcpu 4 --memory-gib 8192M --disk-gib 100G
expect 1 "node \"n1\" already exists" node register n1 --vcpu 4 --memory-gib 8
expect 0 "VM web placed on n1 (VM ID 1)" vm create web --vcpu 1.5 --memory-gib 2
expect 1 "VM \"web\" already exists" vm create web --vcpu 1 --memory-gib 1
expect 2 "name" vm create "a b" --vcpu 1 --memory-gib 1
expect 1 "0 of 1 nodes fit: insufficient vCPU (1)" vm create large --vcpu 3 --memory-gib 1
expect 0 "n1" vm get web
expect 0 "n1" vm get web --stale
expect 0 "n1" vm get --endpoints "$endpoints" web
# A full disk takes nothing.
for command in "vm get web" "--output json vm list" "node list" "cluster status" "cluster members" --help --version; do
  # shellcheck disable=SC2086
  said=$("$ctl" --endpoints "$endpoints" $command 2>&1 >/dev/full)
  status=$?
  if [ "$status" -ne 1 ] || ! grep -qF "No space left on device" <<<"$said"; then
    echo "FAILED: blixardctl $command >/dev/full: want exit code 1 and why, got $status and: $said"
    failures=$((failures + 1))
  fi
done
expect 0 '{"placement":{"vm_id":2,"node_id":1,"node_name":"n1","cells":[],"gpus":[]}}' \
  --output json vm create api --vcpu 0.5 --memory-gib 1
expect 0 '{"vm":{"vm_id":2,"name":"api","resources":{"vcpu_milli":500,"memory_mib":1024,"disk_gib":0},"node_id":1,"node_name":"n1","tenant":"","labels":{},"cells":[],"gpus":[],"version":' \
  --output json vm get api
expect 0 '},"applied_index":' --output json vm get api
expect 0 '{"vms":[{"vm_id":1,"name":"web",' --output json vm list
expect 0 '{"nodes":[{"node_id":1,"name":"n1","capacity":{"vcpu_milli":4000,' --output json node list
expect 0 '"vms":2,"version":' --output json node list
expect 0 '}],"next_page_token":0,"applied_index":' --output json node list
expect 0 '{}' --output json vm delete api
expect 0 '"consistency":"CONSISTENCY_LINEARIZABLE"' --output json vm list
expect 0 '"consistency":"CONSISTENCY_STALE"' --output json vm list --stale
expect 0 '"consistency":"CONSISTENCY_STALE"' --output json node list --stale
expect 1 'VM "other" not found' vm get other
expect 0 '"vcpu_milli":1500' --output json vm list
expect 0 "1.5/4" node list
expect 1 "cannot remove node \"n1\" while it has VMs; drain it first" node remove n1
expect 0 "deleted" vm delete web
expect 1 "VM \"web\" not found" vm delete web
expect 0 "removed" node remove n1

# Nodes with traits, groups, tenants, and what is asked of them.
expect 2 '--label: want KEY=VALUE (e.g. zone=north), got "zone"' node register a --vcpu 1 --memory-gib 1 --label zone
expect 2 "labels[0].key: want" node register a --vcpu 1 --memory-gib 1 --label "zo ne=north"
for zone in north south west; do
  expect 0 "registered" node register "$zone" --vcpu 16 --memory-gib 64 --label "zone=$zone" --numa-cells 2
done
expect 0 "west updated" node set west --label zone=west --taint dedicated=db
expect 0 "tainted" node list --label zone=west
expect 2 "needs at least one rule" group add db
expect 0 "added" group add db --apart zone
expect 1 "group \"db\" already exists" group add db --apart zone
expect 1 "placed 0 of 3 VMs; 0 of 3 nodes fit: untolerated taint (1), group rule violation (2)" \
  vm place db-1 db-2 db-3 --all --group db --vcpu 4 --memory-gib 8
expect 0 "db-3                     placed on west" \
  vm place db-1 db-2 db-3 --all --group db --vcpu 4 --memory-gib 8 --tolerate dedicated=db --dry-run
expect 1 'VM "db-3" not found' vm get db-3
expect 0 "db-3                     placed on west" \
  vm place db-1 db-2 db-3 --all --group db --vcpu 4 --memory-gib 8 --tolerate dedicated=db
expect 0 "anti-affinity by zone" group list
expect 1 "cannot remove group \"db\" while it has VMs; to lift its rules from" group remove db
expect 1 "placement group not found (requested: web)" vm create web --vcpu 1 --memory-gib 1 --group web
expect 1 "node \"east\" not found" vm create web --vcpu 1 --memory-gib 1 --node east
expect 2 'want KEY=VALUE, KEY!=VALUE' vm create web --vcpu 1 --memory-gib 1 --require "zone north"
expect 1 "label selector mismatch (3)" vm create web --vcpu 1 --memory-gib 1 --require "zone in (east, up)"
expect 2 'unknown policy "best"; valid policies: balanced, least_available,' vm create web --vcpu 1 --memory-gib 1 --policy best
expect 0 "VM blue/db-1 placed" vm create db-1 --tenant blue --vcpu 2 --memory-gib 4 --label role=db --require zone=south
expect 0 "blue/db-1" vm list --label role=db --node south
expect 0 '"tenant":"blue"' --output json vm get db-1 --tenant blue
expect 0 "VM old placed" vm adopt old --vcpu 20 --memory-gib 4 --node north
expect 0 "24.0/16.0" node list
expect 0 "node north cordoned" node cordon north
expect 0 "cordoned (1)" vm explain new --vcpu 1 --memory-gib 1
expect 0 "requested 64 vCPU" vm explain new --vcpu 64 --memory-gib 1 --each-node
expect 0 "is on node south" vm explain db-1 --tenant blue
expect 0 "node north uncordoned" node uncordon north
expect 0 "updated" vm set db-1 --tenant blue --memory-gib 8
expect 0 "2 vCPU, 8 GiB memory" vm get db-1 --tenant blue
expect 1 "on its node: 0 of 1 nodes fit: insufficient vCPU (1)" vm set db-1 --tenant blue --vcpu 100
expect 0 "quota of tenant blue updated" tenant set blue --vms 1 --memory-gib 1.5T
expect 1 "VM quota of tenant \"blue\" exceeded" vm create more --tenant blue --vcpu 1 --memory-gib 1
expect 0 "1/1" tenant list
expect 0 "quota of tenant blue updated" tenant set blue --remove-vms --remove-memory-gib
expect 0 "need 25 empty nodes like south" vm count --vcpu 8 --memory-gib 1 --at-most 50 --on-nodes-like south
expect 0 "VM blue/db-1 on node south" watch --after 0 --tenant blue --count 1
expect 0 '"kind":"NODE_GONE"' --output json watch --after 0 --node n1 --count 6
for vm in db-1 db-2 db-3 old "db-1 --tenant blue"; do
  # shellcheck disable=SC2086
  expect 0 "deleted" vm delete $vm
done
for zone in north south west; do expect 0 "removed" node remove "$zone"; done
printf 'name,vcpu,memory,disk\nimported 1,8,16,100\nimported 2,8,16G,100\n' >nodes.csv
printf 'name,vcpu,memory,node\nold 1,2,4,imported 1\nold 2,2,4,imported 2\n' >vms.csv
expect 0 "register imported-1: 8 vCPU, 16 GiB memory, 100 GiB disk" node import nodes.csv --dry-run
expect 1 "node \"imported-1\" not found" vm import vms.csv
expect 0 "2 created, 0 updated, 0 unchanged" node import nodes.csv
expect 0 "0 created, 0 updated, 2 unchanged" node import nodes.csv
expect 0 "2 created, 0 updated, 0 unchanged" vm import vms.csv
expect 0 '"unchanged":2' --output json vm import vms.csv
expect 0 "imported-2" vm get old-2
expect 2 "nodes.csv:2: name: want a vCPU count (e.g. 8 or 500m)" node import nodes.csv --column vcpu=name
expect 2 "FIELD=COLUMN" node import nodes.csv --column vcpu
expect 1 "no-such.csv" node import no-such.csv
for i in 1 2; do
  expect 0 "deleted" vm delete "old-$i"
  expect 0 "removed" node remove "imported-$i"
done
expect 0 "healthy: replica" cluster health
expect 0 '"healthy":true' --output json cluster health
for endpoint in ${endpoints//,/ }; do endpoints=$endpoint expect 0 "healthy: replica" cluster health; done
expect 1 "unreachable" --endpoints "$endpoints,127.0.0.1:1" cluster health
endpoints=127.0.0.1:1 expect 3 "unreachable" cluster health
expect 0 "leader" cluster status
expect 0 "followers of replica" cluster status
expect 0 "p99.9" cluster status
expect 0 "since each replica started" cluster status
for key in '"role":"leader"' '"stage":"answer"' '"paused_because":"none"' '"low":false' '"voters":[1,2,3]' \
  '"snapshot_index":0' '"snapshots_taken":0' '"messages_dropped_link_full":0'; do
  expect 0 "$key" --output=json cluster status
done

expect 0 "leader" cluster members
expect 0 '"state":"replicate"' --output json cluster members
expect 0 "Example" cluster promote --help
expect 0 "blixardd serve --join" cluster add --help
expect 2 "ADDRESS" cluster add 4
expect 2 "host:port" cluster add 4 nowhere
expect 2 "ID" cluster promote
expect 2 "ID" cluster remove 0
for id in -1 -18446744073709551615 9007199254740992 x; do
  expect 2 "want an ID from 1 to 9007199254740991, got $id" cluster transfer "$id"
  expect 2 "want an ID from 1 to 9007199254740991, got $id" cluster add "$id" 127.0.0.1:1
done
expect 1 "is not a member" cluster promote 9
expect 1 "is not a member" cluster remove 9
expect 1 "is not a member" cluster transfer 9
expect 1 "is already a voter" cluster promote 2
expect 1 "already" cluster add 9 "${endpoints%%,*}"
first=${endpoints%%,*}
expect 1 "already" cluster add 9 "localhost:${first##*:}"
expect 0 "blixardctl cluster promote 9" cluster add 9 127.0.0.1:1 # nobody is there
expect 1 "entries behind" cluster promote 9
expect 1 "it is a learner" cluster transfer 9
expect 0 '"role":"learner"' --output json cluster members
expect 0 "replica 9 removed" cluster remove 9
expect 0 "is the leader" cluster transfer
endpoints=127.0.0.1:1 expect 3 "timed out after" --timeout 0.5 cluster members

expect 0 '"vms_lost":0' --output json replay --sample-vms 500 --report report
for key in requested placed rejected deleted failed placements_per_s latency_us p50 p99 p999 fsyncs \
  digests_equal vms_lost vms_duplicated nodes_used nodes_empty; do
  "$ctl" --endpoints "$endpoints" --output json replay --sample-vms 1 --seed 9 2>/dev/null >one.json
  grep -q "\"$key\":" one.json || { echo "FAILED: no key $key in: $(cat one.json)"; failures=$((failures + 1)); break; }
done
grep -q "<svg" report/index.html || { echo "FAILED: no picture in the report"; failures=$((failures + 1)); }
# Some of its VMs are there already: their creates fail, and are counted; nothing acknowledged is lost.
expect 0 "failed                   " replay --sample-vms 500
printf 'vmId;cores;ram;starttime;endtime\r\n1;50;1,5;0;inf\r\n;;;;\r\n' >one.csv
expect 0 "placed                   1" replay --trace one.csv --format azure-packing --uniform-nodes 1:48:768
expect 1 "none of 1 VMs is known to be created" replay --trace one.csv --format azure-packing --uniform-nodes 1:48:768
# What does not fit is an answer, and no failure.
printf 'vmId;cores;ram;starttime;endtime\r\n2;50;1000000,5;0;inf\r\n' >large.csv
expect 0 "larger than any node: 1" replay --trace large.csv --format azure-packing --uniform-nodes 1:48:768
expect 1 "node \"node-00001\" is already registered with 48 vCPU, 768 GiB memory, 0 GiB disk, not 64 vCPU" \
  replay --sample-vms 5 --uniform-nodes 1:64:768

# The logs of the running replicas; no endpoints needed, and nothing is changed.
wal_expect() {
  local code=$1 text=$2 said status
  shift 2
  said=$(env -u BLIXARD_ENDPOINTS "$ctl" wal "$@" 2>&1)
  status=$?
  if [ "$status" -ne "$code" ] || ! grep -qF -- "$text" <<<"$said"; then
    echo "FAILED: blixardctl wal $*: want exit code $code and \"$text\", got $status and: $said"
    failures=$((failures + 1))
  fi
  no_number_as_text "$said"
}
wal=$(find "$scratch/data" -type d -name wal | sort | head -1)
wal_expect 0 "Exit codes" --help
wal_expect 0 "0000000000000001.wal" inspect "$wal"
wal_expect 0 "OK: entries 1 to" verify "$wal"
wal_expect 0 '"sound":true' inspect "$wal" --output=json
wal_expect 0 "hard-state" dump "$wal"
wal_expect 0 '"entry_type":"command"' --output json dump "$wal" --payload-bytes 16
# The last object tells that nothing was left out, and why something was.
said=$("$ctl" wal dump "$wal" --output json | tail -n 1)
grep -qE '^\{"end":\{"frames":[0-9]+,"sound":true,"torn":"[^"]*","damage":""\}\}$' <<<"$said" ||
  { echo "FAILED: want a last object of a sound log, got: $said"; failures=$((failures + 1)); }
"$ctl" wal dump "$wal" | grep -q '"end"' && { echo "FAILED: want no JSON among lines"; failures=$((failures + 1)); }
wal_expect 2 "subcommand"
wal_expect 2 "no segment files" inspect "$scratch"
wal_expect 2 "no-such" verify "$scratch/no-such"
wal_expect 2 "DIR" dump
wal_expect 2 "--i-accept-data-loss" recover-membership "$wal" --voters 1
wal_expect 3 "$wal" recover-membership "$wal" --voters 1 --initial-voters 1,2,3 --i-accept-data-loss
wal_expect 3 "stop it and retry" recover-membership "$wal" --voters 1 --initial-voters 1,2,3 --i-accept-data-loss
wal_expect 2 "--voters: want an ID from 1" recover-membership "$wal" --voters=1,-1 --initial-voters 1 \
  --i-accept-data-loss
wal_expect 2 "--initial-voters: want an ID from 1" recover-membership "$wal" --voters 1 \
  --initial-voters=-1 --i-accept-data-loss
if "$ctl" wal recover-membership "$wal" --voters 1 --initial-voters 1 --i-accept-data-loss 2>&1 |
  grep -F -e "--endpoints"; then
  echo "FAILED: want no advice about --endpoints from a command that asks none"
  failures=$((failures + 1))
fi
kill $cluster
wait $cluster 2>/dev/null
trap remove_scratch EXIT
# JSON is UTF-8, whatever a directory is called.
cp -r "$wal" $'caf\xe9'
wal_expect 0 '"directory":"caf\\xe9"' inspect $'caf\xe9' --output json
rm $'caf\xe9/INITIAL_VOTERS'  # as in a log of 0.3.0
wal_expect 2 "--initial-voters" recover-membership $'caf\xe9' --voters 1 --i-accept-data-loss
wal_expect 2 "must include replica 1" recover-membership "$wal" --voters 2 --initial-voters 1,2,3 \
  --i-accept-data-loss
wal_expect 2 "replica 7 is not a member" recover-membership "$wal" --voters 1,7 --initial-voters 1,2,3 \
  --i-accept-data-loss
wal_expect 2 "$scratch/snapshotz" recover-membership "$wal" --voters 1 --snapshots "$scratch/snapshotz" \
  --initial-voters 1,2,3 --i-accept-data-loss
[ ! -e "$scratch/snapshotz" ] || { echo "FAILED: a mistyped directory was made"; failures=$((failures + 1)); }
wal_expect 0 "membership after:  voters=(1)" recover-membership "$wal" --voters 1 --i-accept-data-loss
wal_expect 0 "configuration" dump "$wal"
printf 'X' | dd of="$wal/0000000000000001.wal" bs=1 seek=200 conv=notrunc 2>/dev/null
wal_expect 1 "0000000000000001.wal: offset 144" verify "$wal"
wal_expect 1 "DAMAGED" inspect "$wal"
wal_expect 1 '"sound":false' verify "$wal" --output json
wal_expect 1 "0000000000000001.wal: offset 144" dump "$wal"
said=$("$ctl" wal dump "$wal" --output json 2>/dev/null | tail -n 1)
grep -qE '^\{"end":\{"frames":0,"sound":false,"torn":"","damage":"[^"]*0000000000000001.wal: offset 144[^"]*"\}\}$' <<<"$said" ||
  { echo "FAILED: want the damage in the last object, got: $said"; failures=$((failures + 1)); }
wal_expect 1 "0000000000000001.wal: offset 144" recover-membership "$wal" --voters 1 --initial-voters 1,2,3 \
  --i-accept-data-loss

# Settings of the daemon take effect: a snapshot after every other entry, reads by a lease; and a lone replica
# that is told to end does so at once.
endpoints=${endpoints%%,*}
printf 'snapshot-entries = 2\nlease-clock-error-ticks = 3\n' >settings
"$daemon" serve --id 1 --peer "1=$endpoints" --data-dir "$TEST_TMPDIR/alone" --config settings 2>log &
replica=$!
trap 'kill $replica' EXIT
for node in a b c d e f; do expect 0 "registered" node register "$node" --vcpu 1 --memory-gib 1; done
expect 0 "registered" node register last --vcpu 1 --memory-gib 1
expect 0 "last" node list
for _ in $(seq 1200); do
  "$ctl" --endpoints "$endpoints" --output json cluster status | grep -q '"snapshot_index":0,' || break
  sleep 0.1
done
"$ctl" --endpoints "$endpoints" --output json cluster status | grep -qE '"snapshot_index":[1-9]' ||
  { echo "FAILED: no snapshot after more than two entries"; failures=$((failures + 1)); }
kill -TERM $replica
wait $replica
status=$?
trap - EXIT
[ "$status" -eq 0 ] || { echo "FAILED: want exit code 0 after SIGTERM, got $status: $(cat log)"; failures=$((failures + 1)); }
exit $((failures > 0))
