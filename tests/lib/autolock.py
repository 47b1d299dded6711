"""What tests of autolock look at: the state after a restart, and the key on the card."""


def restart(board):
    """Returns its state."""
    board.kill_daemon()
    board.start_daemon()
    return board.get("/info")["Swarm"]["LocalNodeState"]


def key_file(board):
    with open(f"{board.data_dir}/data.key", "rb") as file:
        return file.read()
