"""What a SIP call with the outbound rules costs Asterisk, beside a call without rules.

All five rules are measured in a dialplan with the structure of FreePBX 17, and in a route that only dials and takes its
name from Germany's table. That route is also measured with the setup's defaults. One AMI client receives all events.
With --baseline, calls are also placed with that build and its include files, and the added CPU times are compared."""

import collections
import contextlib
import itertools
import os
import time
from collections.abc import Callable, Iterator

import real_asterisk
from figures import Report, Series
from processes import Failed, cpu_seconds
from rivals import Measured, new_folder
from support.asterisk.countries import AutoOffice
from support.asterisk.freepbx_office import FreepbxOffice
from support.asterisk.metered_office import MeteredOffice, number_on, reported
from support.asterisk.pbx import BASE_INCLUDE, FREEPBX_INCLUDE, write
from support.asterisk.softphones import OK, Dialog
from support.harness import BIN

PHONES = [str(phone) for phone in range(120, 140)]
RULES = {"TALLY_BARRED": "barred", "TALLY_MONTHLY_CALLS": "9000,201=5", "TALLY_MONTHLY_MINUTES": "9000,201=5",
         "TALLY_PREPAID": ",".join(PHONES), "TALLY_FRAUD_CAP": "9000,for=1h"}
DEFAULTS = dict.fromkeys(RULES, "") | {"TALLY_MONTHLY_MINUTES": "unlimited", "TALLY_FREE_ROUTES": "freephone",
                                       "TALLY_FRAUD_CAP": "30,for=1h,route=abroad&premium&unknown"}
RULED, UNRULED, PLAIN, OTHER_BUILD = "rules", "no rules", "no include files", "other build"
FREEPBX_SETUPS = {RULED: RULES | {"includes": (BASE_INCLUDE, FREEPBX_INCLUDE)},
                  UNRULED: {}, PLAIN: {"includes": (), "override": None}}
ROUTE_SETUPS = {RULED: RULES | {"includes": (BASE_INCLUDE,)},
                PLAIN: {"includes": (), "update": (r"Gosub\(tally-rules.*\n same => n,|,U\(tally-answered\)", "")}}
DEFAULT_SETUPS = ROUTE_SETUPS | {RULED: DEFAULTS | {"includes": (BASE_INCLUDE,)}}
ALL_QUOTAS = "outbound", "toll-fraud", "minutes", "prepaid"
CPU, STEPS, REQUESTS = "Asterisk's CPU time", "dialplan steps", "requests"
TALK = "Asterisk's CPU time for a minute of talk"
SETTLE_SECONDS, TALK_SECONDS = 2, 30  # A guard repeats its work every 30 s.
PAUSE_SECONDS = 0.05  # The phones do not repeat an INVITE that Asterisk ignores while its event queues are long.
GUARD_SECONDS = 5.5  # A guard outlasts its call by up to 5 s.


class SilentOffice(FreepbxOffice):
    audio = False


class SilentAutoOffice(AutoOffice):
    audio = False


def connect_all(office: MeteredOffice) -> list[Dialog]:
    calls = []
    for phone in PHONES:
        calls.append(office[phone].call(number_on("030")))
        if calls[-1].result() != OK:
            raise Failed(f"a call got {calls[-1].status}\n{office.pbx.log()[-1000:]}")
        time.sleep(PAUSE_SECONDS)
    return calls


def hang_up_all(office: MeteredOffice, calls: list[Dialog]) -> None:
    for call in calls:
        call.hang_up()
        time.sleep(PAUSE_SECONDS)
    time.sleep(GUARD_SECONDS)
    office.wait_idle()


def measure_talk(office: MeteredOffice) -> dict[str, float]:
    """Let every phone hold a call. Return the CPU time per call and minute, in ms."""
    calls = connect_all(office)
    time.sleep(SETTLE_SECONDS)
    used = cpu_seconds([office.pbx.pid])
    time.sleep(TALK_SECONDS)
    used = cpu_seconds([office.pbx.pid]) - used
    hang_up_all(office, calls)
    return {TALK: 1000 * used * 60 / TALK_SECONDS / len(PHONES)}


def measure(office: MeteredOffice) -> dict[str, float]:
    """Let every phone make one short call. Return the costs per call, with the CPU time in ms."""
    office.clear_events()
    used = cpu_seconds([office.pbx.pid])
    hang_up_all(office, connect_all(office))
    used = cpu_seconds([office.pbx.pid]) - used
    office.pbx.flush_events()
    steps = [event for event in office.ami.find("Newexten") if event["Context"] not in ("tally-watch", "sentinel")]
    # The request that reports a call is no step. It follows the step `await`.
    requests = sum(step["Application"] == "AGI" or step["Extension"] == "await" for step in steps)
    costs = {CPU: 1000 * used, STEPS: len(steps), REQUESTS: requests}
    return {name: cost / len(PHONES) for name, cost in costs.items()}


@contextlib.contextmanager
def running_node(name: str, programs: str) -> Iterator[Measured]:
    node = Measured(new_folder(name), scripts="")
    node.programs = programs
    with contextlib.closing(node.start()):
        for phone in PHONES:
            node.ctl("add", "prepaid", "-10000", "--of", phone, "--reason", "payment")
        yield node


def outbound_rules(report: Report, settings) -> None:
    if why := real_asterisk.missing():
        report.note(f"rows for the outbound rules are left out: {why}")
        return
    os.environ["ASTERISK_DIR"] = real_asterisk.CHROOT
    route = "in a route of one line, with a country's table"
    compare(report, settings, "five rules, in a route like FreePBX's", SilentOffice, FREEPBX_SETUPS)
    compare(report, settings, f"five rules, {route}", SilentAutoOffice, ROUTE_SETUPS)
    compare(report, settings, f"the setup's defaults, {route}", SilentAutoOffice, DEFAULT_SETUPS, ("minutes",),
            (measure, measure_talk))


def added(costs: dict[tuple[str, str], Series], name: str, setup: str) -> Series:
    """Return what a setup adds to a call without include files, in each round."""
    series = Series()
    for cost, plain in zip(costs[name, setup].values, costs[name, PLAIN].values):
        series.add(cost - plain)
    return series


def compare(report: Report, settings, case: str, office_type: type[MeteredOffice], setups: dict[str, dict],
            quotas: tuple[str, ...] = ALL_QUOTAS, measurements: tuple[Callable, ...] = (measure,)) -> None:
    costs = collections.defaultdict(Series)
    with contextlib.ExitStack() as stack:
        own = stack.enter_context(running_node("rules", BIN))
        nodes = dict.fromkeys(setups, own)
        if settings.baseline:
            includes = [str(real_asterisk.include_path(settings.baseline, name)) for name in setups[RULED]["includes"]]
            setups = setups | {OTHER_BUILD: setups[RULED] | {"includes": includes}}
            nodes[OTHER_BUILD] = stack.enter_context(running_node("rules-baseline", settings.baseline))
        office = stack.enter_context(contextlib.closing(office_type(17)))
        write(office.pbx.folder, cli="", logger="[logfiles]\nfull => warning,error,verbose(0)\n")
        office.start().ami.action("Events", EventMask="on")
        office.use(own)
        measure(office)  # The first calls start threads and fill caches.
        for number in range(settings.rounds):
            report.say(f"calls with outbound rules, round {number + 1} of {settings.rounds}")
            for setup in list(setups)[::-1 if number % 2 else 1]:
                office.use(nodes[setup], **setups[setup])
                for measurement in measurements:
                    for name, cost in measurement(office).items():
                        costs[name, setup].add(cost)
        for node, quota in itertools.product(set(nodes.values()), quotas):
            if (totals := reported(node, quota)) != dict.fromkeys(PHONES, settings.rounds * len(measurements)):
                raise Failed(f"{quota} has not counted each call once: {totals}")
    for name, unit in (CPU, "ms"), (STEPS, ""), (REQUESTS, ""):
        for baseline in list(setups)[1:]:
            report.row("rules", f"a call with {case}: {name}", costs[name, RULED], costs[name, baseline], baseline,
                       unit=unit)
    for name in CPU, TALK:
        if costs[name, RULED].values:
            report.row("rules", f"added by {case}: {name}", added(costs, name, RULED),
                       added(costs, name, OTHER_BUILD), OTHER_BUILD, unit="ms")
