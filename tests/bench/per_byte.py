#!/usr/bin/env python3
"""Measures the steps that each byte of an image passes through: processor time here, and instructions for ARM.

qemu-user says nothing about time, but it can log each instruction that it executes.
"""
import gzip
import os
import pathlib
import subprocess
import tempfile

from report import HERE, processor, row, runs

ROOT = pathlib.Path(HERE).parent.parent
# name: step of per_byte.cpp, suffix of its input
STEPS = {"SHA-256": ("sha256", ""), "gzip, with CRC": ("decompress", ".gz"), "zstd": ("decompress", ".zst"),
         "ChaCha20-Poly1305": ("chacha20-poly1305", ""), "AES-128-GCM": ("aes-gcm", "")}
# Each 64-bit core of QEMU has the cryptography extensions; OPENSSL_armcap=1 leaves only NEON. AES-GCM ignores this.
BOARDS = {"Pi 5": ("aarch64", "qemu-aarch64-static -cpu cortex-a76"),
          "Pi 4": ("aarch64", "qemu-aarch64-static -cpu cortex-a72 -E OPENSSL_armcap=1"),
          "armv7": ("armv7", "qemu-arm-static -cpu cortex-a7")}
TIMED_BYTES, COUNTED_BYTES = 16 << 20, 32 << 10


def program(preset):
    subprocess.run(["./dev", "build", preset, "bench_per_byte"], cwd=ROOT, check=True, stdout=subprocess.DEVNULL)
    return str(ROOT / "build" / preset / "tests/bench_per_byte")


def write_sample(path, tar, size):
    """16 pieces from all parts of the archive, also compressed."""
    sample = b"".join(tar[len(tar) * n // 16:][:size // 16] for n in range(16))
    pathlib.Path(path).write_bytes(sample)
    pathlib.Path(path + ".gz").write_bytes(gzip.compress(sample, 6))
    subprocess.run(["zstd", "-1", "--quiet", "--no-check", path], check=True)


def nanoseconds(command, count):
    """The least of several runs, because other programs can only add to it."""
    def once():
        _, status, usage = os.wait4(os.posix_spawn(command[0], command, os.environ), 0)
        assert status == 0
        return (usage.ru_utime + usage.ru_stime) * 1e9
    return min(once() for _ in range(count))


def instructions(emulator, command):
    emulator = emulator.split()
    options = subprocess.run([emulator[0], "-h"], capture_output=True, text=True, check=False).stdout
    single = "-one-insn-per-tb" if "-one-insn-per-tb" in options else "-singlestep"  # its name before QEMU 8.1
    with subprocess.Popen([*emulator, single, "-d", "exec,nochain", *command], stderr=subprocess.PIPE) as qemu:
        lines = sum(chunk.count(b"\n") for chunk in iter(lambda: qemu.stderr.read(1 << 20), b""))
    assert qemu.returncode == 0
    return lines


def per_byte(measure, path, step, sample, size):
    name, suffix = STEPS[step]
    return (measure([path, name, sample + suffix, "1"]) - measure([path, "none", sample + suffix, "1"])) / size


def main():
    count = runs(9)
    programs = {preset: program(preset) for preset in ("x86_64", "aarch64", "armv7")}
    print(f"per_byte (for each byte of unpacked data; times are the least of {count} runs on {processor()})\n")
    tar = memoryview(subprocess.check_output(["tar", "-c", "-C", "/", "usr/include/c++", "usr/lib/gcc"]))
    with tempfile.TemporaryDirectory() as directory:
        timed, counted = f"{directory}/timed", f"{directory}/counted"
        write_sample(timed, tar, TIMED_BYTES)
        write_sample(counted, tar, COUNTED_BYTES)
        for step in STEPS:
            took = per_byte(lambda command: nanoseconds(command, count), programs["x86_64"], step, timed, TIMED_BYTES)
            row(step, took, "ns", digits=2)
            for board, (preset, emulator) in BOARDS.items():
                if (board, step) != ("Pi 4", "AES-128-GCM"):
                    executed = per_byte(lambda command: instructions(emulator, command), programs[preset], step, counted, COUNTED_BYTES)
                    row(f"  instructions, {board}", executed, "", digits=1)


if __name__ == "__main__":
    main()
