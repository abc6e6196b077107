"""Stress test: all kinds of callers call a node whose processes are paused, killed and reloaded at random. No caller
may hear a number from another counter, or a number that another caller heard.

For long runs, mainly with sanitizer builds: TALLY_MINUTES=60 pytest tests/servers/calls/test_call_stress.py"""

import collections
import os
import random
import signal
import threading
import time
import urllib.error
import urllib.request

import pytest

from support.harness import LONG, SEED, SLOW, TALLYCTL, ServerTest, call, eventually, free_port, run, seconds
from support.unreliable_callers import SCRIPT, Crowd

pytestmark = pytest.mark.sanitized

MINUTES = float(os.environ.get("TALLY_MINUTES", "5" if LONG else "0"))

# Initial total of each counter. The values are far apart, so that a number identifies its counter.
BASES = {name: (i + 1) * 10**8 for i, name in enumerate(("apples", "pears", "plums", "figs"))}

LIMITS = """
command-time = {command}
answer-time = {answer}
greeting-time = 1s
call-time = {call}
drain-time = 1s
"""


class Chaos:
    """Injects random faults, reloads and status requests into one node."""

    def __init__(self, test, node, seed):
        self.test, self.node = test, node
        self.random = random.Random(seed)
        self.events = collections.Counter()
        self.errors = []

    def inject(self, duration):
        kinds = {self.pause_state: 4, self.throttle_state: 3, self.kill_state: 1,
                 self.pause_worker: 1, self.reload: 4, self.poll_status: 2}
        end = time.monotonic() + duration
        try:
            while time.monotonic() < end:
                time.sleep(self.random.uniform(0, 1))  # random interval between events
                event = self.random.choices(list(kinds), list(kinds.values()))[0]
                event()
                self.events[event.__name__.replace("_", " ")] += 1
        except Exception as error:  # pylint: disable=broad-except
            self.errors.append(error)  # This runs in a thread, so the test checks the list afterwards.

    def pause(self, pid, duration):
        try:
            os.kill(pid, signal.SIGSTOP)
            time.sleep(duration)
            os.kill(pid, signal.SIGCONT)
        except ProcessLookupError:
            pass  # The process was an old worker that has just exited.

    def pause_state(self):
        self.pause(self.node.state_pid(), self.random.uniform(0.1, 3))

    def throttle_state(self):
        for _ in range(30):
            self.pause(self.node.state_pid(), 0.03)
            time.sleep(0.01)  # Let the state process run briefly between pauses.

    def kill_state(self):
        os.kill(self.node.state_pid(), signal.SIGKILL)

    def pause_worker(self):
        pids = self.node.pids("worker") or [self.node.state_pid()]
        self.pause(self.random.choice(pids), self.random.uniform(0.1, 1.5))

    def reload(self):
        """Reloads with random timeouts and worker count, so that each timeout is sometimes the shortest."""
        self.test.write_conf(self.node, command=self.random.choice(("1s", "2s")),
                             answer=self.random.choice(("1s", "3s", "10s")), call=self.random.choice(("4s", "1h")),
                             workers=self.random.randint(1, 3))
        self.node.master.send_signal(signal.SIGHUP)

    def poll_status(self):
        """Runs tallyctl status and fetches /metrics. Either may fail while the state process is paused."""
        run(TALLYCTL, "-d", self.node.state, "status", check=False)
        url = f"http://127.0.0.1:{self.test.metrics_port}/metrics"
        try:
            with urllib.request.urlopen(url, timeout=seconds(10)) as page:
                page.read()
        except urllib.error.URLError:
            pass  # Ignore a failed fetch here; test_metrics.py checks that /metrics responds.


@pytest.mark.threads
class Crowds(ServerTest):
    def write_conf(self, node, command="1s", answer="3s", call="1h", workers=2):
        node.write_conf(fastagi=LIMITS.format(command=command, answer=answer, call=call), workers=workers,
                        log=f"[metrics]\nlisten = 127.0.0.1:{self.metrics_port}\n", scripts=SCRIPT)

    def test_callers_hear_only_unique_numbers_of_their_own_counter_under_random_faults(self):
        self.metrics_port = free_port()
        node = self.node()
        self.write_conf(node)
        node.start()
        for counter, base in BASES.items():
            node.ctl("add", counter, str(base), "--reason", "so that a number tells whose it is")
        duration = 60 * MINUTES or 10
        print(f"seed {SEED}, {duration:.0f} s")
        crowd, chaos = Crowd(node, list(BASES), SEED, most=int(100 / SLOW)), Chaos(self, node, SEED)
        thread = threading.Thread(target=chaos.inject, args=(duration,))
        thread.start()
        crowd.call(duration)
        thread.join()
        print("calls:", dict(crowd.calls), "\nevents:", dict(chaos.events))
        self.assertEqual(chaos.errors, [])
        self.assertNumbers(node, crowd)
        node.stop()

    def assertNumbers(self, node, crowd):
        eventually(lambda: call(node, "crowd", list(BASES)[:3]).ended, 20, "calls go on when all is well")
        for counter, base in BASES.items():
            heard, total = crowd.counted[counter], node.total(counter)
            print(f"{counter}: {len(heard)} numbers heard, counted {total - base} times, asked {crowd.asked[counter]}")
            self.assertGreater(len(heard), 0)
            self.assertEqual(len(set(heard)), len(heard), f"{counter}: a number was said twice")
            for number in heard + crowd.read[counter]:
                self.assertTrue(base <= number <= total, f"{number} is no number of {counter}, {base} to {total}")
            # The + 1 allows for the call that this method made itself.
            self.assertLessEqual(total - base, crowd.asked[counter] + 1)
