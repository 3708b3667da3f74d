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

same() { # WHAT WANT GOT
  [ "$2" = "$3" ] || { echo "FAILED: $1: want $2, got $3"; failures=$((failures + 1)); }
}

# The latest two stay, and what somebody else put there.
name_endpoints
expect 0 "saved and verified many/blixard-" "$ctl" backup save --folder many --keep 2
first=$(ls many)
suffix=${first#*Z}
mv "many/$first" "many/blixard-20200101T000000Z$suffix"
touch many/notes "many/blixard-20210101T000000Z$suffix"
new=$("$ctl" backup save --folder many --keep 2 | grep -o 'many/[^:]*')
same "the latest two and notes" "many/blixard-20210101T000000Z$suffix $new many/notes" "$(echo many/*)"

# Files from a clock that was ahead displace neither the new one nor the previous one.
mkdir ahead
touch ahead/blixard-20{20,99}010{1,2}T000000Z"$suffix"
new=$("$ctl" backup save --folder ahead --keep 2 | grep -o 'ahead/[^:]*')
same "the latest two, and those ahead" \
  "$(echo "ahead/blixard-20200102T000000Z$suffix" "$new" ahead/blixard-2099010{1,2}T000000Z"$suffix")" "$(echo ahead/*)"

# Only the owner reads a backup, also over an earlier file or an interrupted one.
install -m 0644 /dev/null earlier.backup
install -m 0644 /dev/null interrupted.backup.unfinished
for name in earlier interrupted; do expect 0 "saved" "$ctl" backup save "$name.backup"; done
same "modes" "600 600 600 600" "$(stat -c %a one.backup "$new" earlier.backup interrupted.backup | xargs)"
exit "$((failures > 0))"
