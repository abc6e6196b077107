"""Benchmark: with ten years of history, a site's everyday tasks must cost little more than with one year."""

import collections
import contextlib
import itertools
import json
import os
import re
import shutil
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from figures import Report, Series
from processes import Failed, repeating
from rivals import Measured, new_folder
from support.cluster import Member
from support.harness import BIN, die_with_parent, eventually, free_port
from support.http_api import api_settings, request, token, wait_serving
from support.made_history import make_history
from support.shifted_clock import DAY

YEAR_DAYS, STAY_AGE_DAYS = 365, 300
REPEATS = 4  # of a task in each round, because a history job's CPU time is known only in clock ticks
SAMPLE_SECONDS = 0.001


def proc(pid: int, name: str) -> str:
    """Returns "" if the process has exited."""
    try:
        return Path(f"/proc/{pid}/{name}").read_text(encoding="utf-8")
    except OSError:
        return ""


class Site(Measured):
    """A node that keeps track of what its tasks use."""

    def __init__(self, kind: str, days: int, calls_per_day: int):
        self.api = free_port()
        self.sections = api_settings(self.api, token("desk", read="*", write="*", history="*"))
        super().__init__(new_folder(f"{kind}-{days}"), log="segment-size = 1m", scripts=self.sections)
        self.env = dict(os.environ, TZ="UTC0")
        self.months = make_history(self.state, kind, days, calls_per_day)
        self.phones = map(str, itertools.cycle(range(110, 200)))  # for the tasks that change one
        self.new_phones = map(str, itertools.count(1000))
        self.used_seconds, self.peak_kib = 0.0, 0

    def sample(self, pids: list[int]) -> None:
        for pid in pids:
            if "VmHWM:" in (status := proc(pid, "status")):
                self.peak_kib = max(self.peak_kib, int(status.partition("VmHWM:")[2].split()[0]))

    def total_seconds(self) -> float:
        """Returns the CPU time of tallyctl so far, of the node, and of the jobs that the node has reaped."""
        stats = (proc(pid, "stat").rpartition(")")[2].split() for pid in self.processes())
        ticks = sum(int(field) for stat in stats for field in stat[13:15])
        return self.used_seconds + self.cpu() + ticks / os.sysconf("SC_CLK_TCK")

    def command(self, *words: str, codes: tuple[int, ...] = (0,), programs: str = BIN) -> str:
        with subprocess.Popen([os.path.join(programs, "tallyctl"), "-c", self.conf, *words], env=self.env, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              preexec_fn=die_with_parent) as process:
            with repeating(lambda: self.sample([process.pid]), SAMPLE_SECONDS):
                output = process.stdout.read()
            _, status, usage = os.wait4(process.pid, 0)
        self.used_seconds += usage.ru_utime + usage.ru_stime
        if os.waitstatus_to_exitcode(status) not in codes:
            raise Failed(f"tallyctl {' '.join(words)} has failed: {output[-500:]}")
        return output

    def get(self, path: str) -> dict:
        known = self.processes()

        def sample_jobs() -> None:
            children = {int(child) for pid in known for child in proc(pid, f"task/{pid}/children").split()}
            self.sample(list(children.difference(known)))

        with repeating(sample_jobs, SAMPLE_SECONDS):
            response = request(self.api, "GET", f"/v1/{path}", secret="secret-of-desk")
        if response.code != 200:
            raise Failed(f"GET {path} has failed: {response.text[:500]}")
        return response.json

    def serve(self) -> None:
        self.start()
        wait_serving(self.api)

    def add_peer(self, stack: contextlib.ExitStack) -> None:
        """Makes this node one of a pair. The other keeps two days of history, so it has little to fetch."""
        peer, port = Member(os.path.join(self.folder, "peer"), "peer", log="keep-time = 2d"), free_port()
        stack.callback(peer.close)
        key, = re.findall(r"(?m)^key +(\w{64})$", self.ctl("key").stdout)
        peer.knows(("test", f"127.0.0.1:{port}", key))
        self.stop()
        self.write_conf(node=f"peer-listen = 127.0.0.1:{port}", log="segment-size = 1m",
                        scripts=f"{self.sections}\n[peer peer]\naddress = {peer.address}\nkey = {peer.key}\n")
        peer.launch()
        self.serve()
        eventually(lambda: not peer.status()["joining"] and peer.status()["history"]["fetch"]["state"] == "complete" and
                   self.ctl("bill", "--month", "last", check=False).returncode == 0, 120, "the pair is in sync")


# ---- the tasks ----

def bill(site: Site, index: int, over_http: bool) -> None:
    month, expected = list(site.months.items())[index]
    if over_http:
        minutes = site.get(f"bill?month={month}&prices=true")["total"]["minutes"]
    else:
        lines = site.command("--json", "bill", "--month", month, "--prices", "--labels").splitlines()
        minutes, = (json.loads(line)["minutes"] for line in lines if line.startswith('{"type":"total"'))
    if minutes != expected:
        raise Failed(f"the bill of {month} has {minutes} of {expected} minutes")


def older_stay(site: Site) -> None:
    site.command("bill", "--of", "101", "--stay", f"@{int(time.time()) - STAY_AGE_DAYS * DAY}")


def oldest_stay(site: Site) -> None:
    site.command("bill", "--of", "101", "--stay", f"{list(site.months)[1]}-15")


def first_check_out(site: Site) -> None:
    site.ctl("count", "minutes", "--of", phone := next(site.new_phones), "--per", "month")
    site.command("check-out", phone)


def room_page(site: Site) -> None:
    """Sends the console's queries of the log."""
    last = site.get("phone?phone=101")["stay"]["since_ms"]
    for stay, quota in itertools.product(("this", last), ("minutes", "prepaid")):
        site.get(f"statements/{quota}?of=101&stay={stay}&prices=true")
    site.get("phone/stays?phone=101&since=31d")


def office_page(site: Site) -> None:
    site.get("statements/minutes?of=101&month=this&prices=true")


def activity(site: Site) -> None:
    """The page has a label whose previous value is as old as the log."""
    site.ctl("phone", phone := next(site.phones), "--label", str(time.time()))
    events = site.get("events?since=31d&changes=true&fold=true&limit=100&previous=true&previous_since=31d")["events"]
    if not any(event["name"] == "phone-labels" for event in events):
        raise Failed(f"Activity lacks the label of {phone}")


def restart(site: Site) -> None:
    site.used_seconds = site.total_seconds()
    site.stop()
    site.serve()
    site.sample([site.state_pid()])


def backup(site: Site) -> None:
    site.ctl("count", "nights")
    site.command("backup", "--keep", "7", os.path.join(site.folder, "backups"))


Task = Callable[[Site], object]
COMMON: dict[str, Task] = {
    "last month's bill": lambda site: bill(site, -2, False),
    "an old month's bill": lambda site: bill(site, 1, False),
    "an old month's bill over HTTP": lambda site: bill(site, 1, True),
    "Activity": activity,
    "the price of an unused route": lambda site: site.command("price", f"unused{next(site.phones)}", "0.10", "EUR"),
    "status": lambda site: site.command("status"),
    "doctor": lambda site: site.command("doctor", codes=(0, 1)),
    "a restart": restart,
    "a later night's backup": backup}
PAIR: dict[str, Task] = {"an old month's bill": COMMON["an old month's bill"],
                         "a stay of the log's second month": oldest_stay, "a first check-out": first_check_out}
TASKS: dict[str, dict[str, Task]] = {
    "hotel": {"a check-out": lambda site: site.command("check-out", next(site.phones), "--id", str(time.time())),
              f"a stay of {STAY_AGE_DAYS} days ago": older_stay, "a phone's page": room_page, **PAIR, **COMMON},
    "office": {"a removal": lambda site: site.command("phone", next(site.phones), "--remove", "--label", "Next user"),
               "a phone's page": office_page, **COMMON}}


def measure(report: Report, settings, kind: str, tasks: dict[str, Task], sites: list[Site]) -> None:
    repeats = REPEATS if settings.full else 1
    for name, task in tasks.items():
        report.say(f"{kind}: {name}")
        cpu, memory = collections.defaultdict(Series), collections.defaultdict(Series)
        for site in sites:  # This fills the page cache, and makes the first night's backup.
            task(site)
        for _, site in itertools.product(range(settings.rounds), sites):
            site.peak_kib, before = 0, site.total_seconds()
            for _ in range(repeats):
                task(site)
            cpu[site].add((site.total_seconds() - before) * 1000 / repeats)
            memory[site].add(site.peak_kib / 1024)
        goal = "2 or less" if task is backup else "1.3 or less"
        for what, figures, unit in ("CPU time", cpu, "ms"), ("peak memory", memory, "MiB"):
            report.row("years", f"{kind}: {name}: {what}", figures[sites[1]], figures[sites[0]],
                       "one year:", goal, unit)


def compare_with_baseline(report: Report, settings, kind: str, site: Site) -> None:
    """Both builds of tallyctl read the log of the same node."""
    for words, (name, index) in itertools.product(("bill", "report minutes"), (("last", -2), ("an old", 1))):
        cpu = collections.defaultdict(Series)
        for _, programs in itertools.product(range(settings.rounds), (BIN, settings.baseline)):
            before = site.used_seconds
            site.command(*words.split(), "--month", list(site.months)[index], programs=programs)
            cpu[programs].add((site.used_seconds - before) * 1000)
        report.row("years", f"{kind}: {words} of {name} month: CPU time", cpu[BIN], cpu[settings.baseline],
                   "baseline:", "1 or less", "ms")


def years(report: Report, settings) -> None:
    for kind in TASKS:
        with contextlib.ExitStack() as stack:
            sites = []
            for length in 1, 10 if settings.full else 2:
                report.say(f"{kind}: writing {length * YEAR_DAYS:,} days of history")
                sites.append(site := Site(kind, length * YEAR_DAYS, 0 if settings.full else 20))
                stack.callback(shutil.rmtree, site.folder)
                stack.callback(site.close)
                site.serve()
                for route in "national", "mobile", "abroad":
                    site.ctl("price", route, "0.10", "EUR")
            measure(report, settings, kind, TASKS[kind], sites)
            if settings.baseline:
                compare_with_baseline(report, settings, kind, sites[0])
            if kind == "hotel":
                for site in sites:
                    site.add_peer(stack)
                measure(report, settings, "hotel in a pair", PAIR, sites)
                if settings.baseline:
                    compare_with_baseline(report, settings, "hotel in a pair", sites[0])
