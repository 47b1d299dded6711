"""./dev on a system that is not Debian, with real engines and a bare Debian as the base image. Needs a Debian mirror.

The base is this machine's release of Debian, so that the containers can use its compiler cache.
"""
import contextlib
import os
import pathlib
import pty
import re
import shutil
import signal
import subprocess
import tempfile

import pytest

from lib.lab import CACHE, ROOT
from lib.namespaces import children_of
from lib.waiting import wait_for
from lib.workstation import ENGINES, USER_ID, Workstation

pytestmark = [pytest.mark.skipif(os.geteuid() != 0, reason="an engine in namespaces needs root"),
              pytest.mark.skipif(not os.path.isdir(ENGINES), reason="there are no engines; run ./dev tools engines")]

SETUPS = {"docker": ("docker", False), "sudo_podman": ("podman", True), "rootless_podman": ("podman", False)}
BASE_IMAGE = "localhost/bare-debian:latest"
BOOTSTRAP = """
    source "$ES_ROOT/toolchains/dev/common.sh"
    source toolchains/dev/third_party.bash
    source /etc/os-release
    read -r main security < <(debian_mirrors)
    apt-config dump Acquire >"$1.conf"
    mmdebstrap --quiet --variant=apt --mode=root --aptopt="$1.conf" --dpkgopt=force-unsafe-io "$VERSION_CODENAME" "$1" \\
      "deb $main $VERSION_CODENAME main" ${security:+"deb $security $VERSION_CODENAME-security main"}
"""


def scratch():
    """It is on a disk, because a build is too large for a /tmp in memory."""
    return tempfile.TemporaryDirectory(prefix="edgeswarm-container.", dir="/var/tmp")


@pytest.fixture(scope="module")
def base():
    with scratch() as directory:
        subprocess.run(["unshare", "--mount", "bash", "-c", BOOTSTRAP, "bash", f"{directory}/base.tar"],
                       env={**os.environ, "ES_ROOT": ROOT}, check=True)
        yield f"{directory}/base.tar"


def git(directory, *args):
    return subprocess.check_output(["git", "-C", directory, *args], text=True).strip()


def make_worktree(home, name):
    """It has the files of this checkout, and belongs to the user."""
    git(home, "clone", "--quiet", "--bare", "--no-hardlinks", ROOT, "repository")
    git(home / "repository", "worktree", "add", "--quiet", "--detach", home / name)
    for file in git(ROOT, "ls-files", "-z", "--cached", "--others", "--exclude-standard").split("\0"):
        if os.path.isfile(f"{ROOT}/{file}"):
            (home / name / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(f"{ROOT}/{file}", home / name / file)
    subprocess.run(["chown", "-R", f"{USER_ID}:{USER_ID}", home / "repository", home / name], check=True)
    return home / name


@contextlib.contextmanager
def workstation(base, engine, sudo):
    with scratch() as directory, Workstation(directory, engine, sudo) as host:
        host.install_engine()
        with open(base, "rb") as archive:
            host.run(host.engine, "import", "-", BASE_IMAGE, stdin=archive)
        host.variables["ES_BASE_IMAGE"] = BASE_IMAGE
        host.variables.update({name: os.environ[name] for name in ("ES_JOBS", "ES_TIMEOUT_SCALE") if name in os.environ})
        host.checkout = make_worktree(pathlib.Path(directory, "home"), "a checkout")
        host.dev = host.checkout / "dev"
        yield host


@pytest.fixture(scope="module", params=SETUPS)
def shell(request, base):
    """A workstation whose `./dev package` runs its argument as a script, so that nothing is compiled."""
    with workstation(base, *SETUPS[request.param]) as host:
        (host.checkout / "toolchains/dev/package.sh").write_text('set -e; eval "$1"\n')
        yield host


@pytest.fixture
def host(request, base):
    """A workstation with the real commands, and this machine's compiler cache and third-party sources."""
    with workstation(base, request.param, sudo=True) as host:
        try:
            host.run(host.engine, "run", "--rm", "--privileged", BASE_IMAGE, "true")
        except AssertionError:
            if "unable to apply caps" not in host.said:
                raise
            pytest.skip(f"for a privileged container, this {host.engine} demands a capability that root lacks here")
        # With a precompiled header, the compiler cache only serves a checkout at the same path.
        host.machine.run("mount", "--bind", "--mkdir", host.checkout, ROOT)
        host.dev = f"{ROOT}/dev"
        cache = host.variables["ES_CONTAINER_CACHE"] = f"{host.directory}/cache"
        ccache = os.environ.get("CCACHE_DIR") or os.path.expanduser("~/.cache/ccache")
        for source, name in ((ccache, "ccache"), (f"{CACHE}/third_party", "edgeswarm/third_party")):
            os.makedirs(source, exist_ok=True)
            host.machine.run("mount", "--bind", "--mkdir", source, f"{cache}/{name}")
        if shutil.which("micromamba"):  # The container would take these from PyPI, which not every machine can reach.
            subprocess.run(["bash", "-ec", "source toolchains/dev/compilers.bash; download_cmake; download_zig"], cwd=ROOT, check=True,
                           env=dict(os.environ, ES_ROOT=str(ROOT), EDGESWARM_CACHE=f"{cache}/edgeswarm"))
        yield host


def expect_nothing_left(host):
    assert host.run(host.engine, "ps", "--quiet") == ""
    assert [path for path in host.checkout.rglob("*") if path.lstat().st_uid != USER_ID] == []


@contextlib.contextmanager
def on_terminal(host, *args):
    """Yields the process of ./dev, its terminal, and a function that waits until the terminal shows a text."""
    terminal, line = pty.openpty()
    os.set_blocking(terminal, False)
    process = subprocess.Popen(host.as_user("setsid", "--ctty", host.dev, *args), stdin=line, stdout=line, stderr=line)
    shown = bytearray()

    def shows(text):
        with contextlib.suppress(BlockingIOError):
            shown.extend(os.read(terminal, 65536))
        assert text in shown.decode(errors="replace")
        return True
    try:
        yield process, terminal, lambda text: wait_for(text, lambda: shows(text), 300)
    finally:
        os.close(line)
        os.close(terminal)


def test_status_output_and_variables(shell):
    script = 'source /etc/os-release; echo "$ID $ES_JOBS"; exit 7'
    assert shell.run("env", "ES_JOBS=3", shell.dev, "package", script, status=7) == "debian 3"
    assert "running in a Debian container" in shell.said and f"({shell.engine})" in shell.said
    expect_nothing_left(shell)


def test_package_has_no_privileges(shell):
    shell.run(shell.dev, "package", "unshare --net true || touch README.md || exit 9", status=9)


def test_packages_and_caches_survive_and_git_works(shell):
    shell.run(shell.dev, "package", "apt-get update; apt-get install -y --no-install-recommends git; touch build/kept ~/.cache/kept")
    assert shell.run(shell.dev, "package", "rm build/kept ~/.cache/kept; git rev-parse HEAD") == git(ROOT, "rev-parse", "HEAD")


def test_only_results_reach_the_hosts_build(shell):
    shell.run(shell.dev, "package", "true")
    own = shell.checkout / "build/CMakeCache.txt"
    own.write_text("host")
    os.chown(own, USER_ID, USER_ID)
    shell.run(shell.dev, "package", "mkdir -p build/packages; echo container | tee build/CMakeCache.txt build/packages/a.deb")
    assert (shell.checkout / "build/packages/a.deb").read_text() == "container\n"
    expect_nothing_left(shell)
    shell.run(shell.dev, "clean")
    assert shell.run(shell.engine, "ps", "--all", "--quiet") == ""
    assert list(own.parent.iterdir()) == [own] and own.read_text() == "host"


@pytest.mark.parametrize("way", ("ctrl_c", "sigterm"))
def test_interruption(shell, way):
    """The command outlives another one in its container, and can clean up."""
    with on_terminal(shell, "package", "trap 'echo cleaned up' EXIT; echo begun; sleep 1d") as (process, terminal, expect):
        expect("begun")
        shell.run(shell.dev, "package", "true")
        if way == "ctrl_c":
            os.write(terminal, b"\x03")
        else:
            os.kill(children_of(process.pid)[0], signal.SIGTERM)
        expect("cleaned up")
        assert process.wait(120) == (130 if way == "ctrl_c" else 143)
    expect_nothing_left(shell)


def test_only_a_rootless_engine_is_refused(shell):
    is_rootless = shell.engine == "podman" and not shell.sudo
    shell.run(shell.dev, "demo", "--stop", status=int(is_rootless))
    assert ("podman is rootless" in shell.said) == is_rootless


@pytest.mark.parametrize("host", ("docker", "podman"), indirect=True)
def test_real_demo(host):
    shown = host.run(host.dev, "demo", "--keep")
    assert "requests got the page" in shown
    container = re.search(r"exec -it (\S+) bash", host.said)[1]
    suggestion = re.search(r"Try it:\n(.*?node ls)", shown, re.S)[1]
    assert host.run(host.engine, "exec", container, "sh", "-c", suggestion).count("Ready") == 5
    assert "stopped the cluster" in host.run(host.dev, "demo", "--stop")
    expect_nothing_left(host)
    with on_terminal(host, "demo") as (process, terminal, expect):
        expect("six containers run")
        os.write(terminal, b"\x03")
        expect("removing everything")
        assert process.wait(120) == 130
    expect_nothing_left(host)


@pytest.mark.parametrize("host", ("podman",), indirect=True)
def test_real_quick_tier(host):
    print(host.run(host.dev, "test"))
    (log,) = host.checkout.glob("build/test-logs/e2e.operate.readme*")
    assert "1 passed" in log.read_text()
    expect_nothing_left(host)


@pytest.mark.parametrize("host", ("podman",), indirect=True)
def test_real_install(host):
    prefix = host.checkout.parent / "prefix"
    package = prefix / "share/edgeswarm/edgeswarm_arm64.deb"
    host.run(host.dev, "install", "--prefix", prefix)
    assert "edgeswarm" in host.run(prefix / "bin/edgeswarm", "--version")
    fields = host.run("dpkg-deb", "--field", package)
    assert "Architecture: arm64\n" in fields
    files = subprocess.check_output(["dpkg-deb", "--fsys-tarfile", package])
    assert git(ROOT, "rev-parse", "HEAD")[:7].encode() in files, "git in the container cannot read the repository"
    expect_nothing_left(host)
