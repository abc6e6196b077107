"""An office for two years: a node and a pair with default settings, compared with the test's own ledger."""

import collections
import datetime
import glob
import json
import os
import random
import urllib.request

import pytest

from support.cluster import Cluster
from support.harness import AGICALL, TALLYCTL, call, eventually, free_port, memory_kib, run
from support.limit_callers import LimitCall
from support.shifted_clock import DAY, ShiftedClock

FIRST_DAY = datetime.date(2037, 1, 1)
PHONES = ("201", "202", "203")
MINUTES_MAX, BAN_DAYS, WRONG_CLOCK_DAY = 100, 90, 45
HITS_PER_DAY = 8
MIB = 1 << 20
METRICS = "[metrics]\nlisten = 127.0.0.1:{}\ncounters = hits, tickets-%Y%m%d\n"


def opening_time(day):
    return int(datetime.datetime.combine(day, datetime.time(9), datetime.timezone.utc).timestamp())


def result(node, script, *args):
    variables = call(node, script, args).variables
    return variables["TALLY_STATUS"].replace("PROVISIONAL", "FINAL"), variables["TALLY_NUMBER"]


def recall(node, name, key):
    return call(node, "recall", [name, "of=" + key]).variables[name]


def rows(node, *words):
    return [json.loads(line) for line in node.ctl("--json", *words).stdout.splitlines()]


def keys_of(node, name):
    return {"+" + row["of"].lstrip("+") for row in rows(node, "notes", name)}


def retained_keys(node):
    return json.loads(node.ctl("--json", "status", check=False).stdout)["retained"]["keys"]


def metrics(port):
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as response:
        return dict(line.rsplit(" ", 1) for line in response.read().decode().splitlines() if line.startswith("tally_"))


def cpu_seconds(pid):
    with open(f"/proc/{pid}/schedstat", encoding="ascii") as file:
        return int(file.read().split()[0]) / 1e9


class Office(Cluster):
    def open_office(self, names):
        self.rng = random.Random(1)
        self.tickets, self.minutes, self.bans, self.blacklist = {}, collections.Counter(), {}, set()
        self.hits = 0
        self.ports = {name: free_port() for name in names}
        settings = {name: METRICS.format(port) for name, port in self.ports.items()}
        if len(names) == 1:
            self.node(names[0], scripts=settings[names[0]], workers=1)
        else:
            for name in names:
                self.member(name, log="", scripts=settings[name])
        self.clocks = [ShiftedClock(node, opening_time(FIRST_DAY)) for node in self.nodes]
        if len(names) == 1:
            self.nodes[0].start()
        else:
            self.acquainted(self.nodes)

    def expect_everywhere(self, read, expected, what):
        for node in self.nodes:
            eventually(lambda: read(node) == expected, 30, f"{what} is {expected}")

    def work(self, day, node):
        self.tickets[day] = self.rng.randint(1, 3)
        for number in range(1, self.tickets[day] + 1):
            self.assertEqual(result(node, "count", "tickets-%Y%m%d"), ("FINAL", str(number)))
        phone, amount = self.rng.choice(PHONES), self.rng.randint(1, 20)
        key = (day.replace(day=1), phone)
        self.expect_everywhere(lambda each: result(each, "get", "minutes", "of=" + phone, "per=month")[1],
                               str(self.minutes[key]), f"the quota of {phone} on {day}")
        fits = self.minutes[key] + amount <= MINUTES_MAX
        self.minutes[key] += amount * fits
        counted = result(node, "count", "minutes", "of=" + phone, "per=month", f"by={amount}", f"max={MINUTES_MAX}")
        self.assertEqual(counted, ("FINAL" if fits else "DENIED", str(self.minutes[key])))
        caller = f"+1202555{len(self.bans):04}"
        call(node, "remember", ["ban=spam", "of=" + caller, f"for={BAN_DAYS * 24 - 12}h"])
        self.bans[caller] = day
        first, second = (LimitCall(node, f"trunk-{self.nodes.index(node)}=1") for _ in range(2))
        self.assertEqual((first.holds, second.status), (True, "DENIED"))
        first.end()
        run(AGICALL, "--load", "--calls", str(HITS_PER_DAY), "--concurrency", "8", "--expect", "close",
            node.url("count"), "hits")
        self.hits += HITS_PER_DAY

    def import_list(self, node):
        self.blacklist = {f"+1303555{number:04}" for number in self.rng.sample(range(22), 20)}
        path = os.path.join(self.folder, "blacklist.csv")
        with open(path, "w", encoding="ascii") as file:
            file.writelines(f"{number},spam\n" for number in self.blacklist)
        node.ctl("notes", "blacklist", "--import", path, "--replace", "--yes")
        self.expect_everywhere(lambda each: keys_of(each, "blacklist"), self.blacklist, "the list")

    def boot_with_wrong_clock(self, day):
        node, clock = self.nodes[0], self.clocks[0]
        node.stop()
        clock.set(opening_time(day) + 1500 * DAY)
        node.start()
        for _ in range(2):
            clock.elapse(60)
            node.ctl("checkpoint")
        self.assertEqual(recall(node, "ban", max(self.bans)), "")
        self.assertIn("the clock jumped ahead", node.ctl("status", check=False).stdout)
        clock.set(opening_time(day) + 120)

    def back_up(self, node):
        folder = os.path.join(node.folder, "backups")
        os.makedirs(folder, exist_ok=True)
        backup = rows(node, "backup", "--with-key", "--keep", "2", folder)[0]["backup"]
        self.assertLessEqual(len(glob.glob(folder + "/*/log")), 2)
        self.assertEqual(int(run(TALLYCTL, "-d", backup, "get", "hits").stdout), self.hits)

    def audit(self, day):
        """Compares every node with the ledger at the end of a month."""
        month = day.replace(day=1)
        banned = {caller for caller, since in self.bans.items() if (day - since).days < BAN_DAYS}
        totals = {"hits": self.hits, **{f"tickets-{date:%Y%m%d}": total for date, total in self.tickets.items()}}
        minutes = {phone: total for (first, phone), total in self.minutes.items() if first == month and total}
        shown = {f'tally_totals{{counter="{name}"}}': str(totals[name])
                 for name in ("hits", f"tickets-{day:%Y%m%d}")}
        for node, port in zip(self.nodes, self.ports.values()):
            eventually(lambda: node.total("hits") == self.hits, 30, "the node has every call")
            self.assertEqual(keys_of(node, "ban"), banned)
            self.assertEqual({row["name"]: row["total"] for row in rows(node, "counters")}, totals)
            report = rows(node, "report", "minutes", "--per", "month", "--by", "month", "--since", str(month))
            self.assertEqual({row["of"]: row["amount"] for row in report}, minutes)
            eventually(lambda: shown.items() <= metrics(port).items(), 30, f"the metrics have {shown}")
            eventually(lambda: retained_keys(node) < 40, 30, "expired notes are collected")
            # A third checkpoint exists until the new one is durable.
            eventually(lambda: len(glob.glob(node.state + "/log/*.checkpoint")) == 2, 30, "two checkpoints are kept")

    def restart(self, node, day):
        """Prints the node's resource use; run pytest with -s to see it."""
        memory = memory_kib(node.state_pid()) / 1024
        disk = sum(os.stat(path).st_blocks for path in glob.glob(node.state + "/log/*")) * 512 / MIB
        node.stop()
        node.start()
        print(f"{len(self.nodes)} node(s), {day}, {self.hits} calls: {memory:.1f} MiB of memory, "
              f"{disk:.1f} MiB of disk, restart in {cpu_seconds(node.state_pid()):.2f} CPU seconds")

    def run_office(self, names, months):
        self.open_office(names)
        day = FIRST_DAY
        while months > 0:
            elapsed, tomorrow = (day - FIRST_DAY).days, day + datetime.timedelta(1)
            node = self.nodes[elapsed % len(self.nodes)]
            if elapsed == WRONG_CLOCK_DAY:
                self.boot_with_wrong_clock(day)
            self.work(day, node)
            self.import_list(node)
            if tomorrow.day == 1:
                self.audit(day)
                self.back_up(node)
                months -= 1
                if months % 3 == 0:
                    self.restart(self.nodes[0], day)
            for clock in self.clocks:
                clock.elapse(opening_time(tomorrow) - clock.now())
            day = tomorrow

    def test_four_months_on_one_node(self):
        self.run_office("a", 4)

    def test_four_months_on_a_pair(self):
        self.run_office("ab", 4)

    @pytest.mark.long
    @pytest.mark.timeout(7200)
    def test_two_years_on_one_node(self):
        self.run_office("a", 24)

    @pytest.mark.long
    @pytest.mark.timeout(7200)
    def test_two_years_on_a_pair(self):
        self.run_office("ab", 24)
