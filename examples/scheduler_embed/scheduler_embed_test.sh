#!/usr/bin/env bash
# The example answers as its first lines promise.
set -euo pipefail
diff - <("$1" <<'TEXT'
node a 8 16 north
node b 8 16 south
vm web-1 2 4 web
vm web-2 2 4 web
vm web-3 2 4 web
gone web-1
vm web-3 2 4 web
vm large 64 4
vm odd many 4
stop web-1 1 1
TEXT
) <<'TEXT'
a joined
b joined
web-1 runs on a
web-2 runs on b
0 of 2 nodes fit: group rule violation (2)
web-1 is gone
web-3 runs on a
0 of 2 nodes fit: insufficient vCPU (2); closest to fitting: a
want a command, a name, vCPUs and GiB
want node, vm or gone, got stop
TEXT
