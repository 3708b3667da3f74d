#!/bin/bash
# What is gone for good is asked about on a terminal, and nowhere else.
set -u
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
ctl=$root/rpc/cli/blixardctl
cd "$scratch" || exit 1
name_endpoints

# at_terminal ANSWER ARGUMENTS...: blixardctl on a terminal of its own, where somebody types ANSWER and then Ctrl-D.
# shellcheck disable=SC2317 # expect calls it
at_terminal() {
  local answer=$1
  shift
  printf '%b' "$answer" | SHELL=/bin/bash script --quiet --return --command "$(printf '%q ' "$ctl" "$@")" /dev/null
}

expect 0 "registered" "$ctl" node register n1 --vcpu 4 --memory-gib 4G
expect 0 "placed" "$ctl" vm create web --vcpu 1 --memory-gib 512M
for answer in '' 'no\n' 'y\n' '\n'; do
  expect 1 "not confirmed, nothing was changed" at_terminal "$answer" vm delete web
done
expect 1 "VM web of cluster $BLIXARD_ENDPOINTS will be deleted: 1 vCPU, 0.5 GiB memory, 0 GiB disk, on node n1" \
  at_terminal '' vm delete web
expect 0 "n1" "$ctl" vm get web
expect 0 "VM web deleted" at_terminal 'yes\n' vm delete web
expect 1 "VM \"web\" not found" at_terminal 'yes\n' vm delete web
expect 1 "node n1 of cluster $BLIXARD_ENDPOINTS will be removed: 4 vCPU, 4 GiB memory, 0 GiB disk, 0 VMs" \
  at_terminal '' node remove n1
expect 0 "node n1 removed" at_terminal '' node remove n1 --yes
expect 0 "registered" "$ctl" node register n1 --vcpu 4 --memory-gib 4G
expect 0 "node n1 removed" "$ctl" node remove n1

expect 0 "learner" "$ctl" cluster add 9 127.0.0.1:1
expect 1 "replica 9 at 127.0.0.1:1 (learner) will be removed from the 4 members" at_terminal 'no\n' cluster remove 9
expect 0 "learner" "$ctl" cluster members
expect 0 "replica 9 removed" at_terminal 'yes\n' cluster remove 9
expect 1 "is not a member" at_terminal '' cluster remove 9

expect 0 "saved" at_terminal '' backup save one.backup
cp one.backup before
expect 1 "one.backup already exists (" at_terminal '' backup save one.backup
cmp one.backup before || failures=$((failures + 1))
expect 0 "saved" at_terminal 'yes\n' backup save one.backup
mkdir data
expect 0 "restored" at_terminal '' backup restore one.backup --to data --peer 1=127.0.0.1:7001
mkdir mine
touch mine/notes
expect 1 "mine already exists and has 1 entries" \
  at_terminal '' backup restore one.backup --to mine --peer 1=127.0.0.1:7001
[ "$(ls mine)" = notes ] || { echo "FAILED: want nothing in mine but notes"; failures=$((failures + 1)); }
expect 0 "restored" "$ctl" backup restore one.backup --to mine --peer 1=127.0.0.1:7001
exit $((failures > 0))
