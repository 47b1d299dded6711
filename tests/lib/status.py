"""Reads the problems that `edgeswarm status` reports."""
import json

from .waiting import wait_for


def status(board):
    result = board.call("status", "--format", "json")
    document = json.loads(result.stdout)
    assert result.returncode == (0 if document["Healthy"] else 1)
    assert document["Healthy"] == (not document["Problems"])
    return document


def problems(board):
    """The problems by kind and name, except for what this machine's kernel or load causes."""
    return {(one["Kind"], one["Name"]): one for one in status(board)["Problems"]
            if one["Kind"] not in ("kernel-incomplete", "node-hot", "memory-low", "memory-pressure", "disk-low")
            and (one["Kind"] != "disk-saturated" or hasattr(board, "card"))}


def wait_problem(board, kind, name=""):
    def find():
        found = problems(board)
        assert (kind, name) in found, found
        return found[kind, name]
    return wait_for(f"the problem {kind} of {name}", find, 60, 0.2)
