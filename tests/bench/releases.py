#!/usr/bin/env python3
"""Measures the cards and a backup after 300 releases, as multiples of their sizes after 10."""
from report import begin, row, runs
from lib.lab import Lab  # after `report`, which finds its library
from lib.many_releases import ManyReleases

begin(__doc__)
with Lab() as lab:
    releases = ManyReleases(lab)
    releases.ship(10)
    early = releases.sizes()
    releases.ship(runs(300) - 10)
    for name, size in releases.sizes().items():
        row(f"{name} ({early[name]:,} at first)", size / early[name], "×", 1.2, 2)
