"""`edgeswarm upgrade` gives a board with the card image the system of the latest release."""
import pathlib
import shutil

from lib.published import ARCHITECTURE, Published, copy_with_key, later_build, loopback_server, make_key
from lib.slots import Systems, systems_of


def test_a_card_gets_the_program_and_the_system(lab, monkeypatch):
    """The server has no system for other processors, so the command must not ask for one."""
    systems = Systems(lab)
    key = make_key(f"{lab.directory}/release-key")
    copy_with_key(lab.binary, key, lab.binary)
    board = systems.board("m1")
    lab.form(("m1",), (), with_image=False)
    program, version = later_build(systems)
    with loopback_server(pathlib.Path(lab.directory, "www")) as server:
        release = Published(server.root, server.url, version, key)
        release.add_programs(lab, program)
        shutil.copy(systems.system(program=program), release.directory / f"edgeswarm-{version}-{ARCHITECTURE}.system")
        release.publish()
        monkeypatch.setenv("EDGESWARM_RELEASE_URL", server.url)
        monkeypatch.setenv("no_proxy", "*")
        assert systems.upgrade(board, "--key", systems.key).returncode == 0
    assert (systems_of(board), board.get("/info")["ServerVersion"]) == ({"m1": systems.version}, version)
