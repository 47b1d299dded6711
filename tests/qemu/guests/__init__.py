"""Boards in QEMU that a test on this machine switches on and off, and commands over a serial line."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../cluster"))
