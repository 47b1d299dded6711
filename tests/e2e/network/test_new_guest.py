"""A service that goes behind a VPN keeps its anonymous volume."""
import json

import pytest

IDLE = {"image": "busybox", "command": "sleep 1d", "init": True, "deploy": {"update_config": {"monitor": "100ms"}}}


@pytest.fixture(scope="module")
def board(lab):
    return lab.form(("m1",), ("w1",))


@pytest.mark.parametrize("stack, volumes, refusal", [("new", ["vpn:/vpn"], ""), ("stateless", [], ""),
                                                     ("named", ["vpn:/vpn"], "volume move"), ("anonymous", ["/vpn"], "volume move")])
def test_guest_keeps_its_data(lab, board, stack, volumes, refusal):
    def deploy(**services):
        path = lab.write("compose.yaml", json.dumps({"services": services, "volumes": {"vpn": {}}}))
        return board.call("stack", "deploy", "-c", path, stack)
    app, vpn = {**IDLE, "volumes": ["/data"]}, {**IDLE, "volumes": volumes}
    deploy(app=app, **({} if stack == "new" else {"vpn": vpn})).check_returncode()
    board.es("exec", f"{stack}_app", "touch", "/data/kept")
    result = deploy(app={**app, "network_mode": "service:vpn"}, vpn=vpn)
    assert bool(result.returncode) == bool(refusal) and refusal in " ".join(result.stderr.split()), result.stderr
    assert board.es("exec", f"{stack}_app", "ls", "/data") == "kept"
    board.es("stack", "rm", "--detach=false", stack)
