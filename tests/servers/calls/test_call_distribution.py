"""Long calls are spread over the workers even at low load, so that a crash of one worker does not end them all."""

import contextlib
import os
import pathlib
import signal

import pytest

from support.harness import Caller, ServerTest, call, eventually

pytestmark = [pytest.mark.quick, pytest.mark.sanitized]

CALLS = 24
SCRIPTS = """
[script long]
step = answer
step = hangup

[script short]
step = hangup
"""


def wait_idle(workers):
    """A busy worker would leave the next call to another one, and so spread the calls by chance."""
    def sleeps(pid):
        return pathlib.Path(f"/proc/{pid}/stat").read_text(encoding="ascii").rpartition(")")[2].split()[0] == "S"
    eventually(lambda: all(map(sleeps, workers)), 10, "all workers are idle")


def continues(caller):
    with contextlib.suppress(ConnectionError):
        caller.reply()
        return caller.command() == "HANGUP"
    return False


class CallDistribution(ServerTest):
    def lost_in_a_crash(self, worker_count, short_calls_between):
        node = self.node(scripts=SCRIPTS, workers=worker_count).launch()
        node.wait_log("ready: serving FastAGI")
        workers = node.workers(worker_count)
        callers = []
        for _ in range(CALLS):
            for _ in range(short_calls_between):
                wait_idle(workers)
                self.assertTrue(call(node, "short").ended)
            wait_idle(workers)
            callers.append(Caller(node, "long"))
            self.addCleanup(callers[-1].close)
            callers[-1].expect("ANSWER")
        os.kill(workers[0], signal.SIGKILL)
        eventually(lambda: workers[0] not in node.pids("worker"), 10, "the worker has exited")
        return sum(not continues(caller) for caller in callers)

    def test_a_crash_of_one_of_three_workers_ends_a_third_of_the_calls(self):
        self.assertAlmostEqual(self.lost_in_a_crash(3, 0), CALLS / 3, delta=4)

    def test_long_calls_are_spread_when_they_alternate_with_short_ones(self):
        self.assertAlmostEqual(self.lost_in_a_crash(2, 1), CALLS / 2, delta=4)
