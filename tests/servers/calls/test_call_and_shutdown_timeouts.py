"""Tests call timeouts, and how long a stopping node waits for its calls. While the state process is paused, a call must
get the response to its own request or none at all."""

import os
import re
import signal
import time

import pytest

from support.harness import Caller, ServerTest, call, eventually, seconds

pytestmark = [pytest.mark.quick, pytest.mark.sanitized]

COMMAND_TIME = 0.5  # seconds
CALL_TIME = 2.0

# Script "two" sends one AGI command, which is answered at once, and then counts twice. The tests let that command's
# timeout (the command-time setting) expire during the first count.
SCRIPTS = """
[script two]
step = verbose hello
step = count apples
step = count pears
step = set-variable PEARS ${number}

[script talk]
step = exec Dial PJSIP/7
step = set-variable TALKED yes

[script plums]
step = count by=${arg1}
step = set-variable PLUMS ${number}
"""


@pytest.mark.threads
class Deadlines(ServerTest):
    def start(self, fastagi=""):
        """Starts a node with one worker, so that new calls reuse the memory of ended calls."""
        times = f"command-time = {int(seconds(COMMAND_TIME) * 1000)}ms\n{fastagi}"
        return self.node(fastagi=times, scripts=SCRIPTS, workers=1).start()

    def start_call(self, node):
        """Starts a call to script "two" and advances it to its first count request. Returns the caller."""
        caller = Caller(node, "two")
        self.addCleanup(caller.close)
        caller.expect("VERBOSE .*")
        caller.reply()
        return caller

    def has_keepalive(self, node):
        """Returns True if /proc/net/tcp shows a keepalive timer on an established connection to the node."""
        with open("/proc/net/tcp", encoding="ascii") as file:
            rows = [line.split() for line in file]
        return any(row[1].endswith(f":{node.port:04X}") and row[3] == "01" and row[5].startswith("02:") for row in rows)

    def test_a_count_may_outlast_the_command_time_of_the_previous_command(self):
        node = self.start()
        self.assertEqual(call(node, "count", ["pears", "by=1000"]).number, 1000)
        state = node.state_pid()
        os.kill(state, signal.SIGSTOP)
        caller = self.start_call(node)
        time.sleep(seconds(2 * COMMAND_TIME))
        os.kill(state, signal.SIGCONT)
        caller.expect('SET VARIABLE PEARS "1001"')

    def test_the_steps_after_an_application_run_however_long_it_takes(self):
        node = self.start()
        with Caller(node, "talk") as caller:
            caller.expect("EXEC Dial PJSIP/7")
            eventually(lambda: self.has_keepalive(node), 5, "it is noticed if Asterisk's machine has gone")
            time.sleep(seconds(2 * COMMAND_TIME))
            caller.reply()
            caller.expect("SET VARIABLE TALKED yes")
            self.assertIsNone(caller.command(), "any other command has to be answered within command-time")

    def test_a_new_call_never_receives_the_response_meant_for_an_ended_call(self):
        node = self.start(f"call-time = {int(seconds(CALL_TIME) * 1000)}ms")
        self.assertEqual(call(node, "plums", ["1000"]).variables, {"PLUMS": "1000"})
        workers, state = node.workers(1), node.state_pid()
        os.kill(state, signal.SIGSTOP)
        ended = [self.start_call(node) for _ in range(40)]
        time.sleep(seconds(2 * COMMAND_TIME))
        for caller in ended[::2]:
            caller.close()
        for caller in ended[1::2]:
            self.assertIsNone(caller.command(), "call-time is over")
        # The worker reuses the ended calls' memory for these new calls.
        new_callers = [Caller(node, "plums") for _ in range(40)]
        for caller in new_callers:
            self.addCleanup(caller.close)
        os.kill(state, signal.SIGCONT)
        numbers = [int(caller.expect(r'SET VARIABLE PLUMS "\d+"').split('"')[1]) for caller in new_callers]
        self.assertConsecutive(numbers, 1001)
        self.assertEqual(node.workers(1), workers, "the same worker")


@pytest.mark.threads
class Shutdown(ServerTest):
    """Tests graceful shutdown. drain-time is 30 s here, so a test fails if the node waits for it to expire."""

    def start_with_calls(self):
        """Starts a node and four calls that have received ANSWER. Returns (node, its only worker's pid, callers)."""
        node = self.node(workers=1).start()
        callers = [Caller(node) for _ in range(4)]
        for caller in callers:
            self.addCleanup(caller.close)
            caller.expect("ANSWER")
        return node, node.workers(1)[0], callers

    def terminate(self, pid):
        """Sends SIGTERM and waits until the process has consumed it: a second one sent earlier would be lost."""
        def pending():
            try:
                with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as file:
                    signals = int(re.search(r"^ShdPnd:\s+(\w+)", file.read(), re.M).group(1), 16)
            except FileNotFoundError:
                return False  # The process has exited.
            return signals >> (signal.SIGTERM - 1) & 1
        os.kill(pid, signal.SIGTERM)
        eventually(lambda: not pending(), 5, "SIGTERM is read")

    def assertCounted(self, callers):
        """Asserts that each call continues and hears its number."""
        for caller in callers:
            caller.reply()
            caller.expect("STREAM FILE queue-thereare .*")
            caller.reply("200 result=0 endpos=1")
            caller.expect('SAY NUMBER [1-4] ""')
            caller.send("HANGUP\n")

    def test_a_sigterm_to_every_process_of_a_node_drops_no_call(self):
        node, worker, callers = self.start_with_calls()
        # The master forwards SIGTERM, so the worker receives it twice.
        self.terminate(worker)
        os.kill(node.state_pid(), signal.SIGTERM)
        self.terminate(node.master.pid)
        node.wait_log("SIGTERM: accepting no more calls")
        self.terminate(worker)
        self.assertCounted(callers)
        self.assertEqual(node.master.wait(seconds(15)), 0)

    def test_a_second_sigterm_to_the_master_drops_the_remaining_calls(self):
        node, worker, callers = self.start_with_calls()
        self.terminate(worker)
        self.terminate(node.master.pid)
        node.wait_log("SIGTERM: accepting no more calls")
        self.assertCounted(callers[:2])
        self.terminate(node.master.pid)
        for caller in callers[2:]:
            self.assertIsNone(caller.command())
        self.assertEqual(node.master.wait(seconds(8)), 0)
