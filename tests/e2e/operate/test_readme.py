"""One short walk through the README: deploy, a bad release, rollback, mirror and backup.

A client outside the cluster judges each step by the pages that it gets. Other files test the details.
"""
from lib.backups import back_up, destroy, restore
from lib.waiting import wait_for

BOARDS = ("pi-1", "pi-2", "pi-3")
WEB_PORT, ORDERS_PORT = 8080, 8081
QUICKLY = "update_config: {parallelism: 2, monitor: 500ms}, rollback_config: {parallelism: 2, monitor: 500ms}"
COMPOSE = """
services:
  web:
    image: busybox
    init: true
    command: [sh, -c, "{program}"]
    ports: ["8080:8000"]
    deploy: {{replicas: 2, {settings}}}
  orders:
    image: busybox
    init: true
    command: httpd -f -p 8000 -h /data
    ports: ["8081:8000"]
    volumes: ["data:/data"]
    deploy: {{{quickly}}}
volumes:
  data:
"""


def join_others(first, token):
    for name in BOARDS[1:]:
        first.lab[name].es("join", token)
    first.lab.wait_ready(BOARDS, managers=3)


def form(lab):
    first, *_ = [lab.board(name) for name in BOARDS]
    tokens = [word for word in first.es("init").split() if word.startswith("ESWTKN-")]
    join_others(first, tokens[-1])
    first.es("image", "load", "-i", lab.image())
    return first


def server_of(page):
    return f"mkdir /www; echo {page} >/www/index.html; exec httpd -f -p 8000 -h /www"


def deploy(board, program, status=0):
    """A release that must fail has the default settings, as in the README. The others save time."""
    path = board.lab.write("compose.yaml", COMPOSE.format(program=program, quickly=QUICKLY, settings="" if status else QUICKLY))
    result = board.call("stack", "deploy", "-c", path, "shop", timeout=120)
    assert result.returncode == status, result.stdout + result.stderr
    return result.stdout + result.stderr


def expect_pages(lab, web, orders):
    """Asks each board that has power several times, so that a single task of another release shows."""
    def pages_at(port):
        return {lab.lan.page_at(board.ip, port) for board in lab.boards.values() if board.is_running for _ in range(8)}

    def are_served():
        assert (pages_at(WEB_PORT), pages_at(ORDERS_PORT)) == ({web}, {orders})
        return True
    wait_for("the pages", are_served, 60, interval=0.2)


def order(board, item):
    """No task writes to the volume by itself, so an empty one cannot pass for a copy."""
    board.es("exec", "shop_orders", "sh", "-c", f"printf '{item} ' >>/data/index.html")


def mirror(board):
    """Returns the board that has the volume."""
    board.es("volume", "update", "--label-add", "edgeswarm.volume.mirror=5m", "shop_data")
    (owner,) = wait_for("a complete mirror", lambda: [
        copy["Node"] for copy in board.get("/edgeswarm/v1/volumes/shop_data/copies")
        if any(one.get("Complete") for one in copy.get("Mirrors", []))], 60, interval=0.2)
    return board.lab[owner]


def test_walk_through_the_readme(lab):
    first = form(lab)
    deploy(first, server_of("one"))
    order(first, "tea")
    expect_pages(lab, "one", "tea")

    # A bad release fails with the output of its task, and the last good one serves.
    assert "a typo" in deploy(first, "printf 'a %s' typo; echo; exit 3", status=1)
    expect_pages(lab, "one", "tea")

    # A rollback skips the release that has failed, and takes no data back.
    deploy(first, server_of("two"))
    order(first, "milk")
    expect_pages(lab, "two", "tea milk")
    first.es("stack", "rollback", "shop", timeout=120)
    expect_pages(lab, "one", "tea milk")

    owner = mirror(first)
    backup = back_up(first)

    # The mirror outlives the card that has the volume.
    destroy(owner)
    wait_for("the loss to be noticed", lambda: lab.manager().nodes()[owner.name]["Status"] == "Down", 60, interval=0.2)
    lab.leader().es("volume", "promote", "shop_data")
    expect_pages(lab, "one", "tea milk")

    # The backup outlives all cards.
    destroy(*lab.boards.values())
    for board in lab.boards.values():
        board.power_on()
    restore(first, backup, wait_s=0)
    first.es("node", "rm", "--force", *(node["ID"] for node in first.get("/nodes") if not node.get("ManagerStatus")))
    join_others(first, first.es("join-token", "-q", "manager"))
    expect_pages(lab, "one", "tea milk")
