"""Benchmark for a guest's bill: its cost must grow only in proportion to the calls of the stay."""

import json
import time

from figures import Report, Series
from imports import run_tallyctl
from processes import Failed
from rivals import Tally
from support.api_client import Program

BATCH = 20  # calls whose counts are outstanding together
# A third of the calls are of each kind: billed, prepaid, and prepaid without minutes.
METERS = ({"minutes": "month"}, {"minutes": "month", "prepaid": "none"}, {"prepaid": "none"})


def add_calls(node: Tally, calls: range, meters: dict[str, str]) -> None:
    time.sleep(1.5)  # Calls of different kinds that overlap in time could be the legs of one call.
    with Program(f"{node.state}/ipc/control") as program:
        for first in range(0, len(calls), BATCH):
            requests = [{"do": "count", "counter": name, "of": "201", "per": per, "id": str(call),
                         "tag": f"1s id=1798800000.{call}"}
                        for call in calls[first:first + BATCH] for name, per in meters.items()]
            for request in requests:
                program.begin(request)
            responses = [program.answer()[1] for _ in requests]
            if any("error" in response for response in responses):
                raise Failed(f"cannot count a call: {responses}")


def bill_cpu_ms(node: Tally, calls: int) -> float:
    used = run_tallyctl(node, "--json", "stays", "201", keep=True)
    to_bill = json.loads(used["output"])["to_bill"]
    if to_bill != calls // len(METERS):
        raise Failed(f"a stay of {calls} calls has {to_bill} minutes to bill")
    return used["CPU time"] * 1000


def stays(report: Report, settings) -> None:
    report.say("the bill of a stay")
    calls = 3000 if settings.full else 300
    long, short = Series(), Series()
    with Tally() as node:
        for series, count in (short, calls), (long, 10 * calls):
            for kind, meters in enumerate(METERS):  # The ids of the first calls repeat, so those count once.
                add_calls(node, range(kind, count, len(METERS)), meters)
            for _ in range(settings.rounds):
                series.add(bill_cpu_ms(node, count))
    report.row("stays", f"the bill of a stay with {10 * calls:,} calls: CPU time", long, short, f"{calls:,} calls:",
               "12 or less", "ms")
