"""`depends_on` orders the start of a stack's services, and `stack deploy` waits with them."""
import json
import os

import pytest


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(("m1",), ())
    return lab


def deploy_args(lab, name, **services):
    common = {"image": "busybox", "stop_grace_period": "0s", "volumes": [f"{lab.directory}/marks:/marks"],
              "deploy": {"update_config": {"monitor": "1s"}}}
    os.makedirs(f"{lab.directory}/marks", exist_ok=True)
    text = json.dumps({"services": {key: {**common, **one} for key, one in services.items()}})
    return "stack", "deploy", "-c", lab.write("project/stack.yaml", text), name


def test_order(lab):
    """Each service appends its name when it is done or ready; the one-shot service runs once."""
    lab["m1"].es(*deploy_args(
        lab, "o",
        web={"command": "sh -c 'echo web >>/marks/order; sleep 1d'",
             "depends_on": {"migrate": {"condition": "service_completed_successfully"}, "absent": {"required": False}}},
        migrate={"command": "sh -c 'echo migrate >>/marks/order'", "depends_on": {"db": {"condition": "service_healthy"}}},
        db={"command": "sh -c 'sleep 2; echo db >>/marks/order; sleep 1d'",
            "healthcheck": {"test": "grep -q db /marks/order", "interval": "200ms", "retries": 100}}))
    with open(f"{lab.directory}/marks/order") as order:
        assert order.read().split() == ["db", "migrate", "web"]


def test_refusals(lab):
    board = lab["m1"]
    board.expect_refusal("dependency cycle", *deploy_args(lab, "r", a={"depends_on": ["b"]}, b={"depends_on": ["a"]}))
    board.expect_refusal("is not in the stack", *deploy_args(lab, "r", a={"depends_on": ["b"]}))
    board.es("service", "create", "-d", "--name", "a", "--depends-on", "b", "busybox", "sleep", "1d")
    board.expect_refusal("b -> a -> b", "service", "create", "-d", "--name", "b", "--depends-on", "a", "busybox")
