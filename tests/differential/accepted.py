"""The accepted differences from Docker Compose. A difference that harms a user is a fault, and gets no row.

Run this file to rewrite docs/guide/reference/differences-from-compose.md.
"""
import collections
import dataclasses
import itertools
import pathlib
import re

PAGE = pathlib.Path(__file__).parents[2] / "docs/guide/reference/differences-from-compose.md"
HEAD = """# Differences from Docker Compose

`tests/differential/accepted.py` makes this page from the table of the
[test against Compose](../../internals/testing.md#against-docker-compose).
It lists the differences that are intended. [Keys of Compose files](compose-keys.md) lists what is ignored or refused.

| Difference | Reason |
|---|---|
"""

# `kind` is a regular expression for the whole of Difference.kind, which is "ASPECT[ after EVENT]: COMPOSE | EDGESWARM".
# A row for something that the test does not draw has a kind that never occurs.
# `applies` gets the Difference, and narrows the row further.
Row = collections.namedtuple("Row", "kind difference reason applies", defaults=[lambda _: True])

ROWS = (
    Row(r"data /layer after .*: marks \| -",
        "A program that starts again has lost what it wrote outside of its volumes. Compose restarts the same container.",
        "Each start is a new task, which may be on another board. Compose loses these files, too, at each update.",
        lambda one: one.event in ("crash", "finish", "stop and start", "reboot", "power cut") or has_ended(one)
        or "links" in one.keys and has_new_link_target(one)),
    Row(r"running after (reboot|power cut): 0 \| [12]",
        "A service that was running returns after a reboot, whatever its `restart`.", "Nobody is on site to start it.",
        lambda one: one.keys.get("restart") in (None, "no", "on-failure") and not has_ended(one)),
    Row(r"running after crash: 0 \| [12]",
        "Without `restart`, a program that fails is started again.", 'Nobody is on site to start it. `restart: "no"` prevents this.',
        lambda one: "restart" not in one.keys),
    Row(r"swap",
        "A service with `mem_limit` gets no swap without `memswap_limit`, nor on a board that swaps to an SD card. "
        "Docker gives it as much swap as memory.", "Swap wears a card out."),
    Row(r"lookup on the first board: 200 \| (200, )?404|lookup by name: 200 \| 200, 404",
        "Docker's client finds a container only on the board that runs it.",
        "The API of containers is that of one node, as in Swarm. `edgeswarm exec` reaches all boards."),
    Row(r"change through docker\.sock:ro: 2\d\d \| 403",
        "A task that binds `docker.sock` with `:ro` [can only read](../operate/security.md#the-read-only-socket).",
        "Otherwise, a fault in a proxy would give root on every board."),
    Row(r"command after docker stop: - \| fails",
        "`docker stop`, `pause` and `rm -f` are refused, and `docker kill` counts as a crash.",
        "A task that has ended cannot start again. The refusal names [`service scale`](../run/compose.md#stopping-one-service)."),
    Row(r"running after (reboot|power cut|stop and start): [12] \| 0",
        "A service that was scaled to 0 stays so until a deploy. Compose starts a stopped container with `start`, and some at a boot.",
        "The number of replicas is a setting of the service.", lambda one: is_scaled_to_zero(one)),
    Row(r"ports of expose in the API: .+ \| -",
        "The API does not list the ports of `expose`. Traefik needs the label `loadbalancer.server.port` for a port that is only there.",
        "The key opens nothing. Published ports, and those that the image exposes, are listed."),
    Row(r"address container:SERVICE: own address \| other",
        "A `container_name` resolves to the virtual address of its service, so a check that a client's reverse name leads back fails.",
        "A proxy resolves the name once, and the address of a task changes at each restart."),
    Row(r"deploy after a rename or a conflict: works \| is refused",
        "A deploy is refused if a service would start without its data, as after you rename a directory, "
        "or if an edit meets a file that a container has changed.",
        "The board has its own copy of the project. [The refusal](../run/compose.md) names the choices."),
    Row(r"command after (add a service|edit keys): - \| fails",
        "A deploy is refused if services must now share a board, but their data is on several. "
        "It waits if a constraint excludes that board.",
        "A service would silently see only a part.",
        lambda one: "to let it see one board" in one.error or "must run on one node, but volume" in one.error
        or "no progress" in one.error and pinned_services(one.day[-1]) > pinned_services(one.day[-2])),
    Row(r"data /mnt/anonymous after remove and deploy: - \| marks",
        "An anonymous volume returns to its service after `stack rm`. After `down`, Compose makes a new one.",
        "Some changes need `stack rm`, and must not empty a database."),
    Row(r"data /mnt/memory after .*: (- \| marks|marks \| -)",
        "A shared tmpfs volume is emptied only if all its tasks end at once, as in an update of all.", "It lasts while one runs.",
        lambda one: (is_deploy(one.day[-1]) and one.event != "remove and deploy" if one.ours else one.event in ("crash", "finish"))
        and sum(replica_count(keys) for keys in one.services.values() if "memory:/mnt/memory" in keys.get("volumes", ())) > 1),
    Row(r"multicast between tasks: arrives \| is lost",
        "Multicast and broadcasts do not pass between tasks. ROS 2 and other users of DDS need "
        "[the host's network, or a list of peers](../run/networks.md#multicast-and-ros-2).",
        "The networks are routed between the boards, and have no common link."),
    Row(r"datagram of a greeted device: is lost \| arrives|source of a late datagram: another port \| where it was asked",
        "A new task that sends first from its published UDP port keeps that port, and its device reaches it. With Docker, it may not.",
        "A board forgets the flows of a task that it has removed, so they cannot occupy the port."),
    Row(r"oom_score_adj: -?\d+ \| 500",
        "`oom_score_adj` is 500 by default.", "When memory runs out, the kernel must end a task, and not the system.",
        lambda one: "oom_score_adj" not in one.keys),
    Row(r"open files: .*",
        "The default `ulimits` are [fixed](limits.md#inside-a-container).", "Docker's depend on how its daemon was started.",
        lambda one: "ulimits" not in one.keys),
    Row(r"(hostname|variable HOSTNAME): ID \| PROJECT-SERVICE-1(, PROJECT-SERVICE-2)?",
        "A service with data has the host name `STACK-SERVICE-NUMBER`, and not the ID of its container.",
        "Some programs find their data by the host name, and each restart would change an ID."),
    Row(r"reach (container|hostname):SERVICE: - \| (, )?SERVICE",
        "A program can resolve its own host name with each `network_mode`.", "Some programs do not start otherwise.",
        lambda one: "network_mode" in one.keys and one.aspect.endswith(f":{one.service}")),
    Row(r"reach \w+:SERVICE: - \| SERVICE",
        "With `network_mode: bridge`, a service is in the default network of its stack, where names resolve.",
        "A cluster has no default bridge that spans its boards.",
        lambda one: any(map(is_bridged, ends_of(one))) and shared_networks(one)),
    Row(r"peer (service|container|alias|link):itself: own address \| other(, own address)?",
        "A program that connects to the name of its own service does not see its own address as the peer.",
        "The name is a virtual address, and the reply must pass the board to be translated back."),
    Row(r"owner's network: lost \| shared|running after (crash|finish|stop container): 1 \| 0|running after (reboot|power cut): 0 \| 1",
        "With `network_mode: service:NAME`, a service stops and starts [with that one](../run/networks.md#put-a-service-behind-a-vpn).",
        "Compose leaves it running without a network, or stopped after a boot.",
        lambda one: str(one.keys.get("network_mode")).startswith("service:")),
    Row(r"process after edit files: same \| new",
        "A service in the network of another also restarts when you edit a file of that one.", "It follows each new task of its owner.",
        lambda one: one.keys.get("network_mode") == "service:app" and has_project_files(one.services["app"])),
    Row(r"process after edit keys: same \| new",
        "An edit of an alias in `links` restarts its target.", "It becomes an alias of the target.",
        lambda one: one.service == "app" and ("link-app" in str(one.day[-2])) != ("link-app" in str(one.day[-1]))),
    Row(r"process after edit (files|keys): new \| same",
        "A service does not restart with a service that its `links` name.", "The alias leads to a virtual address, which stays.",
        lambda one: "links" in one.keys and has_new_link_target(one)),
    Row(r"owner's network: shared \| lost",
        "If `network_mode` names a service that has the mode `none`, each of the two has its own `localhost`.",
        "Both get the mode `none`. To connect them without a way out, put the owner into an `internal` network.",
        lambda one: one.services["app"].get("network_mode") == "none"),
    Row(r"process after edit keys: same \| new",
        "An edit of `depends_on` restarts its service.", "Each task carries its dependencies, so that its board knows them by itself.",
        lambda one: "depends_on" in edited_keys(one)),
    Row(r"shared network: .*",
        "`network_mode` cannot name a container of another stack, a service with several replicas, or one that names a third.",
        "The cluster must know the one task whose board and network are shared."),
    Row(r"port at two addresses: .*",
        "A port can be published at several IPv4 addresses, but only for one service and one target. Anything else is refused.",
        "The cluster gives a port to a service on all boards, whose addresses differ and change."),
    Row(r"peer static:SERVICE: static address \| own address",
        "With several replicas or `order: start-first`, a service does not send from its `ipv4_address`. The deploy warns of it.",
        "A peer that connects back to the sender could reach another task.", lambda one: "start-first" in str(one.keys)),
    Row(r"peer static:SERVICE: own address \| other",
        "A board that connects to an `ipv4_address` appears with the first address of the subnet, even if `gateway` names another.",
        "The networks are routed, and no board has the address of their gateway.",
        lambda one: ends_of(one)[0].get("network_mode") == "host"),
    Row(r"running after (reboot|power cut|crash|finish|stop and start): [12] \| 0",
        "A program that starts again waits up to two minutes for a service of its `depends_on`. Docker starts it at once.",
        "After a power cut, the board with the database may be the last to boot.",
        lambda one: any(has_ended(dataclasses.replace(one, service=name)) for name in one.keys.get("depends_on", ()))),
    Row(r"interface address: static address \| own address",
        "A task sends from its `ipv4_address` and is reached there, but its interface has another address, so it cannot bind that one.",
        "The boards translate the address, so that it can move while a lost board still runs the old task."),
    Row(r"process after edit keys: new \| same",
        "An edit that does not concern the container, as of `ports`, `expose` or the order of `volumes`, restarts nothing. "
        "`always` and `unless-stopped` mean the same.",
        "The edit takes effect without an interruption.", lambda one: edited_keys(one) <= {"ports", "expose", "pull_policy"}),
    Row(r"process after edit keys: new \| same",
        "New placement constraints restart nothing if the board meets them.", "The task already runs where it should.",
        lambda one: "constraints" in edited_keys(one) and edited_keys(one) <= {"constraints", "ports", "expose", "pull_policy"}),
    Row(r"process after edit keys: new \| same",
        "To add or remove `network_mode: bridge` restarts nothing.", "The service is in the default network of its stack either way.",
        lambda one: edited_keys(one) == {"network_mode"}
        and any(is_bridged(step["document"]["services"][one.service]) for step in one.day[-2:])),
    Row(r"process after .*: (new \| same|same \| new)|(image|content /mnt/(schema|seeded)) after .*: version N \| version N",
        "`pull_policy: always` updates only its own service and its steps. Compose also updates the others that name the same image.",
        "A deploy [changes what was asked](../run/deploy.md#what-changes), and the others may have data. `--pull` updates all.",
        lambda one: was_left_behind(one) and has_pulled_for_another(one)),
    Row(r"process after edit files: same \| new",
        "A deploy restarts a service whose relative bind mount, config or secret you have edited. Compose shows the edit at once.",
        "The files [travel with the stack](../run/compose.md#relative-bind-mounts), so an edit can be rolled back.",
        lambda one: has_project_files(one.keys)),
    Row(r"owner /mnt/relative(-absent|-file)?: 0:0 \| .*|(writable|data) /mnt/relative(-absent)?( after .*)?: (-|marks) \| (yes|marks)",
        "A writable relative bind mount belongs to the `user` of its first container, which can therefore write to it.",
        "The owners on your computer mean nothing on a board.",
        lambda one: "'user'" in str(one.day) and (one.aspect.startswith("owner") or set(one.compose.split()) < set(one.ours.split()))),
    Row(r"process after (edit keys|add a service): same \| new",
        "When a stack begins or ceases to use the host's network, processes or IPC, or to share a relative directory, "
        "its other services may restart.",
        "They [share a board](../run/compose.md#composes-defaults) while it does.",
        lambda one: uses_the_host(one.day[-2]) != uses_the_host(one.day[-1])
        or shares_project_files(one.day[-2], one.service) != shares_project_files(one.day[-1], one.service)),
    Row(r"process after edit keys: (new, )?same \| new",
        "When the number of replicas of a service with data rises above 1, or returns to it, its first replica restarts, too.",
        "Its replicas share a board while there are several.", lambda one: "scale" in edited_keys(one) and "volumes" in one.keys),
    Row(r"process after edit keys: (same|new, same) \| new",
        "A service moves to another board, and so restarts, when its board does not meet its new placement constraints.",
        "Compose has one host, and ignores constraints.", lambda one: "constraints" in edited_keys(one)),
    Row(r"mode (/mnt/config|/run/secrets/password): -rw-r--r-- \| -r--r--r--",
        "A config or secret has the mode 0444 unless `mode` is set. With Compose, it has that of its file.",
        "This is the default of the Compose specification. It is read-only in both."),
    Row(r"mode /mnt/tmpfs(-owned: drwxr-xr-x \| drwx------|: drwxr-xr-x \| drwxrwxrwt)"
        r"|(writable|data) /mnt/tmpfs( after .*)?: - \| (yes|marks)",
        "A `tmpfs` keeps its mode when the program starts again. Docker may change it to 0755.",
        "The program needs the same permissions at each start.",
        lambda one: len(one.day) > 1 and (one.aspect.startswith("mode") or "user" in one.keys)),
    Row(r"reach link:SERVICE: - \| SERVICE",
        "An alias in `links` resolves for all services that share a network with its target.",
        "It becomes an alias of the target, which they reach by its name anyway.",
        lambda one: "links" not in one.keys and shared_networks(one)),
    Row("not drawn", "Unquoted values such as `True`, `1.10` and `0755` reach a task as typed. Compose passes `true`, `1.1` and `493`.",
        "A version or a password must not change because it looks like a number."),
    Row("not drawn", "A default without a variable is taken literally, so `${A:-a$$b}` keeps both dollars.",
        "Such a default is often the hash of a password, and Docker's client keeps it, too."),
    Row("not drawn", "A duration in days or weeks, such as `interval: 1d`, is refused.",
        "Durations are those of Docker's flags. Write `24h`."),
    Row("not drawn", "A file with several YAML documents is refused.", "Each file is one document. Name several files with `-c`."),
    Row("not drawn", "A dot in the name of a service is refused.", "The name is one label in DNS, and `app.2` names a replica."),
)


def ends_of(difference):
    """The keys of the client and of the server of a connection. A guest connects as the owner of its network."""
    owner = difference.keys.get("network_mode", "").partition("service:")[2]
    return difference.services[owner or difference.service], difference.services[difference.aspect.partition(":")[2]]


def has_project_files(keys):
    return re.search(r"/mnt/relative(?!-absent)|'configs'|'secrets'", str(keys))


def is_bridged(keys):
    return keys.get("network_mode") == "bridge"


def shared_networks(difference):
    client, server = (set(keys.get("networks", ["default"]) if is_bridged(keys) or "network_mode" not in keys else ())
                      for keys in ends_of(difference))
    return client & server


def uses_the_host(step):
    return any(keys.get(key) == "host" for keys in step["document"]["services"].values() for key in ("network_mode", "pid", "ipc"))


def replica_count(keys):
    return keys.get("scale", keys["deploy"].get("replicas", 1))


def pinned_services(step):
    return {name for name, keys in step["document"]["services"].items() if "node.role" in str(keys["deploy"])}


def shares_project_files(step, service):
    users = [name for name, keys in step["document"]["services"].items() if "./data:/mnt/relative" in keys.get("volumes", ())]
    return service in users and len(users) > 1


def edited_keys(difference):
    old, new = difference.day[-2]["document"]["services"][difference.service], difference.keys
    old, new = ({**keys, "scale": replica_count(keys), "constraints": keys["deploy"].get("placement"), "deploy": None}
                for keys in (old, new))
    old, new = ({**keys, "volumes": sorted(keys.get("volumes", ())), "restart": keys.get("restart", "").replace("unless-stopped", "always")}
                for keys in (old, new))
    return {key for key in old.keys() | new.keys() if old.get(key) != new.get(key)}


def has_new_link_target(difference):
    """Whether the last step has edited the variables or the keys of `app`, which all links name."""
    before, now = difference.day[-2:]
    app = now["document"]["services"]["app"]
    return before["document"]["services"]["app"] != app or before["edition"] != now["edition"] and re.search(r"ZONE|app\.env", str(app))


def has_ended(difference):
    """Whether the step before found the service ended, by an event of its own with no deploy since."""
    for step in reversed(difference.day[:-1]):
        if step.get("service") == difference.service and (step["event"] != "crash" or difference.keys.get("restart") == "no"):
            return True
        if "service" not in step and step["event"] not in ("reboot", "power cut"):
            break
    return False


def is_deploy(step):
    return "service" not in step and step["event"] not in ("reboot", "power cut", "stop and start")


def is_scaled_to_zero(difference):
    since_deploy = itertools.takewhile(lambda step: not is_deploy(step), reversed(difference.day))
    return any(step["event"] == "stop container" and step["service"] == difference.service for step in since_deploy)


def was_left_behind(difference):
    """Whether the service lacks `pull_policy: always`, or has just got it and so catches up."""
    if difference.ours == "new":
        return "pull_policy" in edited_keys(difference)
    return difference.keys.get("pull_policy") != "always"


def has_pulled_for_another(difference):
    """Whether a service with `pull_policy: always` has taken a moved tag: for a process in this step, for an image since the last pull."""
    is_moved = is_pulled = False
    for step in difference.day:
        is_moved |= step["event"] == "move tag"
        is_pulled &= difference.ours != "same"
        if step["event"] == "pull":
            is_moved = is_pulled = False
        elif is_moved and is_deploy(step) and any(keys.get("pull_policy") == "always" for keys in step["document"]["services"].values()):
            is_moved, is_pulled = False, True
    return is_pulled


def row_for(difference):
    return next((row for row in ROWS if re.fullmatch(row.kind, difference.kind) and row.applies(difference)), None)


def page():
    return HEAD + "".join(f"| {row.difference} | {row.reason} |\n" for row in ROWS)


if __name__ == "__main__":
    PAGE.write_text(page())
