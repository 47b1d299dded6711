#!/bin/bash
# With cgroup_disable=memory, as Raspberry Pi OS boots, io.stat of cgroup v2 on Linux 6.12.122 lacks not only background writeback, but
# also the data that the cgroup's own process writes out with fsync. Only direct I/O counts. So a database seems to write nothing.
# platform/linux/cgroup/tree.cpp reads /proc/PID/io on such a machine.
#
# Seen, in MiB of 4:  with the memory controller: fsync=4 direct=4
#                     without it:                 fsync=0 direct=4
#
# Run it on Debian 12 for amd64, with qemu-system-x86, e2fsprogs and cpio. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
apt-get -qq download linux-image-6.12.122+deb12-cloud-amd64-unsigned=6.12.122-1~deb12u1 busybox-static 2>/dev/null
dpkg -x linux-image*.deb kernel
dpkg -x busybox*.deb root
cat >root/init <<'END'
#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /dev /proc /cgroup /mnt && mount -t proc proc /proc && mount -t devtmpfs dev /dev && mount -t cgroup2 cgroup /cgroup
until mount -t ext4 /dev/nvme0n1 /mnt; do sleep 1; done
echo +io >/cgroup/cgroup.subtree_control
for option in conv=fsync oflag=direct; do
  name=${option#*=}
  mkdir /cgroup/$name && echo $$ >/cgroup/$name/cgroup.procs && dd if=/dev/zero of=/mnt/$name bs=1M count=4 $option || break
  bytes=$(sed -n 's/.*wbytes=\([0-9]*\).*/\1/p' /cgroup/$name/io.stat)
  echo "$name=$((${bytes:-0} >> 20))"
done
poweroff -f
END
chmod +x root/init
(cd root && find . | cpio --quiet -o -H newc) >initrd
truncate -s 64M disk
mkfs.ext4 -q -b 4096 disk

counted() { # option of the kernel
  timeout 300 qemu-system-x86_64 -m 256 -nographic -no-reboot -nic none -kernel kernel/boot/vmlinuz-* -initrd initrd \
    -append "console=ttyS0 quiet panic=-1 $1" -drive file=disk,format=raw,if=none,id=disk,snapshot=on \
    -device nvme,drive=disk,serial=1 </dev/null | grep -aoE '(fsync|direct)=[0-9]+' | xargs
}

with=$(counted "")
without=$(counted cgroup_disable=memory)
printf '%s\n' "with the memory controller: $with" "without it:                 $without"
[[ $with == "fsync=4 direct=4" && $without == "fsync=0 direct=4" ]]
