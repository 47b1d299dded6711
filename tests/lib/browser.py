"""A Browser: headless Chromium with one page at a time, controlled through its DevTools protocol on a pipe."""
import base64
import contextlib
import json
import os
import select
import shutil
import signal
import subprocess

from .waiting import Failed, wait_for

FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--hide-scrollbars", "--remote-debugging-pipe"]
ANSWER_TIMEOUT = 120  # seconds


class Browser:
    """`directory`: a new one for its profile. `before`: a command that runs it, such as nsenter."""
    def __init__(self, directory, before=()):
        os.makedirs(directory)
        flags = [*FLAGS, f"--user-data-dir={directory}", *(["--no-sandbox"] if os.geteuid() == 0 else [])]
        # Chromium reads commands from descriptor 3, and answers on 4.
        self._process = subprocess.Popen(
            [*before, "sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh", shutil.which("chromium"), *flags],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0,
            env={**os.environ, "HOME": directory, "TMPDIR": directory}, start_new_session=True)
        self._received, self._last_id, self._session = b"", 0, {}
        self.events = []
        try:
            target = self.call("Target.createTarget", url="about:blank")["targetId"]
            self._session = self.call("Target.attachToTarget", targetId=target, flatten=True)
            for domain in ("Runtime", "Log", "Network"):
                self.call(f"{domain}.enable")
        except BaseException:
            self.close()
            raise

    def close(self):
        os.killpg(self._process.pid, signal.SIGKILL)
        self._process.communicate()

    @contextlib.contextmanager
    def window(self, url):
        """Opens another window of this browser, and yields a Window for it."""
        target = self.call("Target.createTarget", url=url, newWindow=True)["targetId"]
        try:
            yield Window(self, self.call("Target.attachToTarget", targetId=target, flatten=True))
        finally:
            self.call("Target.closeTarget", targetId=target)

    def call(self, method, **parameters):
        self._last_id += 1
        command = {"id": self._last_id, "method": method, "params": parameters, **self._session}
        self._process.stdin.write(json.dumps(command).encode() + b"\0")
        while (message := self._next_message()).get("id") != self._last_id:
            self.events.append(message)
        if "error" in message:
            raise Failed(f"{method}: {message['error']}")
        return message["result"]

    def _next_message(self):
        while b"\0" not in self._received:
            is_ready = select.select([self._process.stdout], [], [], ANSWER_TIMEOUT)[0]
            if not (chunk := is_ready and self._process.stdout.read(1 << 20)):
                raise RuntimeError("Chromium has ended, or does not answer")
            self._received += chunk
        message, self._received = self._received.split(b"\0", 1)
        return json.loads(message)

    def events_of(self, method):
        return [event["params"] for event in self.events if event.get("method") == method]

    def evaluate(self, expression):
        answer = self.call("Runtime.evaluate", expression=expression, returnByValue=True, awaitPromise=True)
        assert "exceptionDetails" not in answer, answer["result"].get("description")
        return answer["result"].get("value")

    def text(self, selector):
        """The visible text of all elements that match."""
        return self.evaluate(f"[...document.querySelectorAll({json.dumps(selector)})]"
                             ".filter(one => one.checkVisibility()).map(one => one.innerText).join('\\n')")

    def wait_text(self, selector, text, is_shown=True, timeout=60):
        def check():
            seen = self.text(selector)
            assert (text in seen) == is_shown, seen
            return True
        wait_for(f"{'' if is_shown else 'no '}{text!r} in {selector}", check, timeout, 0.3)

    def press(self, key, code, text=""):
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key, windowsVirtualKeyCode=code, text=text)

    def emulate(self, width, height, scheme="light", is_phone=False):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=is_phone)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        self.evaluate("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))")

    def screenshot(self, path):
        """Saves the whole page as PNG."""
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        shot = self.call("Page.captureScreenshot", captureBeyondViewport=True, clip={**size, "scale": 1})
        with open(path, "wb") as file:
            file.write(base64.b64decode(shot["data"]))


class Window:
    """Has the methods of its Browser, for another page."""
    def __init__(self, browser, session):
        self._browser, self._session = browser, session

    def __getattr__(self, name):
        def method(*args, **options):
            own, self._browser._session = self._browser._session, self._session
            try:
                return getattr(self._browser, name)(*args, **options)
            finally:
                self._browser._session = own
        return method
