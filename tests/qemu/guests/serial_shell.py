"""A SerialShell: runs commands in a shell at the other end of a serial line."""
import socket
import subprocess
import time

from lib.waiting import TIMEOUT_SCALE, Failed, wait_for

# Takes a number and a script on one line. Responds with the output, the errors and the exit status,
# each ended by a mark. The marks are composed, so that the echo of this text contains none.
AGENT = r"""stty raw -echo; while read -r n script; do
(eval "$(printf %b "$script")") </dev/null 2>/run/errors; status=$?;
printf '@%s.' $n; [ ! -s /run/errors ] || cat /run/errors; printf '@%s.%s@%s.' $n $status $n;
done""".replace("\n", " ")


class SerialShell:
    def __init__(self, name, path):
        """`path`: the socket of QEMU. It waits for us, so nothing that the guest prints is lost."""
        self._name = name
        self._socket = socket.socket(socket.AF_UNIX)
        self._received = b""
        self._number = 0
        wait_for(f"the serial line of {name}", lambda: self._socket.connect_ex(path) == 0)

    def wait_for_prompt(self, after=""):
        """`after`: the last words of a boot loader, whose output has text that looks like a prompt."""
        deadline = time.monotonic() + 120 * TIMEOUT_SCALE
        if after:
            self._read_until(after, deadline)
        self._read_until("# ", deadline)
        self._socket.sendall(f"printf '@%s.' ready; {AGENT}\n".encode())
        self._read_until("@ready.", time.monotonic() + 60 * TIMEOUT_SCALE)
        self.run("true")  # its output has the remains of the prompt

    def run(self, script, timeout=60):
        """Programs that stay in the background must send their output elsewhere."""
        self._number += 1
        line = script.replace("\\", "\\\\").replace("\n", "\\n")
        self._socket.sendall(f"{self._number} {line}\n".encode())
        deadline = time.monotonic() + timeout * TIMEOUT_SCALE
        output, errors, status = (self._read_until(f"@{self._number}.", deadline) for _ in range(3))
        return subprocess.CompletedProcess(script, int(status), output, errors)

    def wait_for_end(self, timeout):
        """Discards all until QEMU ends. A guest whose output nobody reads would block."""
        deadline = time.monotonic() + timeout * TIMEOUT_SCALE
        while True:
            self._socket.settimeout(max(deadline - time.monotonic(), 0.001))
            if not self._socket.recv(65536):
                return

    def close(self):
        self._socket.close()

    def _read_until(self, mark, deadline):
        while mark.encode() not in self._received:
            self._socket.settimeout(max(deadline - time.monotonic(), 0.001))
            try:
                chunk = self._socket.recv(65536)
            except OSError:
                chunk = b""
            if not chunk:
                raise Failed(f"{self._name} does not respond; it printed {self._received[-500:]!r}")
            self._received += chunk
        before, _, self._received = self._received.partition(mark.encode())
        return before.decode(errors="replace")
