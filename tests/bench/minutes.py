"""Asterisk's CPU time for a prepaid SIP call with tally-minutes, beside the recipe of 0.4.0 and a plain call."""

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
from support.asterisk import released_recipes
from support.asterisk.dialplans import as_route, example, include_file
from support.asterisk.softphones import OK, Softphones
from support.harness import ROOT, Node, eventually, free_port
from support.limit_callers import in_use
from support.reports import listing

PHONES = [str(phone) for phone in range(100, 120)]
TALK_SECONDS = 2.1  # The old recipe counts only calls whose ANSWEREDTIME is at least 1.
PLAIN, OLD, NEW = "no minutes", "the recipe of 0.4.0", "tally-minutes"
RTP_PORTS = 200


def routes() -> dict[str, str]:
    return {PLAIN: " same => n,Dial(PJSIP/${EXTEN}@trunk1,60)\n", OLD: released_recipes.PREPAID,
            NEW: example("recipes.md", "(prepaid,")}


def sip_configs(phones: Softphones) -> dict[str, str]:
    folder, rtp = Path(ROOT, "tests", "asterisk", "freepbx"), free_port(RTP_PORTS)
    template = (folder / "pjsip.conf").read_text(encoding="utf-8").partition("[callees]")[0]
    return {"pjsip": template.replace("@SIP_PORT@", str(phones.pbx_port)) + phones.endpoints(lambda _: "bench"),
            "modules": (folder / "modules.conf").read_text(encoding="utf-8"),
            "rtp": f"[general]\nrtpstart = {rtp + 1}\nrtpend = {rtp + RTP_PORTS - 2}\nstrictrtp = no\n"}


def measure(asterisk: Asterisk, node: Node, phones: Softphones, name: str) -> float:
    """Let every phone make one call. Return Asterisk's CPU time per call, in ms."""
    used, calls = asterisk.cpu(), []
    for phone in PHONES:
        calls.append(phones[phone].call(f"{list(routes()).index(name)}5550100"))
        if calls[-1].result() != OK:
            raise Failed(f"a call with {name} got {calls[-1].status}\n{asterisk.errors()}")
    time.sleep(TALK_SECONDS)
    for call in calls:
        call.hang_up()
        time.sleep(0.02)
    time.sleep(1.5)  # The counts are sent, and the watcher releases the slots.
    # The listing also has the credits, which are negative.
    eventually(lambda: max(in_use(node).values()) <= 0, 60, "the slots are free")
    asterisk.send("Ping")
    asterisk.read_until(b"Ping: Pong")
    return 1000 * (asterisk.cpu() - used) / len(PHONES)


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
    cpu, passes = collections.defaultdict(Series), max(1, round(settings.seconds))
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(contextlib.closing(
            Measured(new_folder("minutes"), scripts=released_recipes.SCRIPTS).start()))
        phones = stack.enter_context(contextlib.closing(Softphones(free_port(), [*PHONES, "trunk1"], audio=False)))
        asterisk = stack.enter_context(running_asterisk(**sip_configs(phones)))
        extensions = "".join(as_route(f"_{digit}X.", lines) for digit, lines in enumerate(routes().values()))
        include = include_file().replace(":4573", f":{node.port}")
        asterisk.use(f"[bench]\n{extensions}{released_recipes.HANDLERS}{include}")
        for phone in PHONES:
            node.ctl("add", "prepaid", "-10000", "--of", phone, "--reason", "payment")
        measure(asterisk, node, phones, PLAIN)  # The first calls start threads and fill caches.
        for number in range(settings.rounds):
            report.say(f"calls with minutes, round {number + 1} of {settings.rounds}")
            results = collections.defaultdict(list)
            for index in range(passes):
                for name in list(routes())[::-1 if (number + index) % 2 else 1]:
                    results[name].append(measure(asterisk, node, phones, name))
            for name, values in results.items():
                cpu[name].add(statistics.median(values))
        check_minutes(asterisk, node, 2 * len(PHONES) * passes * settings.rounds)
    report.row("minutes", "a prepaid SIP call: Asterisk's CPU time", cpu[NEW], cpu[OLD], OLD, "2.00 or less", "ms")
    report.row("minutes", "a prepaid SIP call: Asterisk's CPU time", cpu[NEW], cpu[PLAIN], PLAIN, unit="ms")
