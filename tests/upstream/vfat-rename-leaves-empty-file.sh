#!/bin/bash
# On the vfat driver of Linux 6.1.176 (Debian 12's User-Mode Linux), the usual way to store a file does not survive a power cut: write
# it, fsync it, rename it, and fsync its directory. The new name is then on the disk with a size of 0, because the driver fills in the
# directory entry only when it writes the file's inode. In a directory that was made since the mount, fsync of the directory does not
# even store the rename, although syncfs has run since mkdir. syncfs after the rename stores both. Linux 6.12 on arm64 does the same.
# platform/linux/os/atomic_file.cpp calls syncfs on FAT.
#
# Seen:  fsync of the root:       final 0
#        fsync of a subdirectory: partial 1000
#        syncfs:                  final 1000
#
# Run it on Debian 12 for amd64. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
apt-get -qq download user-mode-linux=6.1um4+b13 dosfstools=4.2-1 mtools=4.0.33-1+really4.0.32-1 busybox-static 2>/dev/null
for package in *.deb; do dpkg -x "$package" root; done

# Prints the names and sizes that the disk has after the kernel has stopped without writing anything more.
after_power_cut() { # directory, command that follows the rename
  rm -f disk
  root/sbin/mkfs.fat -F 32 -C disk 65536 >/dev/null
  cat >root/init <<END
#!/bin/busybox sh
/bin/busybox --install -s /bin
mkdir -p /dev /proc /mnt && mount -t proc proc /proc && mount -t devtmpfs dev /dev
echo 0 >/proc/sys/vm/dirty_writeback_centisecs
for module in nls/nls_cp437 nls/nls_iso8859-1 fat/fat fat/vfat; do insmod /usr/lib/uml/modules/*/kernel/fs/\$module.ko; done
mount -t vfat /dev/ubda /mnt && mkdir -p /mnt/$1 && cd /mnt/$1 && sync -f . &&
  head -c 1000 /dev/zero >partial && sync partial && mv partial final && $2
poweroff -f -n
END
  chmod +x root/init
  setsid -w timeout 120 root/usr/bin/linux.uml mem=64M ubda=disk root=/dev/root rootfstype=hostfs rootflags="$work/root" rw init=/init \
    uml_dir="$work" con=null con0=null,fd:1 </dev/null >log 2>&1 || cat log >&2
  root/usr/bin/mdir -i disk "::$1" | awk '/ (partial|final)$/ { print $NF, $2 }'
}

in_root=$(after_power_cut "" "sync .")
in_subdirectory=$(after_power_cut new "sync .")
with_syncfs=$(after_power_cut new "sync -f .")
printf '%s\n' "fsync of the root:       $in_root" "fsync of a subdirectory: $in_subdirectory" "syncfs:                  $with_syncfs"
[[ $in_root == "final 0" && $in_subdirectory == "partial 1000" && $with_syncfs == "final 1000" ]]
