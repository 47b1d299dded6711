"""One board of each ARM processor loses its power in the middle of writes, and boots with a clock in 1970."""
import pytest

from guests.power_loss import PowerLoss
from guests.virt import DATA_DIR, PRESETS, VirtGuest, busybox_of, image_for
from lib.waiting import wait_for

pytestmark = pytest.mark.story

TASK = "sleep 100000"


@pytest.fixture(scope="module")
def board(lab, preset):
    (other,) = set(PRESETS) - {preset}  # its busybox makes a layer that no other image has
    files = {"busybox.tar": image_for(lab, preset),
             "other.tar": lab.image("other", f"{PRESETS[preset][2]}={busybox_of(other)}", compress="none")}
    board = VirtGuest(lab, preset, preset, files)
    board.power_loss = PowerLoss(board)
    board.power_on()
    board.es("init")
    board.es("image", "load", "-i", "/files/busybox.tar")
    board.es("service", "create", "-d", "--name", "kept", "--restart-delay", "0s", "--stop-grace-period", "0s",
             "--reserve-memory", "16m", "--limit-memory", "32m", "busybox", *TASK.split())
    board.wait_processes(TASK, 1)
    yield board
    board.power_off()


def lost_writes(board, acknowledged):
    names = wait_for("the services", lambda: board.es("service", "ls", "--format", "{{.Name}}").split(), 60, interval=0.5)
    return sorted(acknowledged - set(names))


def expect_recovered(board):
    """The task runs again, an image that was being loaded is complete or absent, and writes succeed."""
    board.wait_processes(TASK, 1)
    if "other" in board.es("image", "ls"):
        assert board.sh("edgeswarm image save other | md5sum") == board.other_sum
    board.es("service", "rm", "kept")
    board.wait_processes(TASK, 0)


def test_power_cut(board):
    """After a power cut in the middle of writes, and a boot in 1970, everything is back."""
    board.other_sum = board.sh("edgeswarm image load -q -i /files/other.tar >&2 && edgeswarm image save other | md5sum")
    board.power_loss.cut_during_writes()
    board.clock = "1970-01-01T00:00:10"
    board.power_on()
    assert board.sh("date +%Y") == "1970"
    assert lost_writes(board, board.power_loss.acknowledged) == []
    expect_recovered(board)
    print(f"0 of {len(board.power_loss.acknowledged)} acknowledged writes lost")


def restart_from(board, cut):
    """As good as a boot from this disk: the kernel recovers its file system, and no task runs."""
    wait_for("the last task to go", lambda: not board.sh("ls /run/edgeswarm/tasks"), interval=0.2)
    board.kill_daemon()
    board.sh(f"umount {DATA_DIR} && rm -r /run/edgeswarm && mount -t ext4 $(disk {cut.disk}) {DATA_DIR}")
    board.start_daemon()


def test_unflushed(board):
    """No acknowledged write is lost if the disk drops or tears what was not flushed."""
    loss = board.power_loss
    damaged = sum(cut.damaged for cut in loss.cuts)
    assert damaged > 0, "expected writes that were dropped or torn"
    for cut in loss.cuts:
        restart_from(board, cut)
        lost = lost_writes(board, cut.acknowledged)
        assert not lost, f"expected no loss on {cut.disk} ({cut.outcome})"
        expect_recovered(board)
    restart_from(board, loss.control)
    assert lost_writes(board, loss.control.acknowledged), "expected a loss on a disk that ignores flushes"
    assert board.sh("dmesg | grep 'EXT4-fs error' || true") == ""
    print(f"{len(loss.cuts)} cuts, {damaged} writes dropped or torn, 0 acknowledged writes lost")
