"""Seven fixed days of the differential test (docs/internals/testing.md): Docker Compose and two boards must agree on each."""
import os

import pytest

from differential.comparison import Comparison
from differential.projects import GUEST, SHARED_FILES, STATIC_PREFIX, day_of
from lib.lab import CACHE

PUBLISHED = {"ports": ["810#:800#"]}
STATIC = {"networks": {"fixed": {"ipv4_address": STATIC_PREFIX + "#"}},
          "/networks": {"fixed": {"ipam": {"config": [{"subnet": "172.29.7.0/24"}]}}}}
DATA = {"volumes": ["@:/mnt/named", "./data:/mnt/relative"], "/volumes": {"@": {}}}
MEMORY = {"volumes": ["/media/memory/PROJECT-@:/mnt/absolute-memory"], "tmpfs": ["/mnt/tmpfs-owned:uid=1000,mode=700"]}

# Each day has the fragments of each service, and its events. An event hits the first service; `edit keys` drops its first fragment.
DAYS = {
    "names and ports": ([[PUBLISHED, {"container_name": "PROJECT-own-@"}], [PUBLISHED], [{"scale": 2}]], ["move tag", "pull", "crash"]),
    "static addresses": ([[STATIC, PUBLISHED], [STATIC], [STATIC]], ["add a service", "crash", "reboot", "edit keys"]),
    "shared network": ([[{"user": "1000"}, PUBLISHED], [{"network_mode": GUEST}], []], ["edit keys", "stop and start", "crash"]),
    "files": ([[DATA, MEMORY, {"env_file": ["app.env"]}], [{"scale": 2}, DATA]],
              ["edit files", "crash", "power cut", "remove and deploy"]),
    "devices": ([[{"user": "1000"}, DATA, {"ports": ["700#:700#/udp"]}], [PUBLISHED, {"environment": {"BIND": "hostname"}}]],
                ["edit keys", "crash"]),
    "finished service": ([[{"restart": "on-failure"}], []], ["finish", "deploy again", "finish", "stop and start", "stop container"]),
    "shared files": ([[SHARED_FILES[0], SHARED_FILES[3]], [*SHARED_FILES[4:]], [SHARED_FILES[2], *SHARED_FILES[4:]]],
                     ["add a service", "edit files"]),
}


@pytest.fixture(scope="module")
def comparison(lab):
    if not all(os.path.exists(f"{CACHE}/{path}") for path in ("bin/docker-compose", "host-programs/usr/sbin/dockerd")):
        pytest.skip("no Docker Compose here (./dev tools e2e; it needs micromamba)")
    return Comparison(lab, is_control=False)


@pytest.mark.parametrize("name", DAYS)
def test_both_sides_agree(comparison, name):
    services, events = DAYS[name]
    day = day_of(len(services) - events.count("add a service"), services, [], [(event, 0, {}) for event in events])
    differences = comparison.play(day, is_wanted=lambda _: True, stop_early=False)
    assert [f"{one.kind} [{one.service}, step {len(one.day)}] {one.error}" for one in differences] == []
