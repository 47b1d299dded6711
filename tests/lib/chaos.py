"""Chaos: faults of boards and links, drawn from one seed, and their end."""
import collections
import subprocess
import time

TABLE = "chaos"


class Chaos:
    """At most two boards are killed or frozen at once, not counting cut links."""

    def __init__(self, lab, names, rng):
        self._lab = lab
        self._names = list(names)
        self._rng = rng
        self._faults = {}  # name -> (when its fault ends, how to end it)
        self._cuts = {}  # (from, to) -> when the cut ends
        self._counts = collections.Counter()

    def run(self, deadline):
        while time.monotonic() < deadline:
            self._end_expired_faults(time.monotonic())
            self._inject_fault(time.monotonic())
            # the interval between faults, not a wait for a condition
            time.sleep(self._rng.uniform(0.1, 1.2))

    def heal(self):
        self._end_expired_faults(float("inf"))

    def summary(self):
        return ", ".join(f"{count} {kind}" for kind, count in sorted(self._counts.items()))

    def _inject_fault(self, now):
        kind = self._rng.choice(("kill", "kill", "freeze", "cut", "cut", "isolate", "nothing"))
        name = self._rng.choice(self._names)
        duration_s = self._rng.choice((0.1, 0.5, 1, 2, 4, 8)) * self._rng.uniform(0.5, 1.5)
        other = self._rng.choice([one for one in self._names if one != name])
        both_ways = self._rng.random() < 0.5
        if kind in ("kill", "freeze"):
            if name in self._faults or len(self._faults) == 2:
                return
            board = self._lab[name]
            if kind == "kill":
                board.kill_daemon()
                self._faults[name] = (now + duration_s, board.start_daemon)
            else:
                board.freeze_daemon()
                self._faults[name] = (now + duration_s, board.thaw_daemon)
        elif kind == "cut":
            self._cuts[(other, name)] = now + duration_s
            if both_ways:
                self._cuts[(name, other)] = now + duration_s
            self._apply_cuts({name, other})
        elif kind == "isolate":
            for one in self._names:
                if one != name:
                    self._cuts[(one, name)] = now + duration_s
            self._apply_cuts({name})
        if kind != "nothing":
            self._counts[kind + "s"] += 1

    def _end_expired_faults(self, now):
        for name, (end, undo) in list(self._faults.items()):
            if end <= now:
                del self._faults[name]
                undo()
        expired = [link for link, end in self._cuts.items() if end <= now]
        for link in expired:
            del self._cuts[link]
        self._apply_cuts({to for _, to in expired})

    def _apply_cuts(self, names):
        """The receiver drops the packets, so a cut has a direction."""
        for name in names:
            drops = "".join(f"ip saddr {self._lab[origin].ip} drop\n"
                            for origin, to in self._cuts if to == name)
            rules = (f"table inet {TABLE} {{}}\ndelete table inet {TABLE}\n"
                     f"table inet {TABLE} {{ chain arriving {{\n"
                     f"type filter hook input priority 0;\n{drops}}}\n}}\n")
            command = self._lab[name].machine.inside("nft", "-f", "-", new_process_tree=False)
            subprocess.run(command, input=rules, text=True, check=True, capture_output=True)
