"""The commands for a stack with many mirrored volumes, and for volumes that belong together."""
import json

import pytest

from lib.advice import commands_in, follow_site_advice
from lib.outages import placing_on
from lib.status import problems
from lib.waiting import wait_for

pytestmark = pytest.mark.story


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(["m1"], ["w1"])
    return lab


def deploy(lab, stack, volumes_by_service, **keys):
    services = {name: {"image": "busybox", "init": True, "command": "sleep 9999", "volumes": [f"{one}:/{one}" for one in volumes], **keys}
                for name, volumes in volumes_by_service.items()}
    volumes = {one: {} for names in volumes_by_service.values() for one in names}
    lab["m1"].es("stack", "deploy", "-q", "-c", lab.write(f"{stack}/compose.yaml", json.dumps({"services": services, "volumes": volumes})),
                 stack, timeout=180)


def mirrors(manager):
    volumes = json.loads(manager.call("status", "--format", "json").stdout)["Volumes"]
    return {one["Name"]: [mirror["ID"] for mirror in one["Mirrors"]] for one in volumes if one.get("MirrorAgeSeconds") is not None}


def test_status_knows_the_age_of_each_mirror(lab):
    with placing_on(lab, "m1"):
        deploy(lab, "many", {f"s{i}": [f"v{i}-{k}" for k in range(6)] for i in range(7)}, **{"x-edgeswarm": {"mirror": "5m"}})
    wait_for("42 ages", lambda: len(mirrors(lab["m1"])) == 42, 120, 1)


def test_a_failed_removal_changes_no_mirror(lab):
    manager, worker = lab["m1"], lab["w1"]
    before = mirrors(manager)
    manager.es("service", "create", "--name", "many_agent", "--label", "com.docker.stack.namespace=many", "--mode", "global",
               "busybox", "sleep", "9999")
    worker.power_off()
    wait_for("a board that is down", lambda: ("node-down", "w1") in problems(manager), 60, 0.5)
    refused = manager.call("stack", "rm", "--volumes", "--force", "many", timeout=120)
    assert refused.returncode == 1 and "w1 is not ready" in " ".join(refused.stderr.split()), refused
    worker.power_on()
    wait_for("the same mirrors", lambda: mirrors(manager) == before, 120, 1)


def test_a_removal_leaves_no_mirror(lab):
    lab["m1"].es("stack", "rm", "--volumes", "--force", "many", timeout=180)
    assert [lab[name].es("volume", "ls", "-q").split() for name in ("m1", "w1")] == [[], []]
    assert "mirror_age" not in lab["w1"].get("/metrics").replace("# ", "")


def test_advice_names_all_volumes_of_a_task(lab):
    manager, worker = lab["m1"], lab["w1"]
    with placing_on(lab, "w1"):
        deploy(lab, "shop", {"db": ["data", "wal"]})
    assert follow_site_advice(manager, "mirrors").split()[:2] == ["shop_data", "shop_wal"]
    wait_for("both mirrors", lambda: len(mirrors(manager)) == 2, 60, 0.5)
    manager.es("volume", "abandon", "--force", "shop_data", "shop_wal")
    wait_for("a task on new volumes", lambda: manager.running("shop_db"), 60)

    def advice(kind):
        return [commands_in(one["Command"])[0] for (own, _), one in problems(manager).items() if own == kind]
    for kind in ("copy-set-aside", "mirror-set-aside"):
        first, _ = wait_for(kind, lambda: (found := advice(kind)) and len(found) == 2 and found[0] == found[1] and found, 60, 0.5)
        manager.es(*first)
        wait_for(f"the end of {kind}", lambda: not advice(kind), 60, 0.5)
    assert set(manager.es("volume", "ls", "-q").split() + worker.es("volume", "ls", "-q").split()) == {"shop_data", "shop_wal"}
