#!/bin/sh
# The only program of the Linux guest. It prints its seed to the second serial port, and runs its user data. Then it
# counts on its disk, reading each value back from there, and prints the count to the first port.
export PATH=/bin
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev
mount -t proc proc /proc
mount -t sysfs sys /sys
modprobe -a virtio_pci virtio_blk virtio_net isofs button evdev
mkdir -p /seed /etc/acpi/PWRF /var/run /var/log
printf '#!/bin/sh\npoweroff -f\n' >/etc/acpi/PWRF/00000080
chmod +x /etc/acpi/PWRF/00000080
acpid
mount -t iso9660 -o ro /dev/vdb /seed
stty -F /dev/ttyS0 -onlcr
cat /seed/meta-data /seed/user-data /sys/class/net/eth0/address /sys/block/vda/size >/dev/ttyS1
sh /seed/user-data
ip address add 192.168.77.2/24 dev eth0
ip link set eth0 up
ping -q 192.168.77.1 &

while true; do
  count=$(dd if=/dev/vda bs=512 count=1 iflag=direct 2>/dev/null | tr -d '\000')
  count=$(printf '%08X' $((0x${count:-0} + 1)))
  printf %s "$count" | dd of=/dev/vda bs=512 conv=sync,fsync 2>/dev/null
  echo "$count" >/dev/ttyS0
  sleep 0.1
done
