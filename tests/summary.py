"""usage: summary.py JUNIT-FILE LOG-DIRECTORY

Reads the results of CTest, for which a program is one test. Saves the output of each, prints why cases failed or were
skipped, and counts the cases. The last line is 'N passed, N failed[, N skipped]'.
"""
import collections
import os
import pathlib
import re
import sys
from xml.etree import ElementTree

FAILURE_LINES = 60
ALLOWED_SKIPS = pathlib.Path(__file__).with_name("allowed_skips.txt")
# The closing line of pytest, and of our own programs.
TOTALS = re.compile(r"^(?:=+ )?((?:\d+ \w+(?:, )?)+)(?: in [\d.]+s.*=)?$", re.M)
DOCTEST_TOTALS = re.compile(r"test cases: *\d+ \| *(\d+) passed \| *(\d+) failed.*\n(?:.*\n)*?(\d+) test cases skipped")
SKIP_REASON = re.compile(r"^(?:SKIPPED \[\d+\] \S+:|SKIP\b:?) *(.*)", re.M)


def cases_in(output):
    """The counts that a program has printed; none if it has printed none."""
    for totals in reversed(TOTALS.findall(output)):
        found = collections.Counter({word.rstrip("s"): int(number) for number, word in re.findall(r"(\d+) (\w+)", totals)})
        if counts := +collections.Counter(passed=found["passed"], failed=found["failed"] + found["error"], skipped=found["skipped"]):
            return counts
    if found := DOCTEST_TOTALS.search(output):
        passed, failed, skipped = map(int, found.groups())
        return collections.Counter(passed=passed - skipped, failed=failed, skipped=skipped)  # doctest counts them as passed
    return collections.Counter()


def counts_of(name, has_passed, output):
    """A program without counts is one case. A crash, a timeout or a failed build is a failure, whatever it has printed."""
    counts = cases_in(output)
    if not has_passed:
        counts["failed"] = max(counts["failed"], 1)
    elif not counts and not name.startswith(("build.", "tools.")):
        counts["passed"] = 1
    return counts


def failure_in(output):
    """The lines that most likely say why."""
    lines = output.splitlines()
    first = next((at for at, line in enumerate(lines) if re.match(r"=+ (FAILURES|ERRORS) =+$|FAIL|.*: (fatal )?error: ", line)), None)
    return lines[-FAILURE_LINES:] if first is None else lines[first:first + FAILURE_LINES]


def is_allowed(reason):
    return any(line in reason for line in ALLOWED_SKIPS.read_text().splitlines() if line.strip() and not line.startswith("#"))


def main(results, log_directory):
    os.makedirs(log_directory, exist_ok=True)
    total, skips, failures = collections.Counter(), collections.defaultdict(list), []
    for test in ElementTree.parse(results).iter("testcase"):
        name, output = test.get("name"), test.findtext("system-out", "")
        log = pathlib.Path(log_directory, f"{name}.log")
        log.write_text(output, encoding="utf-8")
        counts = counts_of(name, test.get("status") == "run", output)
        total += counts
        for reason in set(SKIP_REASON.findall(output) or ["without a reason"]) if counts["skipped"] else ():
            skips[reason].append(name)
        if counts["failed"] and test.get("status") != "notrun":
            print(f"\n--- {name}", *(line[:300] for line in failure_in(output)), sep="\n")
        if counts["failed"]:
            failures.append(f"FAILED {name}: " + (output.strip() if test.get("status") == "notrun" else f"see {log}"))
    print("", *(f"SKIP {reason} ({', '.join(names)})" for reason, names in skips.items()), *failures, sep="\n")
    for reason in skips:
        if os.environ.get("ES_NO_SKIPS") == "1" and not is_allowed(reason):
            print(f"FAILED: tests/{ALLOWED_SKIPS.name} does not list this skip: {reason}")
            total["failed"] += 1
    print(f"{total['passed']} passed, {total['failed']} failed" + (f", {total['skipped']} skipped" if total["skipped"] else ""))
    return 1 if total["failed"] else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
