#!/bin/sh
# Prints the environment of the container in which it runs, as lines "KEY: VALUE". It needs busybox, and
# container_probe.c as /bin/probe-calls. container_environment.py replaces the values that differ between runs.

show() { printf '%s: %s\n' "$1" "$(tr '\t\n' '  ')"; }

# The process
env | sed 's/=/: /; s/^/variable /'
umask | show umask
id | show user
pwd | show directory
echo $$ | show pid
grep -E '^(Cap|NoNewPrivs|Seccomp:|SigBlk)' /proc/self/status | sed 's/^/status /'
ionice -p $$ | show 'I/O priority'
show oom_score_adj </proc/self/oom_score_adj
show personality </proc/self/personality
cut -d' ' -f19,41 /proc/self/stat | show 'nice and policy'
sed -En 's/^Max (.{21}) (\S+) +(\S+).*/limit \1: \2 \3/p' /proc/self/limits | sed 's/ *:/:/'
for file in /proc/1/fd/[012]; do readlink "$file" | sed 's/:.*//' | show "descriptor ${file##*/}"; done
probe-calls

# Files
for file in /.dockerenv / /etc /etc/* /dev /dev/* /dev/pts/ptmx /proc /sys /tmp /mnt/*; do
  stat -c '%A %u:%g %t,%T %N' "$file" 2>/dev/null | sed "s|'||g; s| $file\( \|\$\)|\1|" | show "file $file"
done
for file in hostname hosts resolv.conf; do
  sed '/^#/d; s/::0\t/::\t/' /etc/$file | show "/etc/$file"
  (true >>/etc/$file) 2>/dev/null && echo "/etc/$file is: writable"
done
awk '{ for (i = 7; $i != "-"; i++) { sub(/:.*/, "", $i); $6 = $6 "," $i }
       sub(/,inode64/, "")
       if ($(i + 1) ~ /tmpfs|devpts/ && $5 !~ /^.etc/) $6 = $6 " " $(i + 3)
       print "mount " $5 ": " $6 }' /proc/self/mountinfo
for device in 'null 1 3' 'mem 1 1' 'kmsg 1 11' 'tun 10 200' 'fuse 10 229'; do
  # shellcheck disable=SC2086 # three words
  set -- $device
  mknod "/dev/made-$1" c "$2" "$3" && (true <"/dev/made-$1") 2>/dev/null && echo "device $1: opens"
done

# The network
hostname | show hostname
hostname -i | show 'address of the hostname'
show domainname </proc/sys/kernel/domainname
nslookup -type=a "$(hostname)" 2>&1 | sed -n '/^Name/,$s/^Address: //p' | show 'hostname in DNS'
for link in /sys/class/net/eth* /sys/class/net/lo; do show "MTU of ${link##*/}" <"$link/mtu"; done
ip -6 -o address | grep -c 'scope global' | show 'global IPv6 addresses'
ip -6 route | grep -c default | show 'IPv6 default routes'
ip route | grep -c '^default via' | show 'IPv4 default routes'
ping -c1 -W1 "$(ip route | awk '/^default/ { print $3 }')" >/dev/null 2>&1 && echo 'gateway: answers'
for name in ipv4/ip_unprivileged_port_start ipv4/ping_group_range ipv4/ip_local_port_range ipv4/ip_forward \
  ipv4/tcp_keepalive_time core/somaxconn ipv6/conf/lo/disable_ipv6 ipv6/conf/eth0/disable_ipv6 ipv6/bindv6only \
  ../kernel/shmmax ../kernel/msgmax ../fs/mqueue/msg_max; do
  show "sysctl ${name#../}" </proc/sys/net/$name
done
