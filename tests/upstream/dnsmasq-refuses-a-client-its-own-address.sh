#!/bin/bash
# dnsmasq 2.90 pings an address for which it has no lease before it offers it, and does not check who replies. So a client that still
# uses the address for which it asks gets another one, also from an authoritative server. The ping has 48 bytes, by which
# platform/linux/dataplane/firewall.cpp knows it.
#
# Seen:  unused: a ping of 48 bytes, the same address
#        in use: a ping of 48 bytes, another address
#
# Run it as root on Debian 12 for amd64. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p archives/partial
apt-get -qq -o Dir::Cache="$work" -o Dir::State::status=/dev/null -o APT::Sandbox::User=root -o Debug::NoLocking=1 --download-only \
  --no-install-recommends install 'dnsmasq-base=2.90-*' 'busybox=1:1.35.0-*' >/dev/null
rm archives/libc6_*
for package in archives/*.deb; do dpkg -x "$package" root; done

cat >sniff.py <<'END'
import socket
link = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x0800))
link.settimeout(30)
while (packet := link.recv(2000))[9] != socket.IPPROTO_ICMP:
    pass
print(len(packet))
END
cat >inside <<'END'
export LD_LIBRARY_PATH=root/lib/x86_64-linux-gnu:root/usr/lib/x86_64-linux-gnu
mount -t tmpfs tmpfs /run; ip netns add client
ip link add lan type veth peer name eth0 address 02:00:00:00:00:07 netns client
ip address add 192.0.2.1/24 dev lan; ip link set lan up; ip -n client link set eth0 up
ip neighbour add 192.0.2.107 lladdr 02:00:00:00:00:07 dev lan # so that the ping is seen in both cases
[ "$1" = unused ] || ip -n client address add 192.0.2.107/24 dev eth0
root/usr/sbin/dnsmasq -d -p0 -C /dev/null --dhcp-authoritative --leasefile-ro --dhcp-range=192.0.2.100,192.0.2.199 2>/dev/null &
ip netns exec client python3 sniff.py >size &
sleep 3
ip netns exec client root/bin/busybox udhcpc -fnq -t 5 -s /bin/true -r 192.0.2.107 >log 2>&1
wait $!
if grep -q 'lease of 192.0.2.107 ' log; then lease="the same"; else lease=another; fi
echo "$1: a ping of $(cat size) bytes, $lease address"
END
seen=$(for state in unused "in use"; do unshare --net --mount --pid --fork --mount-proc bash -e inside "$state"; done)
echo "$seen"
[[ $seen == $'unused: a ping of 48 bytes, the same address\nin use: a ping of 48 bytes, another address' ]]
