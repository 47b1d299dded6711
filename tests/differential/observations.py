"""What programs and clients see on one side, in terms that do not depend on its IDs and addresses."""
import collections
import contextlib
import http.client
import re

from lib.waiting import TIMEOUT_SCALE

from .projects import GUEST, INTERNET_CLIENT, SERVICES, STATIC_PREFIX
from .udp_peers import seen_by_udp_peers

LABELS = ("own.zone", "own.file", "com.docker.compose.project", "com.docker.compose.service")


def observe(side, step):
    """Returns (service, aspect) -> text, without empty values. Replicas that disagree give a list."""
    services = step["document"]["services"]
    containers = side.containers()
    running = [one.service for one in containers]
    seen = collections.defaultdict(set, {(name, "running"): {str(running.count(name))} for name in services})
    targets = " ".join(target for name in services if name in running for target in targets_of(side, name, services))
    for container in containers:
        name = container.service
        for aspect, value in (*seen_by_program(side, name, container, services, targets), *seen_in_api(side, name, container, services),
                              *seen_at_ports(side, name, services.get(name, {})),
                              *seen_by_udp_peers(side, name, container, services.get(name, {}))):
            seen[name, aspect].add(anonymous(side, value))
    namespaces = {name: seen.pop((name, "namespace"), None) for name in SERVICES}
    for name in running:
        if services.get(name, {}).get("network_mode") == GUEST:
            seen[name, "owner's network"].add("shared" if namespaces[name] == namespaces[SERVICES[0]] else "lost")
    return {(name, "command"): "fails" for name in [step.get("service", SERVICES[0])] if side.error} | {
        key: ", ".join(sorted(values)) for key, values in seen.items() if any(values)}


def anonymous(side, text):
    text = re.sub(r"\b([0-9a-z]{25}|[0-9a-z]{12})\b", "ID", text.replace(side.project, "PROJECT"))
    return "BOARD" if text in (board.name for board in side.boards) else text


def container_name(side, name, services):
    return services.get(name, {}).get("container_name", f"PROJECT-{name}-1").replace("PROJECT", side.project)


def targets_of(side, name, services):
    """The arguments of `look` in program.sh for each way to name this service."""
    number = SERVICES.index(name)
    hosts = {"service": name, "container": container_name(side, name, services)}
    optional = {"hostname": f"host-{name}", "alias": f"alias-{name}", "link": f"link-{name}", "static": f"{STATIC_PREFIX}{number}"}
    hosts.update((kind, host) for kind, host in optional.items() if host in str(services))
    return [f"{kind}:{name}={host}:800{number}" for kind, host in hosts.items()]


def network_owner(name, services):
    """The service in whose network namespace this one runs."""
    return SERVICES[0] if services.get(name, {}).get("network_mode") == GUEST else name


def seen_by_program(side, name, container, services, targets):
    answer = side.ask(container, f"look {targets}")
    yield "process", "same" if answer.pop("start") in side.starts else "new"
    owner = network_owner(name, services)
    static_address = f"{STATIC_PREFIX}{SERVICES.index(owner)}"
    addresses = answer.pop("addresses").split()
    if "network_mode" in services[name]:
        del answer["default source"]
    elif side.has_random_host_address and len(services[name].get("networks", ())) > 1:
        answer["default source"] = "that of the host name"  # This is what edgeswarm promises.
    if "fixed" in services[owner].get("networks", ()):
        yield "interface address", "static address" if static_address in addresses else "own address"
        addresses.append(static_address)
    for aspect, value in answer.items():
        if aspect.startswith("reach ") and value:
            value, peer = value.split()
            # With a name, it is open which of several networks carries the connection.
            is_static = aspect.startswith("reach static") and peer == static_address
            kind = "static address" if is_static else "own address" if peer in addresses else "other"
            yield aspect.replace("reach", "peer").replace(f":{owner}", ":itself"), kind
        yield aspect, value


def seen_in_api(side, name, container, services):
    details = container.board.get(f"/containers/{container.id}/json")
    yield "lookup on the first board", str(side.first.request("GET", f"/containers/{container.id}/json")[0])
    yield "container name", details["Name"]
    yield "lookup by name", str(container.board.request("GET", f"/containers/{container_name(side, name, services)}/json")[0])
    for label in LABELS:
        yield f"label {label}", details["Config"]["Labels"].get(label, "")


def seen_at_ports(side, name, service):
    """A published port must answer on each board. One of the host must answer on some board."""
    number = SERVICES.index(name)
    for kind, port in (("unpublished", 8000), ("published", 8100), ("loopback", 8200), ("host", 8300)):
        answers = [fetch(board.lab.lan.machine, INTERNET_CLIENT, board.ip, port + number) for board in side.boards]
        for answer in answers if kind == "published" else filter(None, answers):
            yield f"port {kind}", answer[0] if answer else ""
        if peers := {answer[1] for answer in answers if answer}:
            yield f"client address {kind}", "kept" if peers == {INTERNET_CLIENT} else "replaced"
    local = {"loopback": ("127.0.0.1", 8200 + number)}
    if "fixed" in service.get("networks", ()):
        local["static"] = (f"{STATIC_PREFIX}{number}", 8000 + number)
    for kind, target in local.items():
        yield f"board reaches {kind}", "yes" * any(fetch(board.machine, "", *target) for board in side.boards)


def fetch(machine, source, address, port):
    """The service that answers and the address that it sees, or an empty list."""
    connection = http.client.HTTPConnection(address, port, timeout=0.3 * TIMEOUT_SCALE, source_address=(source, 0))
    with contextlib.closing(connection), contextlib.suppress(OSError, http.client.HTTPException):
        machine.in_network(connection.connect)
        connection.sock.settimeout(5 * TIMEOUT_SCALE)
        connection.request("GET", "/cgi-bin/peer")
        return connection.getresponse().read().decode().split()
    return []
