# shellcheck shell=bash
# The prerequisites of docs/setup.md, on the containers and the private network of machines.sh. Machines 1 to 4 are
# called a to d, and have their BMCs at 10.2.0.NUMBER. All files are in the current directory.

workstation=9

# make_site PACKAGE...   builds the machines' image, and starts the workstation with the packages in /root.
make_site() {
  make_debian debian "$@"
  echo 'APT::Install-Recommends "false";' >debian/etc/apt/apt.conf.d/no-recommends
  # The machines reach no mirror, so they already have Debian's part of what the page installs.
  printf '#!/bin/sh\nexit 101\n' | install /dev/stdin debian/usr/sbin/policy-rc.d
  DEBIAN_FRONTEND=noninteractive chroot debian apt-get install --yes --quiet dbus iproute2 openipmi openssh-server \
    sudo libvirt-daemon-system qemu-system-x86 qemu-utils genisoimage fence-agents ipmitool >apt.log 2>&1 ||
    { tail apt.log; exit 1; }
  rm debian/usr/sbin/policy-rc.d
  configure_image
  make_network
  mkdir storage
  copy_image "$workstation"
  cp "$@" "machine-$workstation/root"
  start_machine "$workstation" "machine-$workstation"
}

configure_image() {
  chroot debian systemctl --quiet disable openipmi
  : >debian/etc/machine-id
  rm -f debian/var/lib/dbus/machine-id
  printf '%s\n' '127.0.0.1 localhost' '10.0.0.1 a' '10.0.0.2 b' '10.0.0.3 c' '10.0.0.4 d' >debian/etc/hosts
  sed -i 's/^hosts:.*/hosts: files/' debian/etc/nsswitch.conf
  mkdir -p debian/root/.ssh
  chroot debian ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519
  cp debian/root/.ssh/{id_ed25519.pub,authorized_keys}
  echo "a,b,c,d $(cat debian/etc/ssh/ssh_host_ed25519_key.pub)" >debian/root/.ssh/known_hosts
  # Containers share their firmware's UUID, and cannot confine QEMU.
  echo 'host_uuid_source = "machine-id"' >>debian/etc/libvirt/libvirtd.conf
  printf '%s\n' 'max_core = 0' 'namespaces = []' 'cgroup_controllers = []' 'security_driver = "none"' \
    'remember_owner = 0' >>debian/etc/libvirt/qemu.conf
}

# copy_image NUMBER   shares the large files by hard links, which is safe because dpkg and sed replace files.
copy_image() {
  cp -al debian "machine-$1"
  rm -r "machine-$1"/{etc,root,var/lib,var/log}
  cp -a debian/{etc,root} "machine-$1"
  cp -a debian/var/{lib,log} "machine-$1/var"
  echo "machine-$1" >"machine-$1/etc/hostname"
  echo "127.0.1.1 machine-$1" >>"machine-$1/etc/hosts"
}

# boot_host NUMBER   libvirt needs the capability for tap devices, in the network namespace of the machine.
boot_host() {
  start_machine "$1" "machine-$1" --bind="$PWD/storage:/srv/vms" --capability=CAP_NET_ADMIN
  on "$1" sh -c 'ip route replace 10.2.0.0/24 dev host0 && { ip link show br0 || ip link add br0 up type bridge; }' \
    >/dev/null 2>&1
}

# add_host NUMBER   boots a new machine. Its BMC runs on the workstation, and leaves the switching to obey_bmc.
add_host() {
  local bmc=/bmc-$1 files=machine-$workstation/bmc-$1
  copy_image "$1"
  boot_host "$1"
  mkdir "$files"
  printf '%s\n' 'name "bmc"' 'set_working_mc 0x20' 'startlan 1' "addr 10.2.0.$1 623" 'priv_limit admin' \
    'allowed_auths_admin md5' 'guid a123456789abcdefa123456789abcdef' endlan "chassis_control \"$bmc/chassis\"" \
    'user 2 true "admin" "..." admin 10 md5' >"$files/lan.conf"
  printf '%s\n' 'mc_setbmc 0x20' 'mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02' 'mc_enable 0x20' \
    >"$files/commands"
  install /dev/stdin "$files/chassis" <<TEXT
#!/bin/sh
if [ "\$1" = get ]; then echo "power:\$(cat $bmc/power)"; else echo "\$3" >>$bmc/requests; fi
TEXT
  echo 1 >"$files/power"
  : >"$files/requests"
  on "$workstation" ip address add "10.2.0.$1/24" dev host0
  on "$workstation" systemd-run --quiet ipmi_sim -n -c "$bmc/lan.conf" -f "$bmc/commands" -s "$bmc"
}

# obey_bmc NUMBER 0|1   switches the power off or on, and fails unless that is the BMC's latest request. The caller
# decides when the machine boots.
obey_bmc() {
  local files=machine-$workstation/bmc-$1 init=${machines[$1]:-}
  [ "$(tail -n 1 "$files/requests")" = "$2" ] || return 1
  if [ "$2" = 0 ]; then
    lose_machine "$1"
    tail --pid="$init" --follow /dev/null
  fi
  echo "$2" >"$files/power"
}
