#!/usr/bin/env python3
"""Clients use a published port while daemons, the leader and other boards are lost."""
import sys
import time
sys.dont_write_bytecode = True

from lib.outside import Outside
from lib.programs import shell
from lib.suite import Suite
from lib.traffic import Traffic
from lib.waiting import expect, wait_for

MANAGERS, WORKERS = ("m1", "m2", "m3"), ("w1", "w2")
NODES = MANAGERS + WORKERS


def prepare(lab):
    manager = lab.form(MANAGERS, WORKERS)
    outside = Outside(lab)
    manager.es("service", "create", "-d", "--name", "web", "--replicas", "4", "--constraint",
               "node.role==worker", "--publish", "8080:80",
               *shell("trap exit TERM; httpd -f -p 80 -h /etc & wait"))
    tasks = {task["ID"][:12] for task in manager.wait_running("web", 4)}
    for name in NODES:
        page = f"http://{lab[name].ip}:8080/hostname"
        wait_for(f"each task through {name}", lambda page=page: tasks == {
            outside.run("curl", "-s", "--noproxy", "*", page) for _ in tasks})


suite = Suite(prepare)


@suite.test("no connection fails while daemons are killed and start again")
def daemons(lab):
    with Traffic(lab, NODES) as traffic:
        for name in NODES:
            lab[name].kill_daemon()
            lab[name].start_daemon()
            lab.wait_ready(NODES, len(MANAGERS))
        traffic.wait_for_successes(50)
    expect(not traffic.failures(), "no failure", traffic.failures())
    return traffic.summary()


@suite.test("no connection through another node fails when the leader loses its power")
def leader(lab):
    lost = lab.leader()
    others = [name for name in NODES if name != lost.name]
    with Traffic(lab, others) as traffic:
        lost.power_off()
        lab.wait_ready(others, len(MANAGERS) - 1)
        traffic.wait_for_successes(50)
    expect(not traffic.failures(), "no failure", traffic.failures())
    return traffic.summary()


@suite.test("connections avoid a board that has lost its power, even without a leader")
def board(lab):
    lab.leader().power_off()
    others = [name for name in NODES if lab[name].is_running and name != "w2"]
    with Traffic(lab, others) as traffic:
        lab["w2"].power_off()
        lost_at = time.monotonic()
        traffic.wait_for_successes(50)
        took = time.monotonic() - lost_at
        before = traffic.failures()
        traffic.wait_for_successes(200)
    expect(traffic.failures() == before, "no more failures", traffic.failures())
    return f"{traffic.summary()}, none after {took:.0f} s"


suite.run()
