"""An upgrade from a channel carries neither images nor a system that the boards run."""
import pathlib

from lib.archives import archive_of_layers, random_layer
from lib.slots import FLASHED, Systems
from lib.upgrades import upgrade_state, years
from lib.waiting import wait_for
from lib.web_servers import WebServers


def test_only_the_program(lab):
    www, systems = WebServers(lab), Systems(lab)
    manager, _ = systems.board("m1"), systems.board("m2")
    lab.form(("m1", "m2"), (), with_image=False)
    program = pathlib.Path(systems.newer())
    image = lab.write("app.tar", archive_of_layers([random_layer(1_000_000)], "app:1"))
    www.publish("a", pathlib.Path(systems.bundle(program, "--system", systems.system(FLASHED), "-i", image)).read_bytes())
    settings = lab.write("channel.conf", f"{systems.settings}bundle-url = edgeswarm={www.nginx}/a\n")
    manager.on_board("bundle", "apply", "--config", settings, "--scheduled").check_returncode()
    wait_for("the upgrade", lambda: upgrade_state(manager)["State"] == "completed", 120, 0.5)
    assert set(years(lab).values()) == {systems.year}
    assert sum(one[2] for one in www.requests()) < program.stat().st_size + 10_000
    assert "Loaded image: app:1" in manager.on_board("bundle", "apply", "--config", settings, "--scheduled").stdout
    assert sum(one[2] for one in www.requests()) < 1_050_000
