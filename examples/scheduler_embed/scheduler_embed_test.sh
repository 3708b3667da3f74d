#!/usr/bin/env bash
# The example prints what the tutorial shows.
set -euo pipefail
diff - <("$1") <<'TEXT'
web runs on n1
huge: 0 of 1 nodes fit: insufficient vCPU (1); closest to fitting: n1
TEXT
