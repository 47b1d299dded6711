"""Draws a project and a day in its life.

A day is a list of steps in plain JSON. Each has an `event`, the Compose file at that time as `document`, and the `edition` of the
project's other files. An event that hits one service names it as `service`. PROJECT and IMAGE are replaced when a day is played.
"""
import json
import operator

from hypothesis import strategies

SERVICES = ("app", "db", "web")
STATIC_PREFIX = "172.29.7.1"  # The number of the service follows.
INTERNET_CLIENT = "203.0.113.9"  # also in program.sh
GUEST = f"service:{SERVICES[0]}"  # This `network_mode` shares the network of the first service.
EVENTS = ("deploy again", "edit keys", "edit files", "move tag", "pull", "crash", "finish", "stop and start", "stop container",
          "reboot", "power cut", "remove and deploy", "add a service")

# In the tables, @ is the name of the service, and # its number. A key with a slash belongs to the top level; None removes a key.
# Without the short monitor period, each deploy would take five seconds longer.
BASE = {"image": "IMAGE", "command": "program serve @ #", "restart": "unless-stopped", "deploy": {"update_config": {"monitor": "100ms"}}}
PROCESS = (
    {"environment": {"PLAIN": "a b", "NUMBER": 7, "EMPTY": ""}},
    {"environment": {"ZONE": "${ZONE}", "FALLBACK": "${UNSET:-x}", "PRICE": "$$5", "BRACES": "{{ name }}"}},
    {"environment": {"FROM_IMAGE": "replaced", "TOKEN": "inline"}},
    {"env_file": ["app.env"]}, {"env_file": [{"path": "absent.env", "required": False}]},
    {"extends": {"file": "base.yaml", "service": "base"}},
    {"entrypoint": ["env", "ENTERED=1"]}, {"command": "program serve @ # 'a  b' \"$$c\""},
    {"user": "1000"}, {"user": "1000:2000"}, {"user": "nobody"}, {"group_add": ["44"]},
    {"working_dir": "/absent/directory"}, {"init": True}, {"tty": True, "stdin_open": True}, {"read_only": True},
    {"cap_add": ["NET_ADMIN"]}, {"cap_drop": ["ALL"]}, {"ipc": "host"}, {"security_opt": ["no-new-privileges:true"]},
    {"ulimits": {"nofile": {"soft": 500, "hard": 600}}}, {"oom_score_adj": 300}, {"shm_size": "32m"}, {"pid": "host"},
    {"devices": ["/dev/zero:/dev/meter"]}, {"mem_limit": "64m"}, {"labels": {"own.zone": "${ZONE}"}}, {"label_file": ["labels"]},
    {"logging": {"driver": "json-file", "options": {"max-size": "1m"}}},
    {"network_mode": "host"}, {"network_mode": "none"}, {"network_mode": "bridge"},
)
LIFE = (
    {"restart": "always"}, {"restart": "on-failure"}, {"restart": "no"}, {"restart": None}, {"pull_policy": "always"},
    {"deploy": {"replicas": 2}}, {"deploy": {"replicas": 2}, "/version": "3.8"}, {"/version": "3.8"},
    {"deploy": {"placement": {"constraints": ["node.platform.os == linux"]}}},
    {"deploy": {"placement": {"constraints": ["node.role == manager"]}}},
    {"scale": 2}, {"stop_signal": "SIGUSR1", "stop_grace_period": "3s"}, {"profiles": ["debug"]},
    {"healthcheck": {"test": "true", "interval": "1s"}},
    {"depends_on": {"app": {"condition": "service_started"}}}, {"depends_on": {"app": {"condition": "service_healthy"}}},
    {"depends_on": {"migrate": {"condition": "service_completed_successfully"}}, "volumes": ["schema:/mnt/schema"],
     "/services": {"migrate": {"image": "IMAGE", "command": "cp /version /schema/file", "volumes": ["schema:/schema"]}},
     "/volumes": {"schema": {}}},
)
NAMES = (
    {"container_name": "PROJECT-own-@"}, {"hostname": "host-@"}, {"links": ["app:link-app"]}, {"network_mode": GUEST},
    {"networks": {"default": {"aliases": ["alias-@"]}}},
    {"networks": {"back": {}}, "/networks": {"back": {"driver": "bridge"}}},
    {"networks": {"default": {}, "inner": {}}, "/networks": {"inner": {"internal": True}}},
    {"networks": {"fixed": {"ipv4_address": STATIC_PREFIX + "#"}},
     "/networks": {"fixed": {"ipam": {"config": [{"subnet": "172.29.7.0/24"}]}}}},
    {"extra_hosts": ["meter:192.0.2.7"]}, {"dns_search": ["home.test"], "dns_opt": ["rotate"]}, {"sysctls": {"net.core.somaxconn": 777}},
)
PORTS = (
    {"ports": ["810#:800#"]}, {"ports": ["127.0.0.1:820#:800#"]},
    {"ports": [{"published": "830#", "target": "800#", "mode": "host"}]}, {"expose": ["800#"]},
    {"ports": ["700#:700#/udp"]}, {"ports": ["710#:700#/udp"]}, {"ports": ["810#:800#"], "environment": {"BIND": "hostname"}},
)
FILES = (
    {"volumes": ["@:/mnt/named"], "/volumes": {"@": {}}}, {"volumes": ["shared:/mnt/shared"], "/volumes": {"shared": {}}},
    {"volumes": ["@-seeded:/mnt/seeded"], "/volumes": {"@-seeded": {}}}, {"volumes": ["/mnt/anonymous"]},
    {"volumes": ["./data:/mnt/relative"]}, {"volumes": ["./absent-@:/mnt/relative-absent"]}, {"volumes": ["./site:/mnt/relative-ro:ro"]},
    {"volumes": ["./@.conf:/mnt/relative-file"]}, {"volumes": ["./settings:/mnt/relative-file-ro:ro"]},
    {"volumes": ["/srv/PROJECT/data:/mnt/absolute"]}, {"volumes": ["/media/memory/PROJECT-@:/mnt/absolute-memory"]},
    {"tmpfs": ["/mnt/tmpfs"]}, {"tmpfs": ["/mnt/tmpfs-owned:uid=1000,mode=700"]},
    {"secrets": ["password"], "/secrets": {"password": {"file": "./password"}}},
    {"configs": [{"source": "rules", "target": "/mnt/config"}], "/configs": {"rules": {"file": "./rules"}}},
)
# Services see each other's files through these. Each side makes the directory `disk`.
SHARED_FILES = (
    {"volumes": ["/srv/PROJECT/apps/@:/mnt/nested"]}, {"volumes": ["/srv/PROJECT/apps:/mnt/parent"]},
    {"volumes": ["/srv/PROJECT/apps:/mnt/parent-ro:ro"]}, {"volumes": ["/srv/PROJECT/disk/@:/mnt/nested-in-device"]},
    {"volumes": ["/dev/shm/PROJECT:/mnt/shm"]}, {"volumes": ["/etc/PROJECT:/mnt/etc"]},
    {"volumes": ["memory:/mnt/memory"], "/volumes": {"memory": {"driver_opts": {"type": "tmpfs", "device": "tmpfs"}}}},
    {"volumes": ["disk:/mnt/device"], "/volumes": {"disk": {"driver_opts": {"type": "none", "o": "bind", "device": "/srv/PROJECT/disk"}}}},
)


def files_of(step):
    """Path -> text, for the directory of the project."""
    edition = step["edition"]
    plain = ("data/file", "site/file", "settings", "password", "rules", *(f"{name}.conf" for name in SERVICES))
    return {**dict.fromkeys(plain, f"edition {edition}\n"), "compose.yaml": json.dumps(step["document"]),
            ".env": f"ZONE=zone-{edition}\n", "app.env": f"TOKEN='a {edition}' # comment\nDERIVED=${{ZONE}}\n", "labels": "own.file=1\n",
            "base.yaml": "services: {base: {environment: {INHERITED: 'yes', PLAIN: base}}}\n"}


def merged(old, new):
    if isinstance(old, dict) and isinstance(new, dict):
        return {key: value for key, value in {**old, **{key: merged(old.get(key), new[key]) for key in new}}.items() if value is not None}
    if isinstance(old, list) and isinstance(new, list):
        return old + [one for one in new if one not in old]
    return new


def replica_count(service):
    return service.get("scale", service.get("deploy", {}).get("replicas", 1))


def conflicting_keys(name, service, first):
    """The keys that Compose would refuse beside the others. `first` is the service that links and dependencies name."""
    if name == SERVICES[0]:
        yield from ("links", "profiles")
    if name in service.get("depends_on", ()):
        yield "depends_on"
    if "network_mode" in service:
        yield from ("networks", "links")
    # With several networks, it is open which address the host name has.
    if "BIND" in service.get("environment", ()) and ("network_mode" in service or "networks" in service):
        yield "environment"
    if "network_mode" in first:
        yield "links"
    if service.get("network_mode") == GUEST:
        yield from ("ports", "expose", "hostname", "extra_hosts", "dns_search", "dns_opt", "sysctls", "scale")
    if service.get("network_mode") == "host":
        yield from ("sysctls", "scale")
    if "container_name" in service or "ports" in service or "fixed" in service.get("networks", ()):
        yield "scale"
    if "service_healthy" in str(service.get("depends_on")) and "healthcheck" not in first:
        yield "depends_on"


def document_of(fragments_by_service):
    services, top = {}, {}
    for number, (name, fragments) in enumerate(zip(SERVICES, fragments_by_service)):
        service = services[name] = {}
        for fragment in (BASE, *fragments):
            service = services[name] = merged(service, json.loads(json.dumps(fragment).replace("@", name).replace("#", str(number))))
        top = merged(top, {key[1:]: service.pop(key) for key in list(service) if key.startswith("/")})
        if service.get("network_mode") == GUEST and (number == 0 or replica_count(services[SERVICES[0]]) > 1):
            del service["network_mode"]
        for key in list(conflicting_keys(name, service, services[SERVICES[0]])):
            service.pop(key, None)
            if key == "scale":
                service["deploy"].pop("replicas", None)
    return merged({"services": services}, top)


def day_of(count, services, common, events):
    services, later = ([own + common for own in part] for part in (services[:count], services[count:]))
    day = [{"event": "deploy", "document": document_of(services), "edition": 1}]
    for event, number, fragment in events:
        if event is None:
            continue
        number %= len(services)
        if event == "edit keys":
            services[number] = services[number][1:] + [fragment]
        if event == "add a service" and later:
            services.append(later.pop(0))
        day.append({"event": event, "document": document_of(services), "edition": day[-1]["edition"] + (event == "edit files")})
        if event in ("crash", "finish", "stop container"):
            day[-1]["service"] = SERVICES[number]
    return day


def days():
    """The strategy. Its lists have fixed lengths, because most would otherwise be short; their elements shrink to {} or None.

    One fragment goes to all services, so that they often share a network or a volume.
    """
    def several(count, element):
        return strategies.lists(element, min_size=count, max_size=count)
    fragment = strategies.sampled_from(({},) + (PORTS + NAMES + FILES + LIFE) * 2 + PROCESS)
    kind = strategies.sampled_from((None, *EVENTS, "add a service"))
    event = strategies.tuples(kind, strategies.integers(0, len(SERVICES) - 1), fragment)
    service = strategies.builds(operator.add, several(6, fragment), several(2, strategies.sampled_from(({},) * 4 + SHARED_FILES)))
    return strategies.builds(day_of, strategies.sampled_from((1, 2, 2, 3)), several(len(SERVICES), service), several(1, fragment),
                             several(4, event))
