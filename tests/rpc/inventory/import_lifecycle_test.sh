#!/bin/bash
# Imports into a real cluster keep stopped VMs, and record starts, stops and migrations made elsewhere.
set -u
# shellcheck source=tests/rpc/inventory/import_checks.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/rpc/inventory/import_checks.sh"
stopped=('"desired":"VM_STATE_STOPPED"' '"observed":"VM_STATE_STOPPED"')
running=('"desired":"VM_STATE_RUNNING"' '"observed":"VM_STATE_RUNNING"')
write_vms() { printf '%s\n' name,node,vcpu,memory,state "$@" >vms.csv; }

printf 'name,vcpu,memory\na,8,8\nb,8,8\n' >nodes.csv
import 0 "2 created" node nodes.csv

write_vms web,a,8,1,running db,b,8,1,running spare,a,2,1,stopped base,a,1,1,template
import 0 "2 created, 0 updated, 0 unchanged, 2 skipped" vm vms.csv
import 0 "1 created, 0 updated, 2 unchanged, 1 skipped" vm vms.csv --keep-stopped
reported "a (10 of 8 vCPU)"
shows "vm get spare" "${stopped[@]}" '"node_name":"a"'
import 0 "3 unchanged" vm vms.csv --keep-stopped

# Two VMs swap full nodes.
write_vms web,b,8,1,running db,a,8,1,running
import 1 "pass --record-migrations" vm vms.csv
shows "vm get web" '"node_name":"a"'
import 0 "2 updated" vm vms.csv --record-migrations
shows "vm get web" "${running[@]}" '"node_name":"b"'
import 0 "2 unchanged" vm vms.csv

# One VM stops and shrinks. Another moves, grows and starts.
write_vms web,b,2,1,stopped spare,b,4,1,running
import 1 "no longer running, but still recorded" vm vms.csv
import 0 "2 updated" vm vms.csv --keep-stopped --record-migrations
shows "vm get web" "${stopped[@]}"
shows "vm get spare" "${running[@]}" '"node_name":"b"'
shows "node get b" '"used":{"vcpu_milli":6000'

# Stopped VMs without a node are placed, if they fit.
write_vms shelved,,2,1,shelved_offloaded giant,,64,1,stopped
import 1 "1 created, 0 updated, 0 unchanged, 1 failed" vm vms.csv --keep-stopped
shows "vm get shelved" "${stopped[@]}" '"node_name":"b"'
[ "$failures" -eq 0 ]
