"""Benchmark for the bills of a stay and a month: their cost must grow only in proportion to the calls."""

import json
import time

from figures import Report, Series
from imports import run_tallyctl
from processes import Failed
from rivals import Tally
from support.api_client import Program
from support.harness import free_port
from support.http_api import api_settings, request, token, wait_serving

BATCH = 20  # calls whose counts are outstanding together
# The counts of a call, as (quota, period, leg). Only the first kind is billed.
KINDS = ((("minutes", "month", 1), ("minutes", "week", 1)),
         (("minutes", "month", 1), ("prepaid", "none", 1)),
         (("minutes", "month", 1), ("prepaid", "none", 2)))


def add_calls(node: Tally, calls: range) -> None:
    """All calls are of one phone and overlap, which is the worst case for pairing their counts."""
    with Program(f"{node.state}/ipc/control") as program:
        for first in range(0, len(calls), BATCH):
            requests = [{"do": "count", "counter": name, "of": "201", "per": per, "id": f"{call}-{per}",
                         "tag": f"{60 + call % 601}s id=179880000{leg}.{call}"}
                        for call in calls[first:first + BATCH] for name, per, leg in KINDS[call % len(KINDS)]]
            for each in requests:
                program.begin(each)
            responses = [program.answer()[1] for _ in requests]
            if any("error" in response for response in responses):
                raise Failed(f"cannot count a call: {responses}")


def check(bill: dict, calls: int) -> None:
    if (bill["minutes"], bill["to_bill"]) != (calls, len(range(0, calls, len(KINDS)))):
        raise Failed(f"{calls} calls have the bill {bill}")


def cpu_ms(node: Tally, calls: int, *command: str) -> float:
    used = run_tallyctl(node, "--json", *command, keep=True)
    check(json.loads(used["output"].splitlines()[-1]), calls)
    return used["CPU time"] * 1000


def http_seconds(port: int, calls: int) -> float:
    """The node refuses a bill that exceeds the time or memory of a history job."""
    started = time.monotonic()
    response = request(port, "GET", "/v1/bill", secret="secret-of-desk")
    if response.code != 200:
        raise Failed(f"the bill of {calls} calls is refused: {response.text}")
    check(response.json["total"], calls)
    return time.monotonic() - started


def stays(report: Report, settings) -> None:
    report.say("the bills of a stay and a month")
    calls = (settings.lines or 200000) if settings.full else 3000
    commands = {"a stay": ("stays", "201"), "a month": ("bill",)}
    cpu = {(what, count): Series() for what in commands for count in (calls // 10, calls)}
    port, node, waits = free_port(), Tally(), Series()
    node.write_conf(scripts=api_settings(port, token("desk", read="*", history="*")))
    with node:
        wait_serving(port)
        for added in range(calls // 10), range(calls // 10, calls):
            add_calls(node, added)
            for _ in range(settings.rounds):
                for what, command in commands.items():
                    cpu[what, added.stop].add(cpu_ms(node, added.stop, *command))
        waits.add(http_seconds(port, calls))
    for what in commands:
        report.row("stays", f"the bill of {what} with {calls:,} calls: CPU time", cpu[what, calls],
                   cpu[what, calls // 10], f"{calls // 10:,} calls:", "12 or less", "ms")
    report.row("stays", f"the bill of a month with {calls:,} calls: wait for the HTTP API", waits, unit="s")
