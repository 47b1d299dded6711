"""A program that makes thousands of connections: see tests/tools/connections.c."""
import os
import subprocess

from .lab import ROOT


def build_connections(lab):
    """Returns its path. Containers can run it, too."""
    program = os.path.join(lab.directory, "connections")
    subprocess.run(["gcc", "-static", "-O2", "-o", program, os.path.join(ROOT, "tests/tools/connections.c")],
                   check=True)
    return program
