"""A smoke test of the benchmark's parts that need a real Asterisk."""

import os

import pytest

from support.harness import BIN, ROOT, ServerTest, run


@pytest.mark.long
class Benchmark(ServerTest):
    def test_a_short_run_produces_every_row(self):
        table = run("sh", os.path.join(ROOT, "tests", "bench", "run.sh"), "--no-install", "--no-build", "--rounds", "1",
                    "--seconds", "0.1", "--only", "asterisk,minutes,load", limit=420,
                    env={**os.environ, "TALLY_BUILD": os.path.dirname(BIN), "TALLY_BENCH": self.folder}).stdout
        for row in "tally-outbound: time at a 20 ms", "CPU time .* mock server", "own CPU", "channels of a real", \
                   "prepaid SIP call", "minute of a forwarded call":
            self.assertRegex(table, row)
