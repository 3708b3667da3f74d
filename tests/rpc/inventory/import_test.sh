#!/bin/bash
# Imports into a real cluster leave it usable, can be repeated, and match their dry runs.
set -u
# shellcheck source=tests/rpc/inventory/import_checks.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/rpc/inventory/import_checks.sh"
data=$root/tests/rpc/inventory/testdata
small=(--vcpu 1 --memory-gib 1)

# RVTools. The workbook was written by openpyxl: esx-b is in maintenance, and esx-a runs 12 vCPUs on 8 cores.
workbook=("$data/rvtools.xlsx" --format rvtools)
import 1 "0 created, 0 updated, 0 unchanged, 2 skipped (not running), 3 failed" vm "${workbook[@]}"
import 0 "2 created" node "${workbook[@]}"
import 0 "3 created" vm "${workbook[@]}"
reported "esx-a (12 of 8 vCPU)" "create group Main.split: anti-affinity"
shows "node get esx-b" '"cordoned":true' '"datacenter":"West"' '"cluster":"Main"' '"disk_unknown":true'
shows "vm get Cafe-Zurich" '"import/name":"Café Zürich"' '"disk_gib":100' "Main.split"
import 0 "2 updated" node "${workbook[@]}" --overcommit-vcpu 4
expect 0 "placed on esx-a" ctl vm create fresh "${small[@]}" --disk-gib 500
import 0 "0 created, 0 updated, 3 unchanged" vm "${workbook[@]}"
reported "not in the file: fresh"

# A repeated import keeps what the operator set.
expect 0 "" ctl node set esx-a --label rack=7 --taint owner=db --gpu T4:1 --disk-gib 4000
expect 0 "" ctl node cordon esx-a
printf 'Host,Cluster,in Maintenance Mode,# Cores,# Memory\nesx-a,Other,False,16,65536\n' >vHost.csv
misplaced=$(printf 'warning: VM %s: node esx-a does not match its selector for the label cluster\n' \
  Cafe-Zurich sql imported-3c5ac5cb) import 0 "1 updated" node vHost.csv --format rvtools
reported "left cordoned" 'changed label cluster from "Main" to "Other"'
shows "node get esx-a" '"cordoned":true' '"rack":"7"' '"key":"owner"' '"model":"T4"' '"disk_gib":4000' '"vcpu":4000' \
  '"vcpu_milli":16000' '"cluster":"Other"'

# Kubernetes and KubeVirt, on top of what version 0.1.0 made of the same file.
kubernetes=("$data/kubevirt.json" --format kubectl)
expect 0 "" ctl node register gpu-1 --vcpu 32 --memory-gib 64
expect 0 "" ctl vm adopt train --node gpu-1 --vcpu 2 --memory-gib 8 --label team=ml
import 0 "1 created, 1 updated" node "${kubernetes[@]}"
shows "node get gpu-1" '"memory_mib":61440' '"model":"A30"' '"zone":"east"' '"name":"example.com/vf"'
import 0 "2 created, 1 updated, 0 unchanged, 2 skipped" vm "${kubernetes[@]}"
shows "vm get train" '"vcpu_milli":8000' '"count":1' '"team":"ml"' '"key":"dedicated"' '"values":["east"]'
shows "vm get api.test" '"memory_mib":2048' '"import/namespace":"test"' '"name":"example.com/vf"'
expect 0 "placed on gpu-1" ctl vm create untainted "${small[@]}"
import 0 "2 unchanged" node "${kubernetes[@]}"
import 0 "3 unchanged" vm "${kubernetes[@]}"
expect 0 "" ctl vm delete api.test
import 1 "1 created" vm "${kubernetes[@]}" --namespace-as-tenant
reported 'already imported into tenant "default" as api.prod'
shows "vm get api --tenant test" '"node_name":"gpu-1"'

# Old names, failed rows, and resizes that depend on each other or on a quota.
expect 0 "" ctl node register K-ln --vcpu 8 --memory-gib 8
expect 0 "" ctl vm adopt M-ller --node K-ln --tenant blue --vcpu 4 --memory-gib 1
printf 'name,vcpu,memory\nKöln,8,8\nbroken,many,8\n' >nodes.csv
import 1 "0 created, 1 updated, 0 unchanged, 1 failed" node nodes.csv
resize() {
  printf 'name,node,vcpu,memory\nMüller,Köln,%s\nother,Köln,%s\n' "$3" "$4" >vms.csv
  import "$1" "$2" vm vms.csv --tenant blue
}
resize 0 "1 created, 1 updated" 4,1 4,1
resize 0 "2 updated" 6,1 2,1
resize 1 "does not fit on K-ln (9 of 8 vCPU)" 7,1 2,1
resize 1 ':2 "' 7,1 2,1 # the line of the refused size
expect 0 "" ctl tenant set blue --memory-gib 3
resize 1 "1 updated, 0 unchanged, 1 failed" 6,2 2,2
reported "exceeds the tenant's quota"

# Control characters are escaped, and the most labels that a plan allows are accepted.
printf 'name,vcpu,memory,labels\n"\e[31mred",1,1,"%s"\n' \
  "$(seq -s, -f 'l%g=%%' 300 | sed "s/%/$(printf %0200d 0)/g")" >odd.csv
import 0 "labels beyond the limit" node odd.csv
expect 1 "" grep $'\e' <<<"$report"

# Enough VMs for several workers.
(echo name,vcpu,memory && seq -f 'bulk-%g,1,1' 500) >bulk.csv
import 0 "500 created" vm bulk.csv --node esx-b
expect 0 "500 unchanged" ctl vm import - --node esx-b <bulk.csv

truncate -s 257M huge.csv
expect 2 "larger than 268435456 bytes" ctl node import huge.csv
expect 2 "want a ratio" ctl node import nodes.csv --overcommit-vcpu nan
[ "$failures" -eq 0 ]
