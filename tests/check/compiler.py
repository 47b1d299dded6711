"""How the checks call clang: with the language and the standard library of the preset dev (toolchains/cmake/flags.cmake)."""
import os
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
GCC = (ROOT / "build/third_party/gcc").resolve()
STANDARD_LIBRARY = f"{GCC}/include/c++/16"
LANGUAGE_FLAGS = ["-std=c++23", f"--gcc-install-dir={GCC}/lib/gcc/{os.uname().machine}-linux-gnu/16"]
CLANG = ["clang++-22", *LANGUAGE_FLAGS]
LINK_FLAGS = ["-static-libstdc++", "-static-libgcc", "-xc++", str(ROOT / "toolchains/third_party/newer_libc.cpp")]
