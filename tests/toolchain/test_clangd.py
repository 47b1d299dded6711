"""clangd understands a fresh checkout after ./dev setup, without a build."""
import re
import subprocess

import pytest

from lib.lab import ROOT


@pytest.fixture(scope="module")
def checkout(tmp_path_factory):
    path = tmp_path_factory.mktemp("checkout")
    subprocess.run(f"git ls-files -z | tar --null --files-from=- --ignore-failed-read -c | tar -x -C {path}",
                   shell=True, cwd=ROOT, check=True)
    subprocess.run(["./dev", "setup"], cwd=path, check=True)
    return path


def errors_in(path):
    result = subprocess.run(["clangd-22", f"--check={path}", "--check-locations=false"], capture_output=True, text=True, check=False)
    assert "All checks completed" in result.stderr, result.stderr
    return re.findall(r"^E\[.*", result.stderr, re.M)


@pytest.mark.parametrize("name", ["core/raft/raft.h", "services/main.cpp", "tests/unit/third_party/libraries_test.cpp"])
def test_our_files(checkout, name):
    assert errors_in(checkout / name) == []


def test_each_library_is_found(checkout):
    includes = subprocess.check_output(["git", "grep", "-h", "^#include <", "--", "platform", "services"], cwd=ROOT, text=True)
    path = checkout / "platform/all_includes.cpp"
    path.write_text("".join(f"#if !__has_include({name})\n#error {name}\n#endif\n" for name in set(re.findall("<.*?>", includes))))
    assert errors_in(path) == []
