"""Boards in QEMU that a test on this machine switches on and off, and commands over a serial line."""
