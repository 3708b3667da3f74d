# shellcheck shell=bash
# To be sourced: machines with systemd on a network of their own, each a container of one Debian. Needs root, a kernel
# with cgroups of version 2, systemd-nspawn and iproute2. All of it is gone at the end.

export PATH=$PATH:/usr/sbin # Bazel's lacks it, and with it chroot and runuser
for needed in ip mmdebstrap nsenter systemd-nspawn; do
  command -v "$needed" >/dev/null ||
    { echo "$needed is missing: apt-get install iproute2 mmdebstrap systemd-container util-linux"; exit 1; }
done
network=blixard-$$
declare -A machines=() # the first process of each, by its number
# Cgroups in the version that systemd wants, whatever this machine uses; for a mount namespace of one's own.
# shellcheck disable=SC2016
see_cgroups='[ "$(stat --file-system --format=%T /sys/fs/cgroup)" = cgroup2fs ] || mount -t cgroup2 cgroup2 /sys/fs/cgroup'
trap remove_machines EXIT

remove_machines() {
  local number
  for number in "${!machines[@]}"; do lose_machine "$number"; done
  wait
  unshare --mount bash -c "$see_cgroups; find /sys/fs/cgroup/$network-* -depth -type d -exec rmdir {} \\;"
  ip netns list | grep -o "^${network}[^ ]*" | xargs --no-run-if-empty --max-args=1 ip netns delete
}

# lose_machine NUMBER   as if its power had failed: with the first process of a container the others end.
lose_machine() {
  kill -9 "${machines[$1]}" || true
  unset "machines[$1]"
}

# make_debian FOLDER PACKAGE...   with the files PACKAGE in /packages, and what they need ready for apt without a network.
make_debian() {
  local folder=$1
  shift
  # In a hook, $1 is the new system.
  # shellcheck disable=SC2016
  mmdebstrap --variant=apt --include=openssl,procps,systemd-sysv --skip=cleanup/apt --dpkgopt=force-unsafe-io --quiet \
    --setup-hook='cp -r /etc/apt/sources.list* /etc/apt/apt.conf.d "$1/etc/apt/"' \
    --customize-hook='mkdir "$1/packages"' --customize-hook="cp $* \"\$1/packages\"" \
    --customize-hook='chroot "$1" sh -c "apt-get install --yes --no-install-recommends --download-only /packages/*.deb"' \
    bookworm "$folder" </dev/null
}

# Machines reach each other and the shell of `from_outside` at 10.0.0.0/24.
make_network() {
  ip netns add "$network"
  ip -n "$network" link add lan type bridge
  ip -n "$network" address add 10.0.0.100/24 dev lan
  ip -n "$network" link set lan up
  ip -n "$network" link set lo up
}

# start_machine NUMBER FOLDER [NSPAWN_FLAG...]   the system of that folder, at 10.0.0.NUMBER.
start_machine() {
  local at=$network-$1
  if [ ! -e "/run/netns/$at" ]; then
    ip netns add "$at"
    ip -n "$at" link add host0 type veth peer name "to$1" netns "$network"
    ip -n "$at" address add "10.0.0.$1/24" dev host0
    ip -n "$at" link set host0 up
    ip -n "$at" link set lo up
    ip -n "$network" link set "to$1" master lan up
  fi
  # shellcheck disable=SC2016
  unshare --mount bash -c "$see_cgroups"'
    mkdir -p "/sys/fs/cgroup/$1"
    echo $$ >"/sys/fs/cgroup/$1/cgroup.procs"
    exec systemd-nspawn --quiet --keep-unit --register=no --boot --directory="$2" --machine="replica-$3" \
      --network-namespace-path="/run/netns/$1" --console=pipe "${@:4}"
  ' bash "$at" "$2" "$1" "${@:3}" </dev/null >"$2.log" 2>&1 &
  local container=$! end=$((SECONDS + 120))
  until machines[$1]=$(pgrep --parent "$container") && on "$1" systemctl is-system-running --quiet; do
    [ "$SECONDS" -lt "$end" ] || { tail "$2.log"; echo "machine $1 did not start"; exit 1; }
    sleep 0.5
  done
}

# on NUMBER COMMAND...   as root of that machine.
on() {
  nsenter --target "${machines[$1]}" --mount --uts --ipc --net --pid --cgroup --wdns=/root -- "${@:2}"
}

# from_outside COMMAND...   on a machine beside them.
from_outside() { ip netns exec "$network" "$@"; }
