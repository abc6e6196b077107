"""A smoke test of the benchmark: a run that is too short to measure anything still produces every row."""

import os
import re

import pytest

from support.harness import BIN, ROOT, ServerTest, run

pytestmark = pytest.mark.bench

PARTS = ("calls,memory,counts,recovery,growth,past,finals,notes,limits,quotas,http,mixed,consoles,contention,replace,"
         "lists,state,lifecycle,sizes,reports,year,history,stays,log,years,writes")
ROWS = ("hits.*512 at a time: calls/s", "2,000 waiting", "1,024 outstanding: p99", "recovery of 300,000", "fsck",
        "export of", "recall., 64 at a time", "hold a place", "round trips more", "etcd, 512 outstanding in all: p50",
        "wire per count", "one quota key: CPU", "ids have expired", "counts over HTTP", "idle HTTP connections",
        "late=fail.: per applied increment", "1 % changed: log", "delete 5,000 numbers: peak memory",
        "consoles showing the counters", "notes: peak memory of a backup", "join: longest call",
        "rolling counts of one key", "rolling counts from a checkpoint",
        "listing 2,000 quota keys", "report of a limit", "request a month.*p99 of a call", "half reads",
        "consoles showing the first page", "the bill of a stay", "log per count of a quota", "log per deleted number",
        "hotel: an old month.s bill: CPU time", "office: a removal: peak memory", "in HTTP batches: CPU")


class Benchmark(ServerTest):
    def test_a_short_run_produces_every_row(self):
        run("sh", os.path.join(ROOT, "tests", "bench", "run.sh"), "--no-install", "--no-build", "--quick",
            "--rounds", "1", "--seconds", "0.1", "--only", PARTS, limit=840,
            env={**os.environ, "TALLY_BUILD": os.path.dirname(BIN), "TALLY_BENCH": self.folder})
        with open(os.path.join(self.folder, "table.md"), encoding="utf-8") as file:
            table = file.read()
        # The notes under the results table may say that Redis or matplotlib is missing, but must not report other
        # omitted rows or failed calls.
        self.assertNotRegex(table, r"(?m)^- .*(rows are left out:|calls failed)")
        self.assertEqual([row for row in ROWS if not re.search(rf"(?m)^\| .*{row}.* \| [0-9]", table)], [], table)
        if "no pictures" not in table and "beside Redis are left out" not in table:
            with open(os.path.join(self.folder, "summary.svg"), encoding="utf-8") as file:
                self.assertEqual(len(re.findall(r"\d (?:ahead|behind)<", file.read())), 9)
        self.assertFalse(os.path.exists(os.path.join(self.folder, "work")))
