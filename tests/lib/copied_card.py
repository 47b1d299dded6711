"""Two boards with one identity: copying a card, and the messages about it."""
import os
import shutil

from .waiting import wait_for

# Log lines about an identity conflict: on the clone, and on a manager.
FENCED_ON_CLONE = "another board uses this node's identity (a copied SD card?): this one is fenced"
FENCED_ON_MANAGER = "uses a node's identity (a copied SD card?) and is fenced"


def copy_card(lab, original, name):
    """Returns a clone of `original`: a new board with a copy of its card, and no daemon yet."""
    board = lab.board(name)
    board.stop_daemon()
    # The store is open, so copy it until no file changes meanwhile. The result is what a card
    # reader would see after a sync.
    store, copied_store = os.path.join(original.data_dir, "store"), os.path.join(board.data_dir, "store")

    def files(directory):
        return {file: open(os.path.join(directory, file), "rb").read() for file in os.listdir(directory)
                if os.path.isfile(os.path.join(directory, file))}

    def is_copied():
        shutil.rmtree(board.data_dir, ignore_errors=True)
        shutil.copytree(original.data_dir, board.data_dir, symlinks=True,
                        ignore=shutil.ignore_patterns("images", "tasks", "volumes", "containers"))
        return files(store) == files(copied_store)

    wait_for("a copy of the card", is_copied)
    return board
