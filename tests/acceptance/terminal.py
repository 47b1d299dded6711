"""The user's terminal: output, and Ctrl-C. SIGTERM and a closed terminal count as Ctrl-C."""
import contextlib
import os
import signal
import textwrap

SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def say(text="", indent=0, descriptor=1):
    """Wraps each line at 80 columns. A terminal or a pipe that has gone must not stop the clean-up."""
    with contextlib.suppress(OSError):
        for line in text.split("\n"):
            line = "".join(one if one.isprintable() else " " for one in line)
            wrapped = textwrap.fill(line, 80, subsequent_indent=" " * indent, break_long_words=False, break_on_hyphens=False)
            os.write(descriptor, f"{wrapped}\n".encode())


def handle_signals(handler):
    for number in SIGNALS:
        if number != signal.SIGHUP or signal.getsignal(number) != signal.SIG_IGN:  # nohup ignores it
            signal.signal(number, handler)


def ignore_interrupts():
    handle_signals(lambda *_: say("\nPlease wait until the boards are cleaned up."))


def interrupt(*_):
    """Raises KeyboardInterrupt. A second Ctrl-C then does nothing."""
    ignore_interrupts()
    raise KeyboardInterrupt


@contextlib.contextmanager
def uninterrupted():
    """Delays Ctrl-C. A command goes on when its ssh ends, and would otherwise change the board during the clean-up."""
    received = []

    def delay(number, _):
        received.append(number)
        say("\nStopping after the current command.")

    handle_signals(delay)
    try:
        yield
    finally:
        handle_signals(interrupt)
        if received:
            interrupt()
