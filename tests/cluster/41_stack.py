#!/usr/bin/env python3
"""Docker's client deploys, updates and removes a stack with a secret, a config, a volume and health checks."""
import os
import sys
sys.dont_write_bytecode = True

from lib.outside import Outside
from lib.suite import Suite
from lib.waiting import expect, wait_for

# A web server needs a second to start. It answers with its version, its config and the answer of the database.
STACK = """
services:
  web:
    image: busybox
    init: true
    command: sh -c 'sleep 1; exec nc -ll -p PORT -e sh -c "echo VERSION \\$$(cat /site) \\$$(nc db 5432 </dev/null)"'
    configs: [site]
    ports: ["8080:80"]
    networks: [front, back]
    healthcheck: {test: "netstat -ltn | grep ':80 '", interval: 500ms, start_period: 5s, start_interval: 200ms}
    deploy:
      replicas: 2
      update_config: {order: start-first, failure_action: rollback, monitor: 1s}
      rollback_config: {monitor: 1s}
  db:
    image: busybox
    init: true
    command: sh -c 'cp -n /run/secrets/password /data; exec nc -ll -p 5432 -e cat /data/password'
    secrets: [{source: password, mode: 0400}]
    volumes: ["data:/data"]
    networks: [back]
    deploy:
      placement: {constraints: [node.hostname == w1]}
networks: {front: {}, back: {internal: true}}
volumes: {data: {}}
secrets: {password: {file: ./password}}
configs: {site: {file: ./site}}
"""


def prepare(lab):
    lab.form(managers=("m1",), workers=("w1", "w2"))
    lab.outside = Outside(lab)


suite = Suite(prepare)


def deploy(lab, version, port="80", password="hush"):
    stack = STACK.replace("VERSION", version).replace("PORT", port)
    for name, text in (("compose.yaml", stack), ("password", password), ("site", "shop")):
        with open(os.path.join(lab.folder, name), "w") as file:
            file.write(text)
    lab["m1"].docker("stack", "deploy", "-d", "-c", os.path.join(lab.folder, "compose.yaml"), "shop")


def answers_until(lab, state):
    """All that a client hears through any node until the update has this state."""
    answers = set()

    def has_state():
        answers.update(lab.outside.ask(board.ip, 8080) for board in lab.boards.values())
        return lab["m1"].get("/services/shop_web").get("UpdateStatus", {}).get("State") == state
    wait_for(state, has_state, 60)
    return answers


def wait_for_page(lab, page):
    lab["m1"].wait_running("shop_web", 2)
    wait_for(page, lambda: all(lab.outside.ask(board.ip, 8080) == page
                               for board in lab.boards.values() for _ in range(2)))


@suite.test("it answers through every node, and the same file again restarts nothing")
def first(lab):
    deploy(lab, "v1")
    wait_for_page(lab, "v1 shop hush")
    before = lab["m1"].docker("stack", "ps", "-q", "shop")
    deploy(lab, "v1")
    expect(lab["m1"].docker("stack", "ps", "-q", "shop") == before, "the same tasks", "others")


@suite.test("no request fails during a rolling update")
def update(lab):
    deploy(lab, "v2")
    answers = answers_until(lab, "completed")
    expect(answers <= {"v1 shop hush", "v2 shop hush"}, "only these two versions", answers)
    wait_for_page(lab, "v2 shop hush")


@suite.test("a version that never gets healthy gets no request, and is rolled back")
def rollback(lab):
    deploy(lab, "v3", port="81")
    answers = answers_until(lab, "rollback_completed")
    expect(answers == {"v2 shop hush"}, "only the version before", answers)


@suite.test("only its volume remains after its removal, and the next stack finds the data")
def remove(lab):
    manager = lab["m1"]
    manager.docker("stack", "rm", "shop")
    wait_for("the end of all tasks", lambda: not any(board.task_ids() for board in lab.boards.values()))
    for kind in ("service", "network", "secret", "config"):
        expect("shop" not in manager.docker(kind, "ls"), f"no {kind}", manager.docker(kind, "ls"))
    deploy(lab, "v4", password="other")
    wait_for_page(lab, "v4 shop hush")


suite.run()
