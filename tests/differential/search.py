"""Has Hypothesis draw one day from each seed, and shrink it."""
import contextlib
import itertools
import json
import math
import random
import time

import hypothesis

from .comparison import InvalidProject
from .projects import days

SHRINKER_LIMIT_S = 300  # Hypothesis gives up after this time.
SKIPPED_EXAMPLES = 20  # The first examples of Hypothesis are small and alike, whatever the seed.


def search(seed, condition, *phases):
    settings = hypothesis.settings(database=None, deadline=None, max_examples=100, phases=(hypothesis.Phase.generate, *phases),
                                   verbosity=hypothesis.Verbosity.quiet)
    numbers, drawn = itertools.count(), []

    def is_found(day):
        if next(numbers) == SKIPPED_EXAMPLES:
            drawn.append(day)
        return bool(drawn) and (day == drawn[0] or condition(day))
    hypothesis.find(days(), is_found, settings=settings, random=random.Random(seed))
    return drawn[0]


def draw(seed):
    return search(seed, lambda _: False)


def shrink(comparison, seed, difference, limit_s):
    """Returns the difference of this kind with the smallest day. `difference` must come from the day of this seed."""
    deadline, shown, tried = time.monotonic() + limit_s, [difference], []

    def size(day):
        return len(json.dumps(day))

    # A play takes seconds, so only a new and smaller day gets one.
    def shows_it(day):
        if any(day[:len(one.day)] == one.day for one in shown):
            return True
        day = day[:len(shown[-1].day)]
        if day in tried or size(day) >= size(shown[-1].day) or time.monotonic() > deadline:
            return False
        tried.append(day)
        with contextlib.suppress(InvalidProject):
            found = comparison.play(day, lambda one: one.kind == difference.kind, stop_early=True)
            shown.extend(found[:1])
            return bool(found)
        return False
    for _ in range(math.ceil(limit_s / SHRINKER_LIMIT_S)):  # Each round retraces the last one without a play.
        search(seed, shows_it, hypothesis.Phase.shrink)
    return shown[-1]
