"""The command line of the differential test. toolchains/dev/differential.sh describes the options."""
import argparse
import json
import math
import pathlib
import random
import re
import signal
import sys
import time

from hypothesis.configuration import set_hypothesis_home_dir

from lib.lab import ROOT, Lab, missing_requirement

from .comparison import Comparison, InvalidProject
from .lives import explore_lives
from .search import draw, shrink


def parse_options():
    parser = argparse.ArgumentParser(prog="./dev differential", add_help=False)
    parser.add_argument("--seed", type=int, default=random.randrange(10**9))
    parser.add_argument("--count", type=int, default=100)
    parser.add_argument("--minutes", type=float, default=math.inf)
    parser.add_argument("--shrink-minutes", type=float)
    parser.add_argument("--keep-going", action="store_true")
    parser.add_argument("--only", type=re.compile, default="")
    parser.add_argument("--known", type=pathlib.Path, nargs="+", default=[])
    parser.add_argument("--replay", type=pathlib.Path, nargs="+")
    parser.add_argument("--lives", action="store_true")
    parser.add_argument("--control", action="store_true")
    parser.add_argument("--out", type=pathlib.Path, default=pathlib.Path(ROOT, "build/differential"))
    options = parser.parse_args()
    if options.shrink_minutes is None:
        options.shrink_minutes = 0 if options.keep_going else 10
    return options


def show(differences):
    for one in {one.kind: one for one in reversed(differences)}.values():
        print(f"  {one.kind}  [{one.service}, step {len(one.day)}] {one.error}".rstrip())


def save(path, day, differences):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps({"differences": sorted({one.kind for one in differences}), "day": day}, indent=1) + "\n")
    print(f"  saved as {path}")


def replay(comparison, options, is_wanted):
    has_differences = False
    for path in options.replay:
        found = comparison.play(json.loads(path.read_text())["day"], is_wanted, stop_early=False)
        print(f"{path}: {'differs' if found else 'nothing new'}")
        show(found)
        has_differences |= bool(found)
    return has_differences


def explore(comparison, options, is_wanted):
    began, kinds, seed, in_a_row, invalid = time.monotonic(), set(), options.seed - 1, 0, 0
    while in_a_row < options.count and time.monotonic() - began < options.minutes * 60 and (options.keep_going or not kinds):
        seed += 1
        day = draw(seed)
        print(f"{time.monotonic() - began:.0f} s, seed {seed}: {', '.join(step['event'] for step in day)}")
        try:
            found = comparison.play(day, lambda one: is_wanted(one) and one.kind not in kinds, stop_early=not options.keep_going)
        except InvalidProject as error:
            print(f"  Compose fails: {error}")
            invalid += 1
            if invalid > 5 + (seed - options.seed) / 2:
                sys.exit("differential: Compose fails on most projects; see its messages above")
            continue
        in_a_row = 0 if found else in_a_row + 1
        kinds.update(one.kind for one in found)
        if found:
            show(found)
            save(options.out / f"{seed}.json", day, found)
        if found and options.shrink_minutes:
            small = shrink(comparison, seed, found[0], options.shrink_minutes * 60)
            print(f"  shrunk to: {json.dumps(small.day)}")
            save(options.out / f"{seed}-shrunk.json", small.day, [small])
    for row in sorted(row.difference for row in comparison.used_rows):
        print(f"accepted: {row}")
    print(f"{seed + 1 - options.seed} projects in {(time.monotonic() - began) / 60:.1f} minutes, {invalid} of them invalid; "
          f"{len(kinds)} differences; the last {in_a_row} showed nothing new")
    return bool(kinds)


def main():
    options = parse_options()
    if reason := missing_requirement():
        sys.exit(f"differential: {reason}")
    sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    known = {kind for path in options.known for kind in json.loads(path.read_text())["differences"]}
    with Lab() as lab:
        set_hypothesis_home_dir(f"{lab.directory}/hypothesis")
        if options.lives:
            end = time.monotonic() + options.minutes * 60
            seeds = range(options.seed, options.seed + options.count)
            return not explore_lives(Comparison(lab, options.control), seeds, lambda: time.monotonic() > end)
        run = replay if options.replay else explore
        return run(Comparison(lab, options.control), options, lambda one: one.kind not in known and options.only.search(one.kind))


sys.exit(main())
