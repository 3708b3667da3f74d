#!/bin/bash
# The agent of 0.2.0 beside the current one, under current replicas. It comes from $BLIXARD_RELEASED.
set -u
archive=${BLIXARD_RELEASED:-}/eea34f2/bin/programs.tar.zst
if [ ! -r "$archive" ] || ! command -v zstd >/dev/null; then
  echo "skipped: needs zstd, and the released programs in BLIXARD_RELEASED"
  exit 0
fi
# shellcheck source=tests/integration/dev_cluster.sh
. "$TEST_SRCDIR/$TEST_WORKSPACE/tests/integration/dev_cluster.sh"
trap 'kill $(jobs -p); wait; remove_scratch' EXIT
ctl=$root/rpc/cli/blixardctl
tar -C "$TEST_TMPDIR" -xf "$archive"
old=$(find "$TEST_TMPDIR" -name blixard-agent -type f)
cd "$scratch" || exit 1
name_endpoints

# start_agent PROGRAM NODE
start_agent() {
  "$1" --libvirt-uri test:///default --template-dir . --endpoints "$BLIXARD_ENDPOINTS" --node "$2" &
  for _ in $(seq 300); do
    "$ctl" node get "$2" 2>&1 | grep -q incarnation && return
    sleep 0.2
  done
}

cat >plain.xml <<'XML'
<domain type='test'>
  <metadata><template xmlns='urn:blixard:agent:1'><tenant>default</tenant></template></metadata>
  <os><type>hvm</type></os>
</domain>
XML
cp plain.xml made.xml
printf '#!/bin/sh\n' >made.prepare
cat >made.release <<'SH'
#!/bin/sh
touch "$BLIXARD_VM_NAME.released"
SH
chmod +x made.prepare made.release
echo secret >data
size=(--vcpu 1 --memory-gib 1)
await=(--await --max-seconds 60)

start_agent "$old" old
expect 0 "on old is running" "$ctl" vm create web "${size[@]}" --template plain "${await[@]}"
expect 0 "on old is running" "$ctl" vm restart web "${await[@]}"
expect 1 "newer agent" "$ctl" vm options web --restart-policy never
expect 1 "newer agent" "$ctl" vm create x "${size[@]}" --template made --user-data data
expect 1 "newer agent" "$ctl" vm create x "${size[@]}" --template plain --restart-policy on-failure

start_agent "$root/agent/blixard-agent" new
expect 0 "on new is running" "$ctl" vm create db "${size[@]}" --template made "${await[@]}"
expect 0 "is stopped" "$ctl" vm stop db "${await[@]}"
# Its disks exist now, so it needs no capability. Their release still does.
expect 0 "succeeded" "$ctl" vm migrate db --to old
expect 0 "on old is running" "$ctl" vm start db "${await[@]}"
expect 0 "its disks were released" "$ctl" vm delete db "${await[@]}"
expect 0 "" test -e db.released

expect 0 "" "$ctl" cluster settings --mac-prefix 0a:1b
expect 1 "newer agent" "$ctl" vm create x "${size[@]}" --template plain --node old
expect 0 "52:00:00:00:00:01" "$ctl" vm get web
expect 0 "its disks were kept" "$ctl" vm delete web "${await[@]}"

[ "$failures" -eq 0 ]
