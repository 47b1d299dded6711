"""The checks that walk the README. Its commands run on the first board, because the laptop has no client."""
import http.client
import re
import socket
import time

from lib.waiting import TIMEOUT_SCALE

from . import image
from .cluster import PORT, STACK, Traffic, pages_at, service_of, status_of
from .outcomes import Failed, NotTested, wait_for
from .terminal import uninterrupted

MEMORY_LIMIT_MIB = 32
COMPOSE_FILE = """services:
  web:
    image: {image}
    ports: ["{port}:8000"]
    deploy: {{replicas: {replicas}, update_config: {{order: start-first}}}}
"""
# The dashboard prints its address, and ends with this script.
DASHBOARD_SCRIPT = """
edgeswarm dashboard >$work/dashboard.txt 2>&1 &
trap "kill $!" EXIT
until url=$(grep -Eo '[0-9]+/[0-9a-f]+/$' $work/dashboard.txt); do kill -0 $!; sleep 1; done
perl $work/workload.pl fetch 127.0.0.1 ${url%%/*} 60 /${url#*/}"""


def doctor(_, board):
    output = board.edgeswarm("doctor", codes=(0, 1))
    lines = re.findall(r"^(ok|note|WRONG) +([a-z]+(?: [a-z]+)?)  ", output, re.M)
    if not lines:
        raise Failed("it printed no findings", output)
    wrong = {topic for word, topic in lines if word == "WRONG"}
    # Without a cmdline.txt, nothing can give the kernel its controllers. The memory limit is then "not tested".
    if faults := wrong if "cmdline_file" in board.facts else wrong - {"cmdline", "cgroups"}:
        raise Failed(f"it finds fault with: {', '.join(sorted(faults))}", re.sub(r"(?m)^(ok|note) .*\n?", "", output))
    if wrong:
        raise NotTested("the kernel lacks cgroup controllers; doctor finds no other fault")
    return "it finds no fault"


def make_images(cluster):
    sources = {board.facts["architecture"]: board for board in cluster.boards}
    layers = {architecture: image.base_layer(board) for architecture, board in sources.items()}
    for version in (1, 2):
        archive = image.archive_of(layers, version)
        cluster.first.upload(f"image-{version}.tar", archive)
    return f"{len(archive) / 1e6:.0f} MB"


def expect_version(cluster, version):
    def has_version():
        return {page.version for page in pages_at(cluster.first.address, cluster.first, 2 * cluster.replicas)} == {str(version)}

    wait_for(f"version {version} at the published port", has_version, 20)


def deploy(cluster, version):
    work_dir = cluster.first.facts["work_dir"]
    compose_file = COMPOSE_FILE.format(image=f"{image.NAME}:{version}", port=PORT, replicas=cluster.replicas)
    cluster.first.upload("compose.yaml", compose_file.encode())
    began_s = time.monotonic()
    with uninterrupted():
        cluster.first.edgeswarm("image load", "-i", f"{work_dir}/image-{version}.tar")
    loaded_s = time.monotonic()
    cluster.first.edgeswarm("stack deploy", "-c", f"{work_dir}/compose.yaml", "--wait-timeout", f"{120 * TIMEOUT_SCALE:.0f}s", STACK,
                            timeout_s=600)
    return f"{loaded_s - began_s:.1f} s to load the image, and {time.monotonic() - loaded_s:.1f} s to deploy {cluster.replicas} tasks"


def first_deploy(cluster):
    return deploy(cluster, 1)


def published_port(cluster, board):
    client = cluster.neighbour_of(board)
    wait_for("an answer of each task",
             lambda: len({page.task for page in pages_at(board.address, client, 4 * cluster.replicas)}) == cluster.replicas, 20)
    return f"{client.label} reaches all tasks through it"


def port_from_laptop(cluster):
    for board in cluster.boards:
        try:
            socket.create_connection((board.address, 22), 5 * TIMEOUT_SCALE).close()
        except OSError:
            raise NotTested(f"the laptop has no direct way to {board.label}") from None
        connection = http.client.HTTPConnection(board.address, PORT, timeout=10 * TIMEOUT_SCALE)
        try:
            connection.request("GET", "/")
            connection.getresponse().read()
        except (OSError, http.client.HTTPException) as error:
            raise Failed(f"{board.label} does not answer", str(error)) from None
    return "each board answers"


def update(cluster):
    with Traffic(cluster.first.address, cluster.boards[-1]) as traffic:
        times = deploy(cluster, 2)
    expect_version(cluster, 2)
    return f"{times}; {traffic.summary}"


def rollback(cluster):
    began_s = time.monotonic()
    cluster.first.edgeswarm("stack rollback", STACK, timeout_s=600)
    duration_s = time.monotonic() - began_s
    expect_version(cluster, 1)
    return f"{duration_s:.1f} s"


def scale(cluster):
    """This also ends the trial of the release, whose end could otherwise be written while the boards should be idle."""
    cluster.replicas += 1
    cluster.first.edgeswarm("service scale", f"{STACK}_web={cluster.replicas}")
    published_port(cluster, cluster.first)
    return f"{cluster.replicas} tasks answer"


def exec_and_logs(cluster, board):
    """Later checks use the service that this one creates."""
    name = service_of(board)
    cluster.first.edgeswarm("service create", "--name", name, "--constraint", f"node.id=={board.node_id}", "--network", f"{STACK}_default",
                            "--limit-memory", f"{MEMORY_LIMIT_MIB}m", "--mount", f"source={name},target=/data", f"{image.NAME}:1")
    if (output := cluster.in_task(board, "show", "/version")) != "1":
        raise Failed("`edgeswarm exec` has the wrong output", output)
    wait_for("the task's log", lambda: "listening" in cluster.first.edgeswarm("service logs", name), 20)
    return "both reach a task there"


def dashboard(cluster):
    if "<html" not in (page := cluster.first.run("`edgeswarm dashboard`", DASHBOARD_SCRIPT)):
        raise Failed("its answer is no page", page)
    return "it serves its page"


def status(cluster):
    def summary():
        problems = status_of(cluster.first)["Problems"]
        errors, warnings = (", ".join(sorted({one["Kind"] for one in problems if one["Severity"] == severity}))
                            for severity in ("error", "warning"))
        if errors:
            raise Failed(errors, "\n".join(f"{one['Name']}: {one['Cause']}" for one in problems))
        return f"no errors; warnings: {warnings}" if warnings else "no problems"

    return wait_for("a status without errors", summary, 20)


def remove_stack(cluster):
    cluster.first.edgeswarm("service rm", *map(service_of, cluster.boards))  # they use its network
    cluster.first.edgeswarm("stack rm", STACK)
    for board in cluster.boards:
        wait_for(f"the end of the tasks on {board.label}",
                 lambda: f"{STACK}-web" not in board.edgeswarm("ps", "--format", "{{.Names}}"))
    return "its tasks have ended"
