"""RabbitMQ and MariaDB name their files after the host. Both keep all that they have confirmed
(docs/internals/design/volumes.md#bindings)."""
import os
import subprocess
import sys

import pytest

from lib.lab import CACHE
from lib.outages import power_off_site
from lib.programs import shell
from lib.waiting import wait_for

ROOT = os.path.realpath(f"{CACHE}/stateful")
LIBRARIES = ":".join(f"{ROOT}{prefix}/lib/{os.uname().machine}-linux-gnu" for prefix in ("", "/usr"))
START_TIMEOUT_S = 120
MARIADB = f"""
options="--no-defaults --basedir={ROOT}/usr --datadir=/data/db --innodb-log-file-size=8M --innodb-buffer-pool-size=16M"
[ -d /data/db/mysql ] || {ROOT}/usr/bin/mariadb-install-db $options --force --skip-test-db
exec {ROOT}/usr/sbin/mariadbd $options --user=root --socket=/tmp/socket --log-bin --sync-binlog=1 --skip-grant-tables
"""
RABBITMQ = f"""
echo 'loopback_users = none' >/tmp/rabbitmq.conf
mkdir /tmp/bin; sed 's|/usr/lib/erlang|{ROOT}&|' {ROOT}/usr/lib/erlang/bin/erl >/tmp/bin/erl; chmod +x /tmp/bin/erl
export HOME=/data PATH=/tmp/bin:$PATH RABBITMQ_CONFIG_FILE=/tmp/rabbitmq.conf
export RABBITMQ_MNESIA_BASE=/data/mnesia RABBITMQ_LOGS=- RABBITMQ_LOG_BASE=/tmp RABBITMQ_ENABLED_PLUGINS_FILE=/tmp/plugins
{ROOT}/usr/lib/erlang/erts-*/bin/epmd -daemon
exec {ROOT}/usr/lib/rabbitmq/lib/rabbitmq_server-*/sbin/rabbitmq-server
"""
# Publishes one persistent message, waits for its confirmation, and prints the length of the queue.
PUBLISH = """
import pika, sys
channel = pika.BlockingConnection(pika.ConnectionParameters(sys.argv[1], socket_timeout=2, stack_timeout=5)).channel()
channel.confirm_delivery()
length = channel.queue_declare("orders", durable=True).method.message_count
channel.basic_publish("", "orders", b"order", pika.BasicProperties(delivery_mode=2))
print(length + 1)
"""
INSERT = "CREATE DATABASE IF NOT EXISTS shop; CREATE TABLE IF NOT EXISTS shop.orders (n INT); INSERT INTO shop.orders VALUES (1);" \
         "SELECT COUNT(*) FROM shop.orders"


def write_to_both(lab):
    """Adds a message and a row, and returns how many there are of each."""
    def run(*command):
        environment = {**os.environ, "LD_LIBRARY_PATH": LIBRARIES, "PYTHONPATH": f"{ROOT}/usr/lib/python3/dist-packages"}
        done = subprocess.run(lab.lan.machine.inside(*command, new_process_tree=False), env=environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr[-300:]
        return int(done.stdout)
    address = lab["m1"].ip
    return [wait_for("a write", lambda: run(*command), START_TIMEOUT_S, 1) for command in (
        (sys.executable, "-B", "-c", PUBLISH, address),
        (f"{ROOT}/usr/bin/mariadb", "--no-defaults", "--skip-ssl", "--connect-timeout=2", "-Nh", address, "-e", INSERT))]


def test_crash_update_drain_and_power_cut(lab):
    if not os.path.isdir(ROOT):
        pytest.skip("RabbitMQ and MariaDB are missing; run ./dev tools e2e")
    manager = lab.form(managers=("m1",), workers=("w1", "w2"))
    manager.es("node", "update", "--availability", "pause", "w2")
    programs = [f"--mount=type=bind,src={path},dst={path},readonly" for path in (ROOT, "/usr", "/lib", "/lib64") if os.path.isdir(path)]
    servers = {"queue": (5672, RABBITMQ), "db": (3306, MARIADB)}
    for name, (port, script) in servers.items():
        manager.es("service", "create", "-d", "--name", name, "--constraint", "node.role==worker", "--publish", f"{port}:{port}",
                   "--restart-delay", "0s", "--env", f"LD_LIBRARY_PATH={LIBRARIES}", "--mount", f"src={name},dst=/data", *programs,
                   *shell(script))

    def crash(name):
        lab["w1"].machine.run("kill", "-KILL", str(manager.running(name)[0]["Status"]["ContainerStatus"]["PID"]))

    def drain(name):
        manager.es("node", "update", "--availability", "active", "w2")
        manager.es("node", "update", "--availability", "drain", "w1")

    def history():
        """The logs of RabbitMQ tell a new host name or an empty volume from a loss in its own files."""
        return "".join(manager.call("service", *words, "queue").stdout for words in (["ps", "--no-trunc"], ["logs", "--raw"]))

    assert write_to_both(lab) == [1, 1]
    for count, event in enumerate((crash, lambda name: manager.es("service", "update", "-d", "--force", name), drain), 2):
        before = {name: manager.wait_running(name, 1)[0]["ID"] for name in servers}
        for name in servers:
            event(name)
        for name in servers:
            wait_for("a new task", lambda: {task["ID"] for task in manager.running(name)} - {before[name]}, START_TIMEOUT_S, 0.5)
        assert write_to_both(lab) == [count, count], history()
    assert set(manager.placement("db")) == {"w2"}
    power_off_site(lab)
    for board in lab.boards.values():
        board.power_on()
    assert write_to_both(lab) == [5, 5], history()
