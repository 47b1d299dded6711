"""CMake says why it cannot have the libraries."""
import os
import pathlib
import re
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]


def refusal(directory, *options):
    """pkg-config finds only the modules in `directory`."""
    result = subprocess.run(["cmake", "-S", ROOT, "-B", directory / "build", *options], capture_output=True, text=True,
                            env={**os.environ, "PKG_CONFIG_LIBDIR": str(directory), "PKG_CONFIG_PATH": ""})
    assert result.returncode == 1
    return " ".join(result.stderr.split())


def test_missing_and_old_libraries_are_named_with_the_needed_version(tmp_path):
    for module, version in (("libcurl", "7.88.1"), ("libuv", "1.50.0")):
        (tmp_path / f"{module}.pc").write_text(f"Name: {module}\nDescription: none\nVersion: {version}\n")
    message = refusal(tmp_path)
    assert "libcurl 8.6 or later (found: 7.88.1)" in message
    assert "mbedtls 3.6.1 or later (found: none)" in message
    assert "libuv" not in message


def test_the_document_has_the_same_versions(tmp_path):
    needed = re.findall(r"(\S+) ([\d.]+) or later", refusal(tmp_path, "-DCMAKE_DISABLE_FIND_PACKAGE_doctest=ON"))
    assert needed == re.findall(r"^\| `(\S+)` \| ([\d.]+) \|", (ROOT / "docs/internals/building.md").read_text(), re.M)


def test_unknown_processor_has_no_pinned_libraries(tmp_path):
    assert "no pinned libraries for the processor riscv64" in refusal(
        tmp_path, "-DES_PINNED_LIBRARIES=ON", "-DCMAKE_SYSTEM_NAME=Linux", "-DCMAKE_SYSTEM_PROCESSOR=riscv64")
