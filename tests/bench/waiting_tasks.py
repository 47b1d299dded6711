"""Services whose tasks wait for ever, because no node has their label.

So benchmarks measure the managers and not containers.
"""
TASKS_PER_SERVICE = 50


def spec(name, replicas, labels=None):
    return {"Name": name, "Labels": labels or {}, "Mode": {"Replicated": {"Replicas": replicas}},
            "TaskTemplate": {"ContainerSpec": {"Image": "busybox:latest"},
                             "Placement": {"Constraints": ["node.labels.nowhere==1"]}}}


def post(board, target, body):
    status, response = board.request("POST", target, body)
    assert status in (200, 201), ("200 or 201", f"{status}: {response}")


def fill(board, begin, end):
    """Creates services for the tasks number `begin` to `end`."""
    while begin < end:
        replicas = min(TASKS_PER_SERVICE, end - begin)
        post(board, "/services/create", spec(f"s{begin}", replicas))
        begin += replicas
