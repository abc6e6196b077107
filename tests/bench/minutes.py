"""Asterisk's CPU time for SIP calls with tally-minutes, beside calls without it."""

import collections
import contextlib
import statistics
import time
from pathlib import Path

import real_asterisk
from figures import Report, Series
from processes import Failed
from real_asterisk import Asterisk, running_asterisk
from rivals import Measured, new_folder
from support.asterisk.dialplans import as_route, example, include_file
from support.asterisk.softphones import OK, REDIRECT, Dialog, Softphones
from support.harness import ROOT, Node, eventually, free_port
from support.limit_callers import in_use
from support.reports import listing

PHONES = [str(phone) for phone in range(100, 120)]
TALK_SECONDS, IDLE_SECONDS = 2.1, 10
GUARD_POLL_SECONDS, GUARD_PERIOD_SECONDS = 5, 30  # The intervals of a guard's checks and of its requests.
PLAIN, METERED = "no minutes", "tally-minutes"
RTP_PORTS = 200
NUMBER = "05550100"


def dialplan(node: Node, name: str) -> str:
    """Return a prepaid route, and an extension that offers the call to a phone, which forwards it to that route."""
    route = " same => n,Dial(PJSIP/${EXTEN}@trunk1,60)\n" if name == PLAIN else example("recipes.md", "(prepaid,")
    return (f"[bench]\nexten => _1XX,1,Dial(PJSIP/{NUMBER}@${{EXTEN}})\n{as_route('_0X.', route)}" +
            include_file().replace(":4573", f":{node.port}"))


def sip_configs(phones: Softphones) -> dict[str, str]:
    folder, rtp = Path(ROOT, "tests", "asterisk", "freepbx"), free_port(RTP_PORTS)
    template = (folder / "pjsip.conf").read_text(encoding="utf-8").partition("[callees]")[0]
    return {"pjsip": template.replace("@SIP_PORT@", str(phones.pbx_port)) + phones.endpoints(lambda _: "bench"),
            "modules": (folder / "modules.conf").read_text(encoding="utf-8"),
            "rtp": f"[general]\nrtpstart = {rtp + 1}\nrtpend = {rtp + RTP_PORTS - 2}\nstrictrtp = no\n"}


def connect(asterisk: Asterisk, call: Dialog) -> Dialog:
    if call.result() != OK:
        raise Failed(f"a call got {call.status}\n{asterisk.errors()}")
    return call


def hang_up(asterisk: Asterisk, node: Node, calls: list[Dialog]) -> None:
    for call in calls:
        call.hang_up()
        time.sleep(0.02)
    asterisk.discard_events(GUARD_POLL_SECONDS + 0.5)  # The counts are sent, and the guards end.
    # The listing also has the credits, which are negative.
    eventually(lambda: max(in_use(node).values()) <= 0, 60, "the slots are free")


def short_call(asterisk: Asterisk, node: Node, phones: Softphones, name: str) -> float:
    """Let every phone make one call. Return Asterisk's CPU time per call, in ms."""
    asterisk.use(dialplan(node, name))
    used = asterisk.cpu()
    calls = [connect(asterisk, phones[phone].call(NUMBER)) for phone in PHONES]
    asterisk.discard_events(TALK_SECONDS)
    hang_up(asterisk, node, calls)
    return 1000 * (asterisk.cpu() - used) / len(PHONES)


def cpu_per_minute(asterisk: Asterisk, seconds: float) -> float:
    before = asterisk.cpu()
    asterisk.discard_events(seconds)
    return (asterisk.cpu() - before) * 60 / seconds


def forwarded_minute(asterisk: Asterisk, node: Node, phones: Softphones, name: str) -> float:
    """Let every phone forward one call. Return Asterisk's CPU time per call and minute of talk, in ms.

    The CPU time of an idle Asterisk is subtracted, or the result would depend on the number of calls."""
    idle = cpu_per_minute(asterisk, IDLE_SECONDS)
    asterisk.use(dialplan(node, name))
    calls = [connect(asterisk, phones["trunk1"].call(phone)) for phone in PHONES]
    asterisk.discard_events(TALK_SECONDS)
    busy = cpu_per_minute(asterisk, GUARD_PERIOD_SECONDS)
    hang_up(asterisk, node, calls)
    return 1000 * (busy - idle) / len(PHONES)


def check_minutes(asterisk: Asterisk, node: Node, expected: int) -> None:
    def counted() -> int:
        return sum(row["amount"] for row in listing(node, "report prepaid --kind quota"))

    with contextlib.suppress(AssertionError):  # The error below has the details.
        eventually(lambda: counted() >= expected, 60)
    if counted() != expected:
        raise Failed(f"{counted()} of {expected} minutes were counted\n{asterisk.errors()}")


def minutes(report: Report, settings) -> None:
    if why := real_asterisk.missing():
        report.note(f"rows for minutes are left out: {why}")
        return
    cpu, talk = collections.defaultdict(Series), collections.defaultdict(Series)
    passes = max(1, round(settings.seconds))
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(contextlib.closing(Measured(new_folder("minutes"), scripts="").start()))
        phones = stack.enter_context(contextlib.closing(Softphones(free_port(), [*PHONES, "trunk1"], audio=False)))
        asterisk = stack.enter_context(running_asterisk(**sip_configs(phones)))
        for phone in PHONES:
            phones[phone].respond = lambda _: REDIRECT
            node.ctl("add", "prepaid", "-10000", "--of", phone, "--reason", "payment")
        short_call(asterisk, node, phones, PLAIN)  # The first calls start threads and fill caches.
        for number in range(settings.rounds):
            report.say(f"calls with minutes, round {number + 1} of {settings.rounds}")
            results = collections.defaultdict(list)
            for index in range(passes):
                for name in (PLAIN, METERED)[::-1 if (number + index) % 2 else 1]:
                    results[name].append(short_call(asterisk, node, phones, name))
            for name, values in results.items():
                cpu[name].add(statistics.median(values))
            for name in (PLAIN, METERED)[::-1 if number % 2 else 1]:
                talk[name].add(forwarded_minute(asterisk, node, phones, name))
        check_minutes(asterisk, node, len(PHONES) * (passes + 1) * settings.rounds)
    report.row("minutes", "a prepaid SIP call: Asterisk's CPU time", cpu[METERED], cpu[PLAIN], PLAIN, unit="ms")
    # Without minutes, the cost is too close to zero for a ratio.
    for name, series in talk.items():
        report.row("minutes", f"a forwarded minute with {name}: Asterisk's CPU time above idle", series, unit="ms")
