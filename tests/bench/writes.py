"""The node's CPU time and log for each write of a note, over HTTP and by calls, beside another build."""

import collections
import contextlib
import shutil

from figures import Series
from processes import Failed
from rivals import Measured, new_folder
from support.harness import call, free_port
from support.http_api import api_settings, connect, receive, send, wait_serving

BATCH = 500


def post(connection, *args, **options) -> None:
    send(connection, *args, **options)
    if (response := receive(connection)).code != 200:
        raise Failed(response.text)


def singly(_, connection, count: int) -> None:
    for i in range(count):
        post(connection, "PUT", "/v1/notes/single", {"of": f"+4930{7000000 + i}", "value": "spam"})


def in_batches(_, connection, count: int) -> None:
    for first in range(0, count, BATCH):
        notes = [{"of": f"+4930{7000000 + first + i}", "value": "spam"} for i in range(BATCH)]
        post(connection, "POST", "/v1/notes/batch", {"notes": notes}, headers={"Tally-Operation": "import 1"})


def by_calls(node, _, count: int) -> None:
    for i in range(count):
        if call(node, "remember", ["called=yes", f"of=+4930{7000000 + i}"]).variables["TALLY_STATUS"] != "FINAL":
            raise Failed("a call's note was not stored")


# The function, its number of notes in a full run, and the goal for the CPU time.
LOADS = {"singly over HTTP": (singly, 10000, "1.05 or less"), "in HTTP batches": (in_batches, 200000, "1.05 or less"),
         "by calls": (by_calls, 10000, "1.00 or less")}


def measure(programs: str, divisor: int) -> dict:
    port, costs = free_port(), {}
    node = Measured(new_folder("writes"), workers=1, log="counters = 1000000", scripts=api_settings(port))
    node.programs = programs
    with contextlib.closing(node.start()):
        wait_serving(port)
        node.ctl("checkpoint")  # The work of the start must not count towards the first load.
        for title, (load, count, _) in LOADS.items():
            count //= divisor
            log, cpu = node.status()["log"]["end"], node.cpu()
            with contextlib.closing(connect(port)) as connection:
                load(node, connection, count)
            costs[title, "µs"] = (node.cpu() - cpu) * 1e6 / count
            costs[title, "bytes"] = (node.status()["log"]["end"] - log) / count
    shutil.rmtree(node.folder)
    return costs


def writes(report, settings) -> None:
    series = collections.defaultdict(Series)
    for _ in range(settings.rounds):
        for build, programs in settings.builds:
            report.say(f"writes of notes, {build} build")
            for (title, unit), value in measure(programs, 1 if settings.full else 100).items():
                series[build, title, unit].add(value)
    for title, (_, _, goal) in LOADS.items():
        for what, unit in ("CPU time", "µs"), ("log", "bytes"):
            report.row("writes", f"notes written {title}: {what} per note", series["own", title, unit],
                       series["baseline", title, unit], "other build", goal if unit == "µs" else "", unit)
