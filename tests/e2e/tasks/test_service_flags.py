"""Each flag of `docker service create` has an effect or is refused, with both clients.

docs/guide/reference/service-flags.md is made from the tables below. ES_REWRITE=1 updates it.
"""
import glob
import os
import re
import shlex

import pytest

from lib.documents import flatten
from lib.lab import ROOT
from lib.tasks import output_of
from lib.waiting import wait_for

pytestmark = pytest.mark.docker(28)

# Flag, a command in the container, and its output.
CONTAINER_FLAGS = (
    ("--cap-add NET_ADMIN", "ip link set lo mtu 9000 && echo allowed", "allowed"),
    ("--cap-drop CHOWN", "chown 1 /tmp 2>&- || echo denied", "denied"),
    ("--env A=1", "echo $A", "1"),
    ("--env-file LAB/variables", "echo $B", "2"),
    ("--entrypoint 'env C=3'", "echo $C", "3"),
    ("--generic-resource radio=1", "echo $DOCKER_RESOURCE_RADIO", "1"),
    ("--group 77", "id -G", "0 77"),
    ("--host pump:10.1.2.3", "echo $(grep pump /etc/hosts)", "10.1.2.3 pump"),
    ("--hostname pump", "hostname", "pump"),
    ("--init", "echo $PPID", "1"),
    ("--label tier=web -e 'T={{index .Service.Labels \"tier\"}}'", "echo $T", "web"),
    ("--name pump -e N={{.Service.Name}}", "echo $N", "pump"),
    ("--oom-score-adj 500", "cat /proc/self/oom_score_adj", "500"),
    ("--read-only", "touch /a 2>&- || echo denied", "denied"),
    ("--sysctl net.core.somaxconn=99", "cat /proc/sys/net/core/somaxconn", "99"),
    ("--tty", "[ -t 1 ] && echo terminal", "terminal"),
    ("--ulimit nofile=100:200", "echo $(ulimit -Sn) $(ulimit -Hn)", "100 200"),
    ("--user nobody:daemon", "echo $(id -u) $(id -g)", "65534 1"),
    ("--workdir /new", "pwd", "/new"),
)

# Flag, the field that it sets, and the scenario that shows the effect of this field.
UPDATE_FLAGS = (("delay 7s", "Delay=7000000000", "update_parallelism", "rollback_start_first"),
                ("failure-action continue", "FailureAction=continue", "update_continue", "rollback_continue"),
                ("max-failure-ratio 0.5", "MaxFailureRatio=0.5", "update_ratio", "rollback_ratio"),
                ("monitor 7s", "Monitor=7000000000", "update_monitor", "rollback_start_first"),
                ("order start-first", "Order=start-first", "update_start_first", "rollback_start_first"),
                ("parallelism 7", "Parallelism=7", "update_parallelism", "rollback"))
ORCHESTRATION_FLAGS = (
    ("--constraint node.labels.a==b", "Constraints/0=node.labels.a==b", "constraint_labels"),
    ("--max-concurrent 7 --mode replicated-job", "MaxConcurrent=7", "job_replicated"),
    ("--mode replicated-job", "ReplicatedJob/TotalCompletions=1", "job_replicated"),
    ("--placement-pref spread=node.labels.a", "SpreadDescriptor=node.labels.a", "spread_preference"),
    ("--replicas 7", "Replicated/Replicas=7", "scale_slots"),
    ("--replicas-max-per-node 7", "MaxReplicas=7", "max_per_node"),
    ("--reserve-cpu 0.5", "Reservations/NanoCPUs=500000000", "reservations_cpu"),
    ("--reserve-memory 8M", "Reservations/MemoryBytes=8388608", "reservations_exact"),
    ("--restart-condition none", "RestartPolicy/Condition=none", "restart_condition"),
    ("--restart-delay 7s", "RestartPolicy/Delay=7000000000", "restart_delay_given"),
    ("--restart-max-attempts 7", "RestartPolicy/MaxAttempts=7", "restart_attempts"),
    ("--restart-window 7s", "RestartPolicy/Window=7000000000", "restart_window"),
    *((f"--update-{flag}", f"UpdateConfig/{field}", scenario) for flag, field, scenario, _ in UPDATE_FLAGS),
    *((f"--rollback-{flag}", f"RollbackConfig/{field}", scenario) for flag, field, _, scenario in UPDATE_FLAGS),
)

REFUSED_FLAGS = (
    ("--credential-spec file://a", "credential", "refused: only for Windows"),
    ("--isolation hyperv", "isolation", "refused: only for Windows"),
    ("--log-driver syslog", "syslog", "works with `memory`, `local`, `json-file`, `journald` and `none`; others are refused"),
)

# What is missing of a flag that works, a value that needs it, and a word of the refusal.
PARTLY_SUPPORTED = {
    "--generic-resource": ("named resources are refused", "radio=first", "resource"),
    "--mount": ("subpaths, images and volume plugins are refused", "source=a,target=/a,volume-subpath=b", "subpath"),
    "--network": ("`driver-opt` is refused", "name=host,driver-opt=a=b", "opt"),
}

THIS_FILE = "tasks/test_service_flags.py"
TESTED_ELSEWHERE = {
    "tasks/test_limits.py": "limit-cpu limit-memory limit-pids",
    "network/test_task_networks.py": "network",
    "network/test_service_discovery.py": "dns dns-option dns-search endpoint-mode",
    "network/test_published_ports.py": "publish stop-grace-period stop-signal",
    "tasks/test_health.py": "health-cmd health-interval health-retries health-start-interval health-start-period "
                            "health-timeout no-healthcheck",
    "tasks/test_secrets.py": "config secret",
    "storage/test_volumes.py": "mount",
    "images/test_registries.py": "with-registry-auth",
    THIS_FILE: "container-label detach log-opt no-resolve-image quiet",
}


@pytest.fixture(scope="module")
def lab(lab):
    lab.write("variables", "B=2\n")
    lab.form(("m1",), (), flags=("--node-generic-resource", "radio=9"))
    return lab


def cases(lab, table):
    return [(client, shlex.split(flag.replace("LAB", lab.directory)), *rest)
            for flag, *rest in table for client in (lab["m1"].docker, lab["m1"].es)]


def test_container_flags(lab):
    """Flags with an effect inside the container."""
    for client, args, command, wanted in cases(lab, CONTAINER_FLAGS):
        seen = output_of(client, *args, "busybox", "sh", "-c", command)
        assert seen == [wanted], f"expected {wanted!r} with {args}"


def test_orchestration_flags(lab):
    """Flags for placement, restarts and updates."""
    for client, args, field, _ in cases(lab, ORCHESTRATION_FLAGS):
        service = client("service", "create", "--detach", *args, "--constraint", "node.role==worker", "busybox")
        seen = flatten(lab["m1"].get(f"/services/{service}")["Spec"])
        assert any(leaf.endswith("/" + field) for leaf in seen), seen


def test_other_flags(lab):
    """Flags for logs, containers and the client itself."""
    board = lab["m1"]
    for client in (board.docker, board.es):
        service = client("service", "create", "--quiet", "--no-resolve-image", "--container-label", f"by={client.__name__}",
                         "--update-monitor", "1ms", "--init", "busybox", "sleep", "1d")
        (task,) = board.running(service)
        assert board.docker("ps", "-q", "-f", f"label=by={client.__name__}") == task["ID"][:12]
        assert task["Spec"].get("Placement", {}).get("Platforms") is None
        for driver in ("json-file", "memory"):
            kept = output_of(client, "--log-driver", driver, "--log-opt", "max-size=100k", "busybox", "seq", "1000001", "1100000")
            assert kept[-1] == "1100000" and len(kept) < 50_000, len(kept)
            # output_of() has removed the service, and a log on disk goes with its task.
            assert driver != "memory" or board.files_with(kept[-2]) == []
            wait_for("no log on disk", lambda kept=kept: board.files_with(kept[-2]) == [])


def test_refused_flags(lab):
    """Flags that are refused."""
    parts = [(f"{flag} {value}", reason, None) for flag, (_, value, reason) in PARTLY_SUPPORTED.items()]
    for flag, reason, _ in (*REFUSED_FLAGS, *parts):
        args = ("service", "create", "-d", *flag.split(), "busybox")
        for result in (lab["m1"].docker(*args, check=False), lab["m1"].call(*args)):
            assert result.returncode != 0 and reason in result.stderr.lower()


def read(path):
    with open(os.path.join(ROOT, path)) as file:
        return file.read()


def test_document(lab):
    """The page lists all flags of Docker's client."""
    rows = {flag.split()[0]: "works" for flag, _, _ in CONTAINER_FLAGS}
    rows |= {flag.split()[0]: verdict for flag, _, verdict in REFUSED_FLAGS}
    for flag, _, scenario in ORCHESTRATION_FLAGS:
        (path,) = glob.glob(f"tests/scenario/cluster/*/{scenario}.txt", root_dir=ROOT)
        assert "expect" in read(path)
        rows[flag.split()[0]] = "works"
    for script, flags in TESTED_ELSEWHERE.items():
        for flag in flags.split():
            assert f'"--{flag}"' in read(f"tests/e2e/{script}"), f"expected --{flag} in {script}"
            rows[f"--{flag}"] = "works"
    for flag, (limit, _, _) in PARTLY_SUPPORTED.items():
        rows[flag] = f"works; {limit}"
    rows["--log-opt"] = "works with `max-size` and `max-file`; others are refused, or ignored with a warning"
    known = re.findall(r"^  (?:-\w,|   ) (--[\w-]+)", lab["m1"].docker("service", "create", "--help"), re.M)
    assert set(known) - set(rows) == set()
    working = ", ".join(f"`{flag}`" for flag in sorted(rows) if rows[flag] == "works")
    text = (f"# Flags of `service create`\n\n`tests/e2e/{THIS_FILE}` makes this page, and checks it against "
            f"`docker service create --help`.\n\nThese flags work: {working}.\n\nThe others have limits:\n\n"
            "| Flag | In edgeswarm |\n|---|---|\n"
            + "".join(f"| `{flag}` | {verdict} |\n" for flag, verdict in sorted(rows.items()) if verdict != "works"))
    if os.environ.get("ES_REWRITE"):
        lab.write(f"{ROOT}/docs/guide/reference/service-flags.md", text)
    assert read("docs/guide/reference/service-flags.md") == text, "expected the present table"
