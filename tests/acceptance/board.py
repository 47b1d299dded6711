"""A Board: runs scripts as root on a real board, through the user's ssh."""
import contextlib
import getpass
import os
import pathlib
import shlex
import subprocess

from lib.waiting import TIMEOUT_SCALE

from .outcomes import Failed, Refused, wait_for
from .terminal import uninterrupted

SCRIPTS = pathlib.Path(__file__).parent / "on_board"
OUTPUT_MARK = "edgeswarm-acceptance-output"  # what comes before it is from the user's login scripts
BOOT_MARK = "/run/edgeswarm-acceptance"
SSH_FAILED = 255


def script_text(name):
    return (SCRIPTS / name).read_text()


def values_of(text):
    """The dictionary of the lines NAME=VALUE whose value is not empty."""
    pairs = (line.partition("=") for line in text.splitlines())
    return {name: value.strip() for name, _, value in pairs if value.strip()}


class Command:
    """A script that runs on a board. `what` names it in the report. Its standard input stays open until finish()."""

    def __init__(self, what, words, first_input):
        self._what = what
        # In a session of its own, ssh does not get the user's Ctrl-C.
        self._process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0,
                                         start_new_session=True)
        with contextlib.suppress(BrokenPipeError):
            self._process.stdin.write(first_input)

    def cancel(self):
        """Ends ssh. The script only notices the end of its input."""
        self._process.kill()
        self._process.stdin.close()
        self._process.wait()

    def finish(self, data=b"", timeout_s=180, codes=(0,)):
        """Sends `data`, and returns the output as bytes. Raises Failed after the timeout, or for an exit code outside `codes`."""
        try:
            output, errors = self._process.communicate(data, timeout_s * TIMEOUT_SCALE)
        except subprocess.TimeoutExpired:
            raise Failed(f"{self._what} did not end within {timeout_s * TIMEOUT_SCALE:.0f} s") from None
        finally:
            self.cancel()
        code = self._process.returncode
        output = output.partition(f"{OUTPUT_MARK}\n".encode())[2]
        if code in codes:
            return output
        fault = "has no connection" if code == SSH_FAILED else f"ended with code {code}"
        raise Failed(f"{self._what} {fault}", (output + errors).decode(errors="replace"))


class Board:
    """`login` is the argument for ssh, and only for the terminal; the report has `label`. Close it."""

    def __init__(self, login, number, socket_dir):
        self.login = login
        self.number = number
        self.label = f"board {number}"
        self.facts = {}  # what on_board/survey.sh has found before any change
        self.package = None  # the path of the package to install; None if the board has edgeswarm
        self.is_changed = False
        self.is_rebooting = False  # it may still answer, but is about to go down
        self.node_id = None
        self.address = None  # at which the other boards reach it
        self._sudo = []
        self._password = b""
        # One shared login keeps the time of a handshake out of the measurements.
        options = ("BatchMode=yes", "ControlMaster=auto", f"ControlPath={socket_dir}/{number}", "ControlPersist=300",
                   f"ConnectTimeout={10 * TIMEOUT_SCALE:.0f}", f"ServerAliveInterval={4 * TIMEOUT_SCALE:.0f}")
        self._ssh = ["ssh", "-T", *(f"-o{option}" for option in options)]

    def log_in(self):
        """Finds a way to root. At a terminal, ssh may ask about a new host, and we ask for sudo's password. Raises Refused."""
        if os.isatty(0):
            subprocess.run(["ssh", "-oConnectTimeout=10", "-oPreferredAuthentications=publickey", "--", self.login, "true"],
                           stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=False)
        try:
            if self.run("ssh", "id -u") == "0":
                return
        except Failed as failure:
            raise Refused(f"cannot log in to {self.login}: {failure.output.strip() or failure}\n"
                          f"`ssh {self.login}` must work without a question; see ssh-copy-id and ssh-add.") from None
        self._sudo = ["sudo", "-k", "-n"]
        if self.succeeds("true"):
            return
        if not os.isatty(0):
            raise Refused(f"{self.login} cannot use sudo without a password; run this at a terminal, or log in as root")
        self._sudo = ["sudo", "-k", "-S", "-p", ""]
        self._password = getpass.getpass(f"sudo password of {self.login}: ").encode() + b"\n"
        if not self.succeeds("true"):
            raise Refused(f"{self.login} cannot use sudo with this password; try again, or log in as another user")

    def close(self):
        """Ends the shared login. The next command opens another."""
        subprocess.run([*self._ssh, "-O", "exit", "--", self.login], capture_output=True, check=False, start_new_session=True)

    def start(self, what, script):
        """The script has the variables of on_board/environment.sh, and ends at its first error."""
        script = f"echo {OUTPUT_MARK}\n{script_text('environment.sh')}{script}"
        # sudo logs its arguments, and the board's shell may be any, so the script follows the password on standard input.
        reader = f'eval "$(head -c {len(script.encode())})"'
        words = [*self._ssh, "--", self.login, shlex.join([*self._sudo, "sh", "-ec", reader])]
        return Command(f"{what} on {self.label}", words, self._password + script.encode())

    def run(self, what, script, **options):
        """Returns the output as text. The options are those of Command.finish()."""
        return self.start(what, script).finish(**options).decode(errors="replace").strip()

    def succeeds(self, script):
        try:
            self.run("a test", script, timeout_s=20)
        except Failed:
            return False
        return True

    def edgeswarm(self, command, *arguments, **options):
        """The report may have `command`, but never the arguments."""
        return self.run(f"`edgeswarm {command}`", f"edgeswarm {command} {shlex.join(arguments)}", **options)

    def mark_boot(self):
        self.run("touch", f"touch {BOOT_MARK}")

    def reboot(self):
        """Returns at once."""
        self.mark_boot()
        with uninterrupted():
            self.run("`systemctl reboot`", "systemctl reboot", codes=(0, SSH_FAILED))
            self.is_rebooting = True

    def wait_for_boot(self, timeout_s=300):
        """Waits until the board has booted since mark_boot()."""
        def has_booted():
            self.close()  # a login that has lost its board would block for a while
            return self.succeeds(f"[ ! -e {BOOT_MARK} ]")

        try:
            wait_for(f"{self.label} to boot", has_booted, timeout_s)
        except Failed:
            self.is_rebooting = False
            raise
        self.is_rebooting = False

    def wait_for_daemon(self):
        wait_for("the daemon", lambda: self.edgeswarm("info"))

    def upload(self, name, data):
        self.run(f"the upload of {name}", f"cat >$work/{name}; sync $work/{name}", data=data, timeout_s=600)
