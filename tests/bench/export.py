"""Benchmark: time for `tallyctl export` to extract the first and the last day from a month's log, at one call per
second."""

import json
import os

from figures import Report, Series
from support.harness import BIN, TALLYCTL
from processes import begin, text
from rivals import new_folder


def past(report: Report, settings) -> None:
    interval_s = "1" if settings.full else "60"  # seconds between calls
    first, last = Series(), Series()
    for number in range(settings.few_rounds):
        report.say(f"export of a day, round {number + 1} of {settings.few_rounds}")
        took = json.loads(text(begin(os.path.join(BIN, "bench_export"), TALLYCTL, interval_s, cwd=new_folder("past"))))
        first.add(took["first"]["seconds"])
        last.add(took["last"]["seconds"])
    report.row("past", f"export of the last of 31 days, {took['last']['lines']:,} calls", last, first,
               "first day:", "5 or less", "s")
