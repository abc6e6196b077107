"""Benchmarks of ten consoles: the node's CPU usage while they are open on 100,000 counters and 100,000 quota keys, or
on the first page with a month of history, and the latency of calls while they request that month."""

import contextlib
import math
import os
import shutil
import time
from collections.abc import Iterator
from http.client import HTTPConnection
from urllib.parse import urlencode

from counters import fill
from figures import Report, Series
from page_viewers import RATE, load
from processes import Failed
from reports import write_month
from rivals import Tally
from support.api_client import Program
from support.harness import free_port
from support.http_api import api_settings, connect, receive, send, token, wait_serving
from support.limit_callers import LimitCall

CONSOLES, SLOTS = 10, 30
POLL_S, ROWS = 2, 50  # as in server/api/console
RANKING_PAGE_S, TODAY_S = 10, 15  # as in overview.js and today.js
SCAN_MAX = 16000  # counters that one page covers


class Console:
    """Makes the requests of one console (status.js, overview.js and counters.js)."""

    def __init__(self, port: int) -> None:
        self.connection = connect(port)
        self.names: list[str] = []
        self.polls_until_search = 0
        self.polls_until_ranking = 0
        self.polls_until_today = 0

    def get(self, route: str, **query: object) -> dict:
        send(self.connection, "GET", f"/v1/{route}?{urlencode(query)}", secret="secret-of-console")
        response = receive(self.connection)
        if response.code != 200:
            raise Failed(f"GET /v1/{route}: {response.text}")
        return response.json

    def pages(self, route: str, **query: object) -> list[dict]:
        pages = [self.get(route, **query)]
        while pages[-1]["more"]:
            pages.append(self.get(route, **query, after=pages[-1]["last"]))
        return pages

    def first_page(self, *rankings: tuple[str, str]) -> dict:
        """Returns the usage. Each ranking is a route and its order."""
        self.get("status")
        self.polls_until_ranking -= 1
        if self.polls_until_ranking <= 0:
            pages = min(len(self.pages(route, sort=order, limit=5)) for route, order in rankings)
            self.polls_until_ranking = pages * RANKING_PAGE_S // POLL_S
        self.get("locks")
        return self.get("usage")

    def overview(self) -> None:
        """Shows the first page with a token that lacks the right history."""
        usage = self.first_page(("quotas", "fullest"), ("counters", "total"))
        if sum(limit["in_use"] for limit in usage["limits"]) != SLOTS:
            raise Failed(f"the limits do not have {SLOTS} slots in use")

    def today(self) -> None:
        self.first_page(("quotas", "fullest"))
        self.polls_until_today -= 1
        if self.polls_until_today <= 0:
            if not self.get("today")["limits"]:
                raise Failed("the summary of today has no limit")
            self.polls_until_today = TODAY_S // POLL_S

    def counters(self) -> None:
        self.get("status")
        if self.polls_until_search > 0:
            self.polls_until_search -= 1
            self.get("counters", names=",".join(self.names))
            return
        pages = self.pages("counters", sort="total", limit=ROWS + 1)
        self.names = [counter["name"] for counter in pages[0]["counters"]]
        self.polls_until_search = len(pages) - 1


def fill_quotas(node: Tally, keys: int) -> None:
    with Program(os.path.join(node.state, "ipc", "control")) as program:
        for first in range(0, keys, 200):
            for number in range(first, first + 200):
                program.begin({"do": "count", "counter": "calls", "of": f"key-{number}", "id": f"count-{number}",
                               "max": 5, "per": "month"})
            for _ in range(200):
                if (response := program.answer()[1])["status"] != "FINAL":
                    raise Failed(f"a quota was not counted: {response}")


def cpu_with_jobs(node: Tally) -> float:
    """Returns the node's CPU time, including that of finished history jobs (cutime and cstime in proc(5))."""
    ticks = 0
    for launcher in node.pids("history launcher"):
        with open(f"/proc/{launcher}/stat", encoding="utf-8") as file:
            ticks += sum(map(int, file.read().rpartition(")")[2].split()[13:15]))
    return node.cpu() + ticks / os.sysconf("SC_CLK_TCK")


def cpu_percent(node: Tally, port: int, view: str, polls: int, interval_s: float) -> float:
    """Returns the CPU usage of all the node's processes while the consoles show a view, or none if it is ""."""
    clients = [Console(port) for _ in range(CONSOLES)]
    before, started = cpu_with_jobs(node), time.monotonic()
    for turn, client in enumerate(clients * polls, 1):
        if view:
            getattr(client, view)()
        time.sleep(max(0, started + turn * interval_s / CONSOLES - time.monotonic()))
    used = cpu_with_jobs(node) - before
    for client in clients:
        client.connection.close()
    return 100 * used / (polls * POLL_S)  # A late poll must not lower the result.


def consoles(report, settings) -> None:
    keys = 100000 if settings.full else 2000
    usage = {view: Series() for view in ("", "overview", "counters")}
    port, node = free_port(), Tally()
    node.write_conf(log="counters = 2000000", scripts=api_settings(port, token("console", read="*", nodes="read")))
    with node, contextlib.ExitStack() as calls:
        wait_serving(port)
        fill(node, keys)
        fill_quotas(node, keys)
        for _ in range(SLOTS):
            calls.callback(LimitCall(node, f"trunk={SLOTS}").end)
        for number in range(settings.few_rounds):
            report.say(f"{CONSOLES} consoles, round {number + 1} of {settings.few_rounds}")
            for view, series in usage.items():
                # A round includes one search of all counters, or one ranking, by each console.
                polls = math.ceil(keys / SCAN_MAX) * (RANKING_PAGE_S // POLL_S if view == "overview" else 1)
                series.add(cpu_percent(node, port, view, polls, POLL_S if settings.full else 0.1))
    for view in ("overview", "counters"):
        report.row("consoles", f"{CONSOLES} consoles showing the {view}, {keys:,} counters and quota keys each: CPU",
                   usage[view], usage[""], "none", "below 5 %", "%")


@contextlib.contextmanager
def months_requested(port: int) -> Iterator[list[HTTPConnection]]:
    """Has each console request the month's report. Closing the connections cancels the reports that are unfinished."""
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(contextlib.closing(connect(port))) for _ in range(CONSOLES)]
        for connection in connections:
            send(connection, "GET", "/v1/reports/calls?by=day&since=32d", secret="secret-of-console")
        yield connections


def longest_wait(port: int, calls: int) -> float:
    """Returns the seconds until every console has its report, and checks the reports."""
    started = time.monotonic()
    with months_requested(port) as connections:
        for response in map(receive, connections):
            if response.code != 200 or sum(row["calls"] for row in response.json["rows"]) != calls:
                raise Failed(f"expected a report of {calls} calls: {response.text[:200]}")
    return time.monotonic() - started


def p99_of_calls(node: Tally, seconds: float) -> float:
    p99, failed = load(node, seconds)
    if failed:
        raise Failed(f"{failed} calls failed")
    return p99


def history(report: Report, settings) -> None:
    """The events are those of a limit, whose report reads the log twice."""
    events = settings.lines or (1000000 if settings.full else 2000)
    alone, beside, waits, idle, first_page = (Series() for _ in range(5))
    port, node = free_port(), Tally()
    shutil.move(write_month("limit", events), node.state)
    os.chmod(node.state, 0o700)
    node.write_conf(scripts=api_settings(port, token("console", read="*", history="*")))
    os.sync()  # Writing the month back would delay the calls' syncs.
    with node:
        wait_serving(port)
        for view, series, polls in (("", idle, 5), ("today", first_page, 60)):
            report.say(f"{CONSOLES} consoles show {'the first page' if view else 'nothing'}")
            series.add(cpu_percent(node, port, view, polls, POLL_S if settings.full else 0.01))
        waits.add(longest_wait(port, events // 2))
        p99_of_calls(node, min(1, settings.seconds))  # Warm-up.
        for number in range(settings.rounds):
            report.say(f"{CONSOLES} consoles request a month, round {number + 1} of {settings.rounds}")
            alone.add(p99_of_calls(node, settings.seconds))
            with months_requested(port):
                beside.add(p99_of_calls(node, settings.seconds))
    report.row("history", f"{CONSOLES} consoles showing the first page, {events:,} events in the month: CPU",
               first_page, idle, "none", "below 5 %", "%")
    what = f"{CONSOLES} consoles request a month of {events:,} events, {RATE:,} calls/s"
    report.row("history", f"{what}: p99 of a call", beside, alone, "no console", "1.5 or less", "ms")
    report.row("history", f"{what}: longest wait for a report", waits, unit="s")
