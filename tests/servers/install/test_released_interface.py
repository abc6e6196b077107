"""Tests that the interfaces of the last release still exist. The lists are in tests/released:

json/COMMAND.txt        the members of a command's JSON output
metrics.txt             the metrics and their labels, without the values that name a peer, a counter or a period
tallyctl-options.txt    the commands and their options

A line may be deleted from a list only if upgrades.md tells users about it."""

import json
import os
import re
import shlex
import subprocess
import unittest
import urllib.request
from collections import defaultdict
from pathlib import Path

from support.ctl_commands import commands
from support.harness import TALLYCTL, CallerThreads, call, die_with_parent, eventually, free_port, run
from support.http_api import api_settings, make_certificate
from support.limit_callers import LimitCall
from support.merging_sites import BARRED_NUMBER, dial
from support.recorded_gaps import GapsTest
from support.released_nodes import RELEASED, unpack
from support.stopped_clock import StoppedClock

FEBRUARY_3 = 1770120010  # 2026, at 12:00:10 UTC, just after the archived nodes were killed

# The commands to run at each archived node, by its archive and directory. They run in the node's directory.
ARCHIVED_NODES = {
    ("state", "hotel"): """
        phones --labels; phone 203; phone 206; phone Lobby; phone lobby; phone 301; phone 305; locks
        stays 301; stays 302; stays 303; stays 304; stays 308; check-out 308 --force; check-out 305
        check-out 888 --force; lock 999 --force; unlock 999; phone 997 --minutes 5 --label Attic --force""",
    ("state", "rules"): """
        status; phone 201; phone 205; phone 203; phone 211; limits; quotas
        statement minutes --month 2026-01; report prepaid --month 2026-01; report minutes --by month --since 2026-01-21
        add prepaid -60 --of 205 --per none --id payment-1 --reason paid
        backup nightly --keep 2; restore nightly/tally-2026-02-03.2 --skip 0 -d restored""",
    ("priced", "killed/lodge"): """
        price; price premium 2 CHF; bill --month 2026-01 --prices --labels; bill --month 2026-01 --by call
        price premium --undo; bill --prices; stays 202 --prices; stays 301 --by route; phone 202
        statement --of 202 --stay this; statement prepaid --of 303 --month 2026-01 --labels
        credit 303 --minutes 3; top-up 301 --calls 2; phone 202 --remove --label Bert
        phone 888 --label Cellar --force; phones --labels; count minutes --of 777; bill --of 777""",
    ("handed", "killed/house"): """
        gaps; bill --month 2026-01 --labels; stays 203 --labels; price national 0.12 --since 2026-02-02 --force
        price national 0.13; price national; credit 303 --minutes 3 --id payment-1"""}

# The commands to run at a member of a pair with etcd.
MEMBER = """
    count paper --id p-1 --tag desk; count paper --id p-1 --tag desk; count paper --max 1
    count song --once 4930123456 --vote final; add paper 5 --reason box
    count parcels --of anna --for 1h --max 2; set paper 3 --reason error; get paper; counters
    votes final; close final; retire paper --reason done; import totals.csv
    remember desk=7 --of anna --for 24h; recall desk --of anna; notes; notes desk --import bad.csv
    notes desk --import list.csv; forget desk --of anna; notes desk --import list.csv --yes; forget desk --all --yes
    phone 401; quotas; limits; limits parcels
    report trunk1 --by hour; report paper; log --limit 400; log --all --limit 400; log --notes desk
    export --format json; export --format json --all; export --format json --by counter
    watch ticks --limit 1; watch --events --limit 1
    checkpoint; verify; fsck; backup copy --with-key; restore copy --skip 2 --counter paper -d restored
    status; peers; cluster; cluster invite --no-install; key; epoch; doctor; version
    config check; config show; token reception --role desk; token supervisor --lan --address 127.0.0.1; gaps"""


def lines_of(*path):
    return [line for line in Path(RELEASED, *path).read_text(encoding="utf-8").splitlines() if line[0] != "#"]


def members(value, prefix=""):
    """Returns the names of all members of a JSON value, with nested members as "outer.inner"."""
    found = set()
    if isinstance(value, list):
        for item in value:
            found |= members(item, prefix)
    elif isinstance(value, dict):
        for name, item in value.items():
            found |= {prefix + name} | members(item, f"{prefix}{name}.")
    return found


class Traffic(CallerThreads):
    """Causes the counts and events for which `tallyctl watch` waits."""

    def place_call(self, node):
        tick = call(node, "count", ["ticks"]).number
        call(node, "remember", [f"tick={tick}"])
        node.ctl("checkpoint")


class Interface(GapsTest):
    runs_etcd = True
    maxDiff = None

    def setUp(self):
        super().setUp()
        self.seen = defaultdict(set)

    def record(self, node, script):
        """Runs the commands, and adds the members of their output to `seen`. Returns the last command's lines."""
        for command in re.split(r"[;\n]", script.strip()):
            words = shlex.split(command)
            source = () if "-d" in words else ("-c", node.conf)
            done = run("env", "-C", node.folder, TALLYCTL, "--json", *source, *words, env=node.env, check=False)
            self.assertNotEqual(done.returncode, 2, f"{command}: {done.stderr}")
            lines = [json.loads(line) for line in done.stdout.splitlines()]
            self.seen[words[0]] |= members(lines)
        return lines

    def record_first_line(self, node, *words):
        """Like record(), for a command that never ends."""
        with subprocess.Popen([TALLYCTL, "--json", "-c", node.conf, *words], stdout=subprocess.PIPE, env=node.env,
                              preexec_fn=die_with_parent) as process:
            self.seen[words[0]] |= members(json.loads(process.stdout.readline() or "{}"))
            process.kill()

    def archived_node(self, kind, directory):
        unpack(kind, "0.12.0", self.folder, directory)
        node = self.node(directory, node="country = 49", log="keep-time = 36500d")
        StoppedClock(node, FEBRUARY_3)
        return node

    def busy_pair(self):
        """Returns a member with a backup, a certificate, a limit and a quota, and a site that has merged with it."""
        office, branch = self.machine("office", archive="archive"), self.machine("branch")
        os.mkdir(os.path.join(office.folder, "archive"))
        office.more = office.more.replace("[metrics]\n", "[metrics]\ncounters = ticks trunk1 budget\n")
        office.more += api_settings(free_port(), "cert = {}\nkey = {}".format(*make_certificate(office.folder)))
        office.write_conf()
        dial(branch.start(), "401")
        invitation, = self.record(office.start(), "cluster invite --no-install")[0]["invitations"]
        self.record(branch, f"cluster join {invitation} --merge --no-install")
        eventually(lambda: office.status()["numbers"] == "FINAL", 90, "numbers are FINAL")
        call(office, "count", ["budget", "per=month", "max=9"])
        LimitCall(office, "trunk1=2").end()
        self.enterContext(LimitCall(office, "trunk1=2").caller)
        self.record(office, "checkpoint; backup nightly --keep 2")
        return office, branch

    def test_all_json_members_still_exist(self):
        for (kind, directory), script in ARCHIVED_NODES.items():
            node = self.archived_node(kind, directory)
            self.record(node.start(), script)
            node.kill()  # A stop would wait for the archive's running calls.
        self.record(self.archived_node("merged", "finished/office"), "gaps")

        office, branch = self.busy_pair()
        Path(office.folder, "totals.csv").write_text("imported,12\n", encoding="ascii")
        Path(office.folder, "list.csv").write_text("key,value\nanna,8\nbert,9\n", encoding="ascii")
        Path(office.folder, "bad.csv").write_text(f"key,value\nanna,{'8' * 999}\nbert,9\n", encoding="ascii")
        office.ctl("remember", "barred=yes", "--of", "0900*")
        dial(office, "401", number=BARRED_NUMBER)
        call(office, "get", ["budget", "per=day"])  # A period that the quota lacks causes a warning.
        # A deleted total, which ends no stay, causes a warning.
        self.record(office, "check-out 402; count minutes --of 402 --per month; forget minutes --of 402; stays 402")
        with Traffic([office], 0.5):
            self.record(office, MEMBER)
            self.record_first_line(office, "watch", "--notes", "tick")
        gap = self.lose_call(branch, office)
        self.record(branch, "gaps")
        self.record(branch, f"gaps --dismiss {gap['id']}")
        branch.kill()
        eventually(lambda: office.status()["problems"], 60, "the loss is reported")
        self.record(office, "status; cluster remove branch --force")

        missing = {path.stem: sorted(set(lines_of("json", path.name)) - self.seen[path.stem])
                   for path in Path(RELEASED, "json").iterdir()}
        self.assertEqual({command: names for command, names in missing.items() if names}, {})

    def test_all_metrics_still_exist(self):
        office, _ = self.busy_pair()

        def missing():
            with urllib.request.urlopen(f"http://127.0.0.1:{office.metrics_port}/metrics", timeout=30) as page:
                text = re.sub(r'\b(limit|quota|counter|peer|period|version|node)="[^"]*"', r'\1=""',
                              page.read().decode())
            return set(lines_of("metrics.txt")) - set(re.findall(r"(?m)^(?:# TYPE )?(tally_\S+) ", text))
        try:
            eventually(lambda: not missing(), 30, "all metrics exist")
        except AssertionError as error:
            error.add_note(f"missing: {sorted(missing())}")
            raise


class Options(unittest.TestCase):
    def test_all_commands_and_their_options_still_exist(self):
        listed = {name: options for name, *options in map(str.split, lines_of("tallyctl-options.txt"))}
        self.assertEqual(set(listed) - set(commands()), {"tallyctl"})
        for name, options in listed.items():
            text = run(TALLYCTL, *[name] * (name != "tallyctl"), "--help").stdout
            described = " ".join(re.findall(r"(?m)^ +(-\S+(?: \S+)*)", text))
            self.assertEqual(set(options) - set(re.findall(r"--?[\w-]+", described)), set(), name)
