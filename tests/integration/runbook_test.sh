#!/bin/bash
# Runs the recovery procedures of docs/runbook.md and docs/backup.md as written, with their addresses and directories,
# in private network and mount namespaces. Skipped where namespaces are not permitted.
set -u
if [ "${1:-}" != inside ]; then
  as_root=()
  [ "$(id -u)" -eq 0 ] || as_root=(--map-root-user)
  unshare "${as_root[@]}" --net --mount true 2>/dev/null || { echo "SKIPPED: namespaces are not permitted here"; exit 0; }
  command -v ip >/dev/null || { echo "SKIPPED: there is no ip command (iproute2)"; exit 0; }
  exec unshare "${as_root[@]}" --net --mount "$0" inside
fi

root=$TEST_SRCDIR/$TEST_WORKSPACE
guides=("$root"/docs/{backup,runbook,security,setup}.md)
export PATH=$root/rpc/cli:$root/rpc/daemon:$PATH
export BLIXARD_ENDPOINTS=10.0.0.1:7000,10.0.0.2:7000,10.0.0.3:7000
disk=/var/lib/blixard
declare -A running=()
trap 'kill -9 "${running[@]}" 2>/dev/null; wait 2>/dev/null' EXIT

fail() {
  echo "FAILED: $*"
  tail -n 3 "$disk"/log* 2>/dev/null
  exit 1
}

# await COMMAND...: until it succeeds.
await() {
  local end=$((SECONDS + 120))
  while [ "$SECONDS" -lt "$end" ]; do
    timeout 20 "$@" >"$disk/said" 2>&1 && return 0
    sleep 0.1
  done
  fail "waited in vain for: $*: $(cat "$disk/said")"
}

# What a heading of the guide has under it.
section() {
  awk -v heading="$1" '/^#+ / { under = ($0 ~ "^#+ " heading "$"); next } under' "${guides[@]}"
}

# Its commands, one a line, from blocks and sentences.
commands_of() {
  section "$1" | sed -z 's/\\\n *//g' |
    grep -oE '^[ $]*blixard(ctl|d) .*|`blixard(ctl|d) [^`]+`' | sed 's/^[ $]*//; s/`//g'
}

# follow HEADING [COMMAND]: types them, up to that one. What serves goes on in the background.
follow() {
  local commands command
  mapfile -t commands < <(commands_of "$1")
  [ "${#commands[@]}" -gt 0 ] || fail "$1: want commands under that heading"
  for command in "${commands[@]}"; do
    [ "$command" != "${2:-}" ] || return 0
    echo "$1: $command"
    case $command in
      "blixardd serve"*)
        bash -c "exec $command" >>"$disk/log" 2>&1 &
        running[$command]=$!
        ;;
      *) await bash -c "$command" ;;
    esac
  done
}

# The settings of the guide for replica 1, as those of replica $1.
start() {
  section Bootstrap | sed -n '/^id = /,/^snapshot-log-mib/p' |
    sed "s/^id = .*/id = $1/; s|^\(data-dir = \).*|\1\"$disk/$1\"|" >"$disk/$1.conf"
  echo 'tls = "off"' >tls.conf # a flag takes precedence
  printf '%s\n' "snapshot-entries = 20" "shutdown-delay-ms = 0" | cat - tls.conf >>"$disk/$1.conf"
  blixardd serve --config "$disk/$1.conf" "${@:2}" >>"$disk/log$1" 2>&1 &
  running[$1]=$!
}
stop() {
  kill "${running[$1]}" && wait "${running[$1]}"
  unset "running[$1]"
}
# The machine is gone, and what was on it.
lose() {
  kill -9 "${running[$1]}"
  wait "${running[$1]}" 2>/dev/null
  unset "running[$1]"
  rm -rf "${disk:?}/$1"
}

vms=0
# Everything is as it should be: old VMs are there, and new ones find a place.
is_well() {
  await blixardctl cluster health
  await blixardctl vm create "vm-$vms" --vcpu 1 --memory-gib 1
  vms=$((vms + 1))
  await blixardctl vm list
  [ "$(grep -c 'vm-' "$disk/said")" -eq "$vms" ] || fail "want $vms VMs, got $(cat "$disk/said")"
}

begin() {
  local id
  for id in "${!running[@]}"; do stop "$id"; done
  rm -rf "${disk:?}"/*
  vms=0
  for id in 1 2 3; do start "$id"; done
  await blixardctl node register node-1 --vcpu 1000 --memory-gib 1000
  for _ in {1..30}; do is_well; done
}

ip link set lo up
for host in 10.0.{0,1}.{1,2,3,4}; do ip address add "$host/32" dev lo; done
mount -t tmpfs -o size=1g tmpfs /var/lib || { echo "SKIPPED: no file system can be mounted here"; exit 0; }
mkdir "$disk" && cd "$disk" || exit 1

begin
lose 2
follow "Replace a failed replica"
BLIXARD_ENDPOINTS=10.0.0.1:7000,10.0.0.3:7000,10.0.0.4:7000 is_well

# Replicas 1 and 4 move, and replica 3 stays down, so that a leader needs the address stored for 4.
start_moved() {
  local id
  for id in "${!running[@]}"; do stop "$id"; done
  for id in "${moved[@]}"; do
    local peers=(--peer "1=10.0.1.1:7000" --peer "3=10.0.1.3:7000" --peer "4=10.0.1.4:7000")
    blixardd serve --id "$id" --data-dir "$disk/$id" --tls off --shutdown-delay-ms 0 "${peers[@]}" "$@" \
      >>"$disk/log$id" 2>&1 &
    running[$id]=$!
  done
}
moved=(1 4)
start_moved
await grep "ignoring --peer 4=10.0.1.4:7000" "$disk/log1"
BLIXARD_ENDPOINTS=10.0.1.1:7000 follow "New addresses" "blixardctl cluster health"
moved=(1 3 4)
start_moved --force-peer-addresses
for id in "${moved[@]}"; do await grep "now matches its --peer flag" "$disk/log$id"; done
start_moved
BLIXARD_ENDPOINTS=10.0.1.1:7000 is_well

begin
stop 2
mv "$disk/2" "$disk/unmounted"
start 2
await grep -q "has an empty data directory" "$disk/log2"
stop 2
rm -r "${disk:?}/2"
mv "$disk/unmounted" "$disk/2"
start 2
follow "Started on the wrong volume"
is_well

fallocate -l "$(df --output=avail -B1 "$disk" | tail -n 1)" "$disk/other-data"
until blixardctl vm create refused --vcpu 1 --memory-gib 1 --timeout 1 2>&1 | grep -q "bytes free"; do sleep 0.1; done
rm "$disk/other-data"
follow "The disk is full"
is_well

follow "Back up"
for id in 1 2 3; do lose "$id"; done
follow Restore "blixardctl node list"
for id in 1 2 3; do
  cp -r restored "$disk/$id"
  start "$id"
done
is_well

stop 1
lose 2
lose 3
follow "Permanent quorum loss" "blixardctl cluster problems"
grep -q "see blixardctl cluster problems" "$disk/said" || fail "want the next step, got $(cat "$disk/said")"
start 1
BLIXARD_ENDPOINTS=10.0.0.1:7000 is_well
await blixardctl backup save nightly.backup
lose 1
rm -r restored
follow Restore "blixardctl node list"
for id in 1 2 3; do
  cp -r restored "$disk/$id"
  start "$id"
done
is_well

# Under TLS, with the certificates that the guide makes.
begin_secured() {
  local id
  for id in "${!running[@]}"; do stop "$id"; done
  rm -rf "${disk:?}"/*
  section "Create certificates" | sed -n '/^openssl req/,/^```/p' | sed '/^```/d' >make-certificates
  # shellcheck source=/dev/null
  . ./make-certificates 2>openssl.log || fail "$(cat openssl.log)"
  section "Revoke a certificate" | sed -n '/^printf/,/^```/p' | sed '/^```/d' >revoke
  grep -v -e -revoke revoke | bash -e 2>openssl.log || fail "$(cat openssl.log)"
  for id in 2 3; do issue replicas "replica-$id" "IP:10.0.0.$id" 2>>openssl.log; done
  export BLIXARD_TLS_CA=replicas.pem BLIXARD_TLS_CERT=anna.pem BLIXARD_TLS_KEY=anna.key
  for id in 1 2 3; do start_secured "$id"; done
  vms=0
  await blixardctl node register node-1 --vcpu 1000 --memory-gib 1000
}
start_secured() {
  start "$1" --tls only --tls-ca authorities.pem --tls-cert "replica-$1.pem" --tls-key "replica-$1.key" \
    --tls-peer-ca replicas.pem --tls-crl crl.pem
}

begin_secured
is_well
stop 1
openssl x509 -req -in replica-1.csr -CA replicas.pem -CAkey replicas.key -copy_extensions copy -days 0 \
  -out replica-1.pem 2>>openssl.log
sleep 1.1 # until its last second is over
start_secured 1
wait "${running[1]}" && fail "want a replica that does not start with an expired certificate"
grep -q "replica-1.pem" log1 || fail "want the file named"
issue replicas replica-1 IP:10.0.0.1 2>>openssl.log
start_secured 1
follow "A certificate has expired"
is_well

viewer=(blixardctl --tls-cert dashboard.pem --tls-key dashboard.key)
await "${viewer[@]}" vm list
bash -e revoke 2>openssl.log || fail "$(cat openssl.log)"
await bash -c "${viewer[*]} vm list 2>&1 | grep 'certificate revoked'"
is_well
