"""How long `tallyctl export` takes for one day out of a month with a call a second, at its beginning and at its end."""

import json
import os

from figures import Report, Series
from harness import BIN, TALLYCTL
from processes import begin, text
from rivals import new_folder


def past(report: Report, settings) -> None:
    apart = "1" if settings.full else "60"  # seconds between two calls
    first, last = Series(), Series()
    for number in range(settings.few_rounds):
        report.say(f"export of a day, round {number + 1} of {settings.few_rounds}")
        took = json.loads(text(begin(os.path.join(BIN, "bench_export"), TALLYCTL, apart, cwd=new_folder("past"))))
        first.add(took["first"]["seconds"])
        last.add(took["last"]["seconds"])
    report.row("past", f"export of the last of 31 days, {took['last']['lines']:,} calls", last, first,
               "first day:", "5 or less", "s")
