#!/bin/bash
# `blixardctl backup` against the cluster that `blixardd dev` starts.
set -u
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
ctl=$root/rpc/cli/blixardctl
cd "$scratch" || exit 1

expect 2 "--endpoints" "$ctl" backup save one.backup
name_endpoints
expect 0 "registered" "$ctl" node register n1 --vcpu 4 --memory-gib 4
expect 0 "placed" "$ctl" vm create web --vcpu 1 --memory-gib 1
expect 0 "1 nodes, 1 VMs" "$ctl" backup save one.backup
expect 0 '"vms":1' "$ctl" backup save one.backup --output json
expect 2 "--folder" "$ctl" backup save
expect 2 "--folder" "$ctl" backup save one.backup --folder many
expect 1 "no/such" "$ctl" backup save no/such/folder
unset BLIXARD_ENDPOINTS # the rest asks nobody
expect 0 "one.backup is valid" "$ctl" backup verify one.backup
head -c -1 one.backup >cut.backup
expect 1 "cut.backup" "$ctl" backup verify cut.backup
expect 1 "cut.backup" "$ctl" backup restore cut.backup --to data --peer 1=127.0.0.1:7001
expect 2 "ID=HOST:PORT" "$ctl" backup restore one.backup --to data --peer 127.0.0.1:7001
expect 2 "duplicate replica ID 1" "$ctl" backup restore one.backup --to data --peer 1=a:1 --peer 1=b:1
expect 0 "restored to data" "$ctl" backup restore one.backup --to data --peer 1=127.0.0.1:7001
expect 1 "holds a replica" "$ctl" backup restore one.backup --to data --peer 1=127.0.0.1:7001

# The latest two stay, and what somebody else put there.
name_endpoints
mkdir many
touch many/notes many/blixard-20200101T000000Z.backup many/blixard-20210101T000000Z.backup
expect 0 "saved and verified many/blixard-" "$ctl" backup save --folder many --keep 2
kept=$(cd many && ls -- *)
case $kept in
  blixard-20210101T000000Z.backup*blixard-20*Z.backup*notes) ;;
  *)
    echo "FAILED: want the latest two backups and notes, got $kept"
    failures=$((failures + 1))
    ;;
esac
exit "$((failures > 0))"
