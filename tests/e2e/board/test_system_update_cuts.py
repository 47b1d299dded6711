"""The power fails just before each sync of a system update, from the first byte of the bundle until the system's program is kept.

Each cut hits a new board, whose data partition is a real ext4 that loses what has not been synced. tests/qemu/test_slots.py
shows what the real U-Boot makes of a slot or a boot state that is written in part.
"""
import itertools
import shutil
import subprocess

from lib.lab import ROOT
from lib.programs import shell
from lib.slots import SlotBoard, Systems, systems_of
from lib.upgrades import upgrade_state, year_of
from lib.waiting import wait_for

WRITTEN_BY_AN_UPDATE = "@(*/data/@(upgrade|bundles)*|/usr/local/bin*|*/slot[23]|*/card)"


class CutBoard(SlotBoard):
    """As on the card image, the data directory and /usr/local/bin share a partition."""

    def __init__(self, lab, number):
        super().__init__(lab, f"m{number}", lab.systems.daemon_flags, "u-boot")
        self.partition, self.syncs = self.home / "partition", self.home / "syncs"
        self.partition.mkdir()
        self.syncs.touch()
        self.data_dir = f"{self.partition}/data"
        subprocess.run(["mke2fs", "-q", "-t", "ext4", "-b", "4096", "-E", "assume_storage_prezeroed=1", f"{self.partition}.ext4", "1G"],
                       check=True, stdout=subprocess.DEVNULL)
        self.environment |= {"LD_PRELOAD": f"{lab.directory}/power_cut.so", "POWER_CUT_PATHS": WRITTEN_BY_AN_UPDATE,
                             "POWER_CUT_LOG": str(self.syncs), "POWER_CUT_AT": str(number), "POWER_CUT_DISK": str(self.partition)}
        lab.boards[self.name] = self

    def mount_local_programs(self):
        self.machine.run("sh", "-ec", f"mount -o loop,noatime {self.partition}.ext4 {self.partition}; cd {self.partition}; "
                         f"[ -d bin ] || {{ cp -a {self.home}/local bin; sync -f .; }}; mount --bind bin /usr/local/bin")

    def cut_path(self):
        """The file or directory whose sync has met the cut, or None."""
        lines = self.syncs.read_text().splitlines()
        return lines[lines.index("cut") - 1].removeprefix(self.directory) if "cut" in lines else None


def possessions_of(board):
    """Its identity, a setting of the cluster, a secret, and the data of a volume, as a task reads them."""
    swarm = board.get("/info")["Swarm"]
    assert swarm["LocalNodeState"] == "active"
    return (swarm["NodeID"], swarm["Cluster"]["ID"], swarm["Cluster"]["Spec"]["Orchestration"],
            board.es("exec", "db", "cat", "/run/secrets/key", "/data/row"))


def set_up(lab, number):
    board = CutBoard(lab, number).power_on()
    board.es("init", "--advertise-addr", board.ip, "--task-history-limit", "3")
    board.es("load", "-i", lab.image())
    board.es("secret", "create", "key", "-", input="a secret\n")
    board.es("service", "create", "-d", "--name", "db", "--secret", "key", "--mount", "source=db,target=/data",
             *shell("trap exit TERM; sleep 1d & wait"))
    board.wait_running("db", 1)
    board.es("exec", "db", "sh", "-c", "hostname >/data/row; sync -f /data/row")
    return board


def has_ended(board):
    return upgrade_state(board)["State"] != "running"


def update_until_the_cut(lab, board, bundle):
    """Returns at the cut, or at the end of an update that has fewer syncs: whether the command has reported success."""
    command = subprocess.Popen([lab.binary, "--run-dir", board.run_dir, "upgrade", "--detach", bundle],
                               stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def step():
        if not board.cut_path() and board.wants_reboot():
            board.shut_down()
            board.power_on(wait=False)  # the cut may come before the API
        return board.cut_path() or (command.poll() is not None and board.is_responding() and has_ended(board))
    try:
        wait_for("the cut, or the end of the update", step, 120, 0.1)
    finally:
        command.kill()
    return command.wait() == 0


def test_cut_before_each_sync(lab):
    """The board comes back with all that it had. The update has then succeeded, or says that it has not, and succeeds if repeated."""
    subprocess.run(["gcc", "-shared", "-fPIC", "-O1", "-o", f"{lab.directory}/power_cut.so", f"{ROOT}/tests/lib/power_cut.c"], check=True)
    systems = lab.systems = Systems(lab)
    bundle = systems.system_bundle(systems.system(program=systems.newer()))
    cut_paths = []
    for number in itertools.count(1):
        board = set_up(lab, number)
        before = possessions_of(board)
        has_begun = update_until_the_cut(lab, board, bundle)
        if not board.cut_path():
            break
        cut_paths.append(board.cut_path())
        board.power_off()
        board.power_on()
        systems.reboot_until("the end of the roll-out", lambda: has_ended(board), 90)
        error = upgrade_state(board)["Error"] if has_begun else "the command has failed"
        print(f"cut {number} at {board.cut_path()}: {error or 'the update has succeeded'}", flush=True)
        wait_for("what the board had", lambda: possessions_of(board) == before, 30, 0.2)
        if error:
            assert systems.upgrade(board, bundle).returncode == 0
            wait_for("what the board had", lambda: possessions_of(board) == before, 30, 0.2)
        assert (board.boots[-1], systems_of(board)[board.name], year_of(board)) == (systems.version, systems.version, systems.year)
        assert board.state() == (3, 0, 0)
        board.power_off()
        shutil.rmtree(lab.boards.pop(board.name).directory)
    assert len(cut_paths) >= 20 and {"/slot3", "/card", "/usr/local/bin"} <= set(cut_paths), cut_paths
    assert has_begun and year_of(board) == systems.year
