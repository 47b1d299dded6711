"""Proves that changed_files.py can fail."""
import subprocess

from changed_files import errors_in


def test_only_recent_changes_are_compiled(tmp_path):
    def write(*names):
        for name in names:
            (tmp_path / f"{name}.cpp").write_text(f"size_t of_{'_'.join(names)};\n")

    def commit():
        subprocess.run("git init -q && git add . && git -c user.name=a -c user.email=a commit -qm a", shell=True, cwd=tmp_path, check=True)
    write("old", "edited", "removed")
    commit()
    write("committed")
    commit()
    write("edited", "new")
    (tmp_path / "removed.cpp").unlink()
    (tmp_path / "good.cpp").write_text("#include <stddef.h>\nsize_t good;\n")
    assert sorted(error.split(".")[0] for error in errors_in(tmp_path, [])) == ["committed", "edited", "new"]
