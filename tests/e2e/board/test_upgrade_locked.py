"""Upgrades of an only manager with autolock."""
import pytest

from lib.upgrades import UPGRADE_TIMEOUT, Builds, expect_undone, years


@pytest.fixture(scope="module")
def lab(lab):
    lab.builds = Builds(lab)
    lab.form(("m1",), ("w1",), flags=lab.builds.daemon_flags, with_image=False).es("swarm", "update", "--autolock")
    lab.unlock_key = lab["m1"].es("unlock-key", "-q")
    return lab


def test_unlock_key(lab):
    """The command needs the key. The manager is unlocked afterwards, and locked again at its next start."""
    manager, bundle = lab["m1"], lab.builds.bundle(lab.builds.newer())
    manager.expect_refusal("no upgrade to roll back", "upgrade", "--rollback", input=lab.unlock_key)
    for wrong in ("", lab.unlock_key[:-2]):
        manager.expect_refusal("not the unlock key", "upgrade", bundle, input=wrong)
    assert "commands pause briefly" in manager.es("upgrade", bundle, input=lab.unlock_key, timeout=UPGRADE_TIMEOUT)
    assert set(years(lab).values()) == {lab.builds.year}
    manager.kill_daemon()
    manager.start_daemon()
    assert manager.get("/info")["Swarm"]["LocalNodeState"] == "locked"
    manager.es("unlock", input=lab.unlock_key)
    lab.wait_ready(list(lab.boards), 1)


def test_unlocked_after_going_back(lab):
    expect_undone(lab["m1"], lab.builds.bundle(lab.builds.broken("late crash")), "node m1: the new program was killed",
                  input=lab.unlock_key)


def test_program_without_a_leader(lab):
    """A program that runs, but does not find the leader that the old one had, is not kept."""
    before, bundle = years(lab), lab.builds.bundle(lab.builds.broken("no network"))
    result = lab["w1"].on_board("bundle", "apply", "--local", "--config", lab.builds.config, bundle)
    assert result.returncode == 1 and "had no leader" in result.stderr, result
    lab.wait_ready(list(lab.boards), 1)
    assert years(lab) == before


def test_file_reaches_all_boards(lab):
    """Without --local, `bundle apply` on a manager is an upgrade of the cluster, as it is for a URL."""
    lab["m1"].es("swarm", "update", "--autolock=false")
    result = lab["m1"].on_board("bundle", "apply", "--config", lab.builds.config, lab.builds.bundle(lab.builds.newer()))
    assert result.returncode == 0, result
    assert set(years(lab).values()) == {lab.builds.year}
