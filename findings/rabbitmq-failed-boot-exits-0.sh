#!/bin/bash
# The start script of RabbitMQ 3.10.8 (Debian 12) ends with status 0 when the broker fails to boot, here because its AMQP port is
# in use. Outside systemd, the script runs the broker as a child, and discards its status. A container
# with this script as its command therefore counts as completed: the restart condition `on-failure` does not start it again.
# With RUNNING_UNDER_SYSTEMD set, the script executes the broker instead, and the status is 1.
#
# Seen:  default: BOOT FAILED, status 0
#        RUNNING_UNDER_SYSTEMD: BOOT FAILED, status 1
#
# Run it as root on Debian 12. It fails if the behaviour changes.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p archives/partial bin
apt-get -qq -o Dir::Cache::Archives="$work/archives" -o APT::Sandbox::User=root --download-only --no-install-recommends \
  install rabbitmq-server=3.10.8-1.1+deb12u1 erlang-base=1:25.2.3+dfsg-1+deb12u4 >/dev/null
for package in archives/*.deb; do dpkg -x "$package" root; done
sed "s|/usr/lib/erlang|$work/root&|" root/usr/lib/erlang/bin/erl >bin/erl
chmod +x bin/erl
export HOME=$work PATH=$work/bin:$PATH RABBITMQ_NODENAME=rabbit@localhost RABBITMQ_MNESIA_BASE=$work/mnesia RABBITMQ_LOGS=-
export RABBITMQ_LOG_BASE=$work RABBITMQ_ENABLED_PLUGINS_FILE=$work/plugins RABBITMQ_CONFIG_FILE=$work/rabbitmq.conf
: >rabbitmq.conf

# Starts the broker in new namespaces, in which a second epmd holds the AMQP port. Arguments are variables for it.
boot() {
  # shellcheck disable=SC2016 # the inner shell expands these
  unshare --net --pid --fork sh -c 'ip link set lo up
    for port in 4369 5672; do root/usr/lib/erlang/erts-*/bin/epmd -daemon -port $port; done
    env "$@" root/usr/lib/rabbitmq/lib/rabbitmq_server-*/sbin/rabbitmq-server >log 2>&1 </dev/null
    status=$?
    echo "$(grep -m1 -o "BOOT FAILED" log), status $status"' sh "$@"
}
by_default=$(boot)
under_systemd=$(boot RUNNING_UNDER_SYSTEMD=1)
echo "default: $by_default"
echo "RUNNING_UNDER_SYSTEMD: $under_systemd"
[[ $by_default == 'BOOT FAILED, status 0' && $under_systemd == 'BOOT FAILED, status 1' ]]
