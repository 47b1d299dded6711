"""Many large objects at once: acknowledged ones are there, and only those that do not fit are
refused."""
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib.waiting import wait_for

pytestmark = pytest.mark.usefixtures("empty_cluster")

MANAGERS = ("m1", "m2", "m3")
CLIENTS = 40
SERVICE_BYTES = 480_000
LABEL_BYTES = 3_000_000
FULL_SERVICES = 80  # more than fit into 32 MiB


@pytest.fixture(scope="module")
def lab(lab):
    lab.form(managers=MANAGERS, workers=())
    return lab


def create(board, name, padding):
    return board.request("POST", "/services/create", {
        "Name": name, "Mode": {"Replicated": {"Replicas": 0}},
        "TaskTemplate": {"ContainerSpec": {"Image": "busybox", "Env": ["X=" + "x" * padding]}}},
        timeout=60)


def label(board, node, size):
    seen = board.get("/nodes/" + node)
    spec = seen["Spec"]
    spec.setdefault("Labels", {})["huge"] = "h" * size
    return board.request("POST", f"/nodes/{seen['ID']}/update?version={seen['Version']['Index']}",
                         spec, timeout=60)


def missing_on(board, names):
    """The services that this board does not know."""
    return [name for name in names if board.request("GET", "/services/" + name)[0] != 200]


def test_concurrent_large_writes(lab):
    """Forty clients create large services beside a label that can never fit."""
    names = [f"large{i}" for i in range(CLIENTS)]
    with ThreadPoolExecutor(CLIENTS + 4) as pool:
        made = {name: pool.submit(create, lab[MANAGERS[i % 3]], name, SERVICE_BYTES)
                for i, name in enumerate(names)}
        labels = [pool.submit(label, lab[name], name, LABEL_BYTES) for name in MANAGERS]
        responses = {name: future.result() for name, future in made.items()}
        refusals = [future.result() for future in labels]
    for status, response in refusals:
        assert status == 400 and "bytes; the limit is" in response["message"], f"{status}: {response}"
    acknowledged = [name for name, (status, _) in responses.items() if status == 201]
    refused = {name: response for name, response in responses.items() if response[0] != 201}
    # A busy machine may lose its leader. Then it says so and acknowledges nothing.
    assert all(status == 503 for status, _ in refused.values()), ("201 or 503", str(refused)[:500])
    assert len(acknowledged) > 0, str(refused)[:500]
    for name in MANAGERS:
        wait_for(f"every acknowledged service on {name}",
                 lambda name=name: not missing_on(lab[name], acknowledged))
    for name in MANAGERS:
        lab[name].kill_daemon()
    for name in MANAGERS:
        lab[name].start_daemon()
    lab.wait_ready(MANAGERS, 3)
    for name in MANAGERS:
        wait_for(f"every acknowledged service on {name} after a restart of all",
                 lambda name=name: not missing_on(lab[name], acknowledged))
    print(f"{len(acknowledged)} of {CLIENTS} services of {SERVICE_BYTES} bytes acknowledged")


def test_too_large(lab):
    """A specification that is too large is refused with its name, its size and the limit."""
    status, response = create(lab["m2"], "monster", 1_000_000)
    assert (status == 400 and response["message"].startswith("service monster would have")
            and "the limit is 524288" in response["message"]), ("the sentence", response)


def create_with_retries(board, name):
    """Tries again while a busy machine has no leader. 409: an earlier attempt created the
    service."""
    def attempt():
        status, body = create(board, name, SERVICE_BYTES)
        return None if status == 503 else (status, body)
    return wait_for(f"a response about {name}", attempt, 60)


def test_state_size_limit(lab):
    """A full cluster refuses more data, and a new manager gets all of it."""
    names = [f"full{i}" for i in range(FULL_SERVICES)]
    with ThreadPoolExecutor(4) as pool:
        responses = dict(zip(names, pool.map(lambda name: create_with_retries(lab["m1"], name), names)))
    made = [name for name, (status, _) in responses.items() if status in (201, 409)]
    refused = [response for name, response in responses.items() if name not in made]
    assert refused and all(status == 429
                           and "remove services that you do not need" in response["message"] for status, response in refused), \
        ("429 and what to do", str(refused)[:500])
    joiner = lab.board("m4")
    joiner.es("join", lab["m1"].es("join-token", "-q", "manager"))
    wait_for("every service on the new manager", lambda: not missing_on(joiner, made), 60)
    for name in made[:2]:
        status, response = lab["m2"].request("DELETE", "/services/" + name)
        assert status == 200, f"{status}: {response}"
    wait_for("space for one more", lambda: create_with_retries(joiner, "one-more")[0] in (201, 409))
    print(f"{len(made)} services of {SERVICE_BYTES} bytes")
