"""Throughput against another build under loads that favour neither. A generator that answers at once and shares the
server's CPUs mostly measures how the kernel schedules the two."""

import collections
import contextlib
import functools
import os
import time
from collections.abc import Iterator

import real_asterisk
from figures import Report, Series
from processes import Failed, output
from real_asterisk import Asterisk, running_asterisk
from rivals import Tally, call_load, milliseconds, warm_up

CHANNELS = 64
LOOP = """[bench]
exten => s,1,Set(I=0)
 same => n(again),Set(TALLY_STATUS=)
 same => n,AGI({url})
 same => n,GotoIf($["${{TALLY_STATUS}}" = "FINAL" & ${{SET(I=$[${{I}} + 1])}} < {requests}]?again)
 same => n,UserEvent(Done,Result: ${{TALLY_STATUS}})
"""


@contextlib.contextmanager
def started_on(cpus: set[int]) -> Iterator[None]:
    """Confine the processes that start within the block to `cpus`."""
    before = os.sched_getaffinity(0)
    os.sched_setaffinity(0, cpus)
    try:
        yield
    finally:
        os.sched_setaffinity(0, before)


def generated_rate(at_once: int, apart: bool, programs: str, seconds: float) -> float:
    """Return calls per second. Either the generator has a CPU to itself, or its callers take 1 ms to respond."""
    cpus = os.sched_getaffinity(0)
    options = () if apart else ("--think", "1ms", "--answer-time", "1ms")
    with contextlib.ExitStack() as stack:
        with started_on(cpus - {max(cpus)} if apart else cpus):
            server = stack.enter_context(Tally(programs=programs))
        warm_up(server)
        with started_on({max(cpus)} if apart else cpus):
            load = call_load(server, "--concurrency", at_once, "--duration", milliseconds(seconds), *options)
        return output([load])[0]["rate"]


def asterisk_rate(asterisk: Asterisk, programs: str, seconds: float) -> float:
    """Return counts per second, from channels that each count in a loop."""
    requests = max(1, round(25 * seconds))
    with Tally(programs=programs) as server:
        warm_up(server)
        asterisk.use(LOOP.format(url=server.url("count,a"), requests=requests))
        begun = time.monotonic()
        for _ in range(CHANNELS):
            asterisk.originate("s")
        if any(asterisk.result() != ["FINAL"] for _ in range(CHANNELS)):
            raise Failed(f"a count failed\n{asterisk.errors()}")
        return CHANNELS * requests / (time.monotonic() - begun)


def realistic_load(report: Report, settings) -> None:
    loads = {f"`hits`, {at_once} at a time, {how}: calls/s": functools.partial(generated_rate, at_once, apart)
             for how, apart in (("generator on its own CPU", True), ("callers respond after 1 ms", False))
             for at_once in (64, 512)}
    with contextlib.ExitStack() as stack:
        if why := real_asterisk.missing():
            report.note(f"rows with a real Asterisk are left out: {why}")
        else:
            loads[f"`count`, {CHANNELS} channels of a real Asterisk: counts/s"] = functools.partial(
                asterisk_rate, stack.enter_context(running_asterisk()))
        for what, rate_of in loads.items():
            rate = collections.defaultdict(Series)
            for number in range(settings.rounds):
                report.say(f"{what}, round {number + 1} of {settings.rounds}")
                for build, programs in settings.builds[::-1 if number % 2 else 1]:
                    rate[build].add(rate_of(programs, settings.seconds))
            report.row("load", what, rate["own"], rate["baseline"], "other build")
