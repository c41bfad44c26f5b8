# The init of a guest. It runs each line from the host as a script, and replies with a line of status, output and errors, in Base64.
export PATH=/usr/sbin:/usr/bin HOME=/root NODE_COMPILE_CACHE=/var/cache/node
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t tmpfs -o mode=755 tmpfs /run
echo guest > /proc/sys/kernel/hostname
echo 4096 > /sys/block/vda/queue/read_ahead_kb
ip link set lo up

exec 3<> "$(echo /dev/vport*p1)"
echo ready >&3
while read -r script <&3; do
  echo "$script" | base64 -d > /run/script
  sh -e /run/script < /dev/null > /run/stdout 2> /run/stderr 3>&-
  echo "$? $(base64 -w 0 /run/stdout) $(base64 -w 0 /run/stderr)" >&3
done
