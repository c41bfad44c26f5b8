#!/bin/busybox sh
# The first process of a guest: mounts the system disk, with the host's /usr below its own.
set -e
busybox mkdir -p /dev /host /root
busybox mount -t devtmpfs devtmpfs /dev
for module in /modules/*; do
  # Some are alternatives for processors with other features.
  busybox insmod "$module" || true
done
busybox mount -t ext4 /dev/vda /root
busybox mount -t 9p -o ro,trans=virtio,version=9p2000.L,cache=loose,msize=512000 usr /host
busybox mount -t overlay -o lowerdir=/root/usr:/host overlay /root/usr
busybox mount --move /dev /root/dev
exec busybox switch_root /root /bin/sh /init.sh
