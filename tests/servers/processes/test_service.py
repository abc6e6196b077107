"""What the service manager is told, as systemd would hear it."""

import os
import signal
import socket
import time
from pathlib import Path

from support.fake_systemd import Manager
from support.harness import ROOT, Caller, ServerTest, assert_latency, call, eventually, seconds

# For tests in which the state process must survive. It responds to no ping while it waits for a sync.
WATCHDOG_S = 3


class Service(ServerTest):
    def managed(self, watchdog=None, **settings):
        node = self.node(**settings)
        manager = Manager(os.path.join(node.folder, "notify"), watchdog)
        self.addCleanup(manager.close)
        node.env = manager.env
        return node, manager

    def test_readiness_is_told_once_calls_are_taken_and_counts_are_recovered(self):
        node, manager = self.managed()
        node.start()
        self.assertEqual(manager.next(), {"READY": "1", "STATUS": f"Serving FastAGI on 127.0.0.1:{node.port}"})
        call(node)
        node.stop()
        self.assertEqual(manager.next()["STOPPING"], "1")
        node.launch()
        self.assertEqual(manager.next()["READY"], "1")
        # At once, without a wait: the port is open, and the number known.
        self.assertEqual(call(node).number, 2)

    def recovering(self, **env):
        """A node that is starting: its state process has stopped during the recovery. `env` applies only to this start,
        so that a short watchdog cannot kill the state process of the run that prepares the directory."""
        node, manager = self.managed()
        node.start()
        manager.next()
        node.stop()
        manager.next()
        self.assertIsNone(manager.said())
        node.env = manager.env | env
        return node, manager, node.launch_stopped_before_recovery()

    def test_a_service_is_not_ready_before_its_counts_are_recovered(self):
        node, manager, state = self.recovering()
        node.workers()
        # The port is open: the call waits.
        with Caller(node, "count", ["early"]) as caller:
            self.assertIsNone(manager.said())
            os.kill(state, signal.SIGCONT)
            self.assertEqual(manager.next()["READY"], "1")
            self.assertIsNotNone(caller.command())

    def test_neither_a_refused_reload_nor_a_stop_makes_a_node_ready_that_recovers(self):
        node, manager, state = self.recovering()
        with open(node.conf, "a", encoding="utf-8") as file:
            file.write("nonsense\n")
        node.master.send_signal(signal.SIGHUP)
        self.assertIn("RELOADING", manager.next())
        node.wait_log("the old configuration stays in force")
        node.master.send_signal(signal.SIGTERM)
        self.assertIn("STOPPING", manager.next())
        os.kill(state, signal.SIGCONT)
        self.assertEqual(node.master.wait(seconds(20)), 0)
        self.assertIsNone(manager.said())

    def test_a_long_recovery_gets_more_time_and_one_that_hangs_does_not(self):
        node, manager, state = self.recovering(WATCHDOG_USEC="1000000")
        self.assertEqual(manager.patience(), 1, "it has taken CPU time")
        # Handling SIGSTOP takes CPU time too, so discard the keep-alives up to that point.
        eventually(lambda: "State:\tT" in Path(f"/proc/{state}/status").read_text(encoding="ascii"), 10, "it stops")
        self.assertIsNone(manager.said())
        for _ in range(2):  # The master may have sampled the CPU time for the first one before the stop.
            manager.alive()
        for _ in range(3):
            self.assertEqual(manager.heard(), {"WATCHDOG": "1"})

    def test_a_start_without_progress_fails_after_the_start_timeout(self):
        node, manager, _ = self.recovering(WATCHDOG_USEC="1000000", TALLY_START_TIMEOUT="3")
        # Notifications must be read, or the master blocks on a full socket.
        eventually(lambda: manager.said() is None and node.master.poll() is not None, 30, "the master exits")
        self.assertEqual(node.master.returncode, 1)
        self.assertIn("the start has made no progress for 3 s", node.log())

    def test_the_units_start_timeout_outlasts_any_recovery_without_the_extensions_that_daemon_reload_discards(self):
        with open(os.path.join(ROOT, "deploy/systemd/tally.service.in"), encoding="utf-8") as file:
            unit = file.read()
        self.assertIn("\nEnvironment=TALLY_START_TIMEOUT=120\nTimeoutStartSec=25h\n", unit)

    def test_a_witness_is_ready_too(self):
        node, manager = self.managed(workers=0)
        node.launch()
        self.assertEqual(manager.next(), {"READY": "1", "STATUS": "A witness, which takes no calls"})

    def test_what_a_reload_leaves_undone_is_shown_until_a_restart(self):
        node, manager = self.managed()
        node.start()
        serving = manager.next()["STATUS"]
        for log, note in (("segment-size = 32m\narchive = old",
                           ". To apply segment-size, archive in tally.conf, restart tallyd"),
                          ("nonsense", ". The last reload failed: see the log"),
                          ("checkpoint-size = 32m\ncheckpoint-time = 5m\ncounters = 7", "")):
            node.write_conf(log=log)
            node.master.send_signal(signal.SIGHUP)
            self.assertIn("RELOADING", manager.next())
            self.assertEqual(manager.next(), {"READY": "1", "STATUS": serving + note})

    def test_a_reload_is_told_with_its_end_whether_it_was_taken_or_refused(self):
        node, manager = self.managed()
        node.start()
        manager.next()
        for broken in (False, True):
            if broken:
                with open(node.conf, "a", encoding="utf-8") as file:
                    file.write("nonsense\n")
            before = time.clock_gettime(time.CLOCK_MONOTONIC)
            node.master.send_signal(signal.SIGHUP)
            said = manager.next()
            self.assertEqual(said["RELOADING"], "1")
            self.assertLessEqual(before, int(said["MONOTONIC_USEC"]) / 1e6)
            self.assertEqual(manager.next()["READY"], "1")

    def test_the_end_is_told_when_it_begins_and_not_when_it_is_over(self):
        node, manager = self.managed()
        node.start()
        manager.next()
        with Caller(node) as caller:
            caller.expect("ANSWER")
            node.master.send_signal(signal.SIGTERM)
            self.assertEqual(manager.next()["STOPPING"], "1")
            self.assertIsNone(node.master.poll(), "a call goes on")

    def test_a_long_end_is_given_time_again_and_again_until_it_is_over(self):
        for watchdog, patience in ((WATCHDOG_S, WATCHDOG_S), (None, 60)):
            node, manager = self.managed(watchdog, name=f"n{patience}", fastagi="drain-time = 24h")
            node.start()
            manager.next()
            with Caller(node) as caller:
                caller.expect("ANSWER")
                node.master.send_signal(signal.SIGTERM)
                self.assertEqual(manager.next()["STOPPING"], "1")
                for _ in range(5 if watchdog else 1):
                    self.assertEqual(manager.patience(), patience)
            self.assertEqual(node.master.wait(seconds(20)), 0)

    def test_a_state_process_that_is_stuck_is_killed_and_its_calls_are_answered_by_the_next(self):
        node, manager = self.managed(watchdog=2)
        node.start()
        stuck = node.state_pid()
        os.kill(stuck, signal.SIGSTOP)
        self.assertEqual(call(node, limit=30).number, 1)
        self.assertNotEqual(node.state_pid(), stuck)
        node.wait_log(rf"state \(pid {stuck}\) has not responded for \d+ s: killing it")

    def test_a_node_at_rest_gives_signs_of_life_and_its_state_process_is_left_alone(self):
        node, manager = self.managed(watchdog=WATCHDOG_S)
        node.start()
        state = node.state_pid()
        intervals = []
        for _ in range(3):
            while manager.said():  # Discard queued messages, which would appear to arrive at once.
                pass
            manager.alive()
            begun = time.monotonic()
            manager.alive()
            intervals.append(time.monotonic() - begun)
        self.assertLess(min(intervals), WATCHDOG_S, "no keep-alive followed another within the watchdog timeout")
        assert_latency(max(intervals), WATCHDOG_S, "the interval between keep-alives")
        self.assertEqual(node.state_pid(), state)

    def test_a_watchdog_that_is_no_number_is_said_and_harms_nobody(self):
        node, manager = self.managed()
        node.env["WATCHDOG_USEC"] = "soon"
        node.start()
        node.wait_log("invalid WATCHDOG_USEC")

    def test_without_a_service_manager_there_is_none_to_tell(self):
        node = self.node()
        node.env = {key: value for key, value in os.environ.items() if key != "NOTIFY_SOCKET"}
        node.start()
        self.assertNotIn("service manager", node.log())
        eventually(lambda: "ready: serving FastAGI on" in node.log(), 10, "it is ready")


class Doors(ServerTest):
    def close_while_it_is_made(self, node, door):
        """A listener that is to greet somebody who has gone."""
        with socket.socket(socket.AF_UNIX) as sock:
            sock.connect(os.path.join(node.state, "ipc", door))

    def test_connections_that_end_while_they_are_made_shut_out_no_later_worker(self):
        node = self.node().start()
        self.assertEqual(call(node).number, 1)
        self.close_while_it_is_made(node, "workers")
        for pid in node.workers():
            os.kill(pid, signal.SIGKILL)
        eventually(lambda: call(node, limit=30).number, 60, "calls are counted again")

    def test_tallyctl_that_gave_up_on_a_stopped_process_shuts_out_the_next_one_only_for_a_while(self):
        node = self.node().start()
        call(node)
        state = node.state_pid()
        os.kill(state, signal.SIGSTOP)
        self.assertEqual(node.ctl("get", "hits", check=False).returncode, 3)
        os.kill(state, signal.SIGCONT)
        eventually(lambda: node.ctl("get", "fast", check=False).returncode == 0, 60, "tallyctl is answered again")

    def test_a_state_process_that_stood_still_for_a_while_is_left_alone(self):
        node = self.node().start()
        state = node.state_pid()
        os.kill(state, signal.SIGSTOP)
        time.sleep(seconds(3))
        os.kill(state, signal.SIGCONT)
        self.assertEqual(call(node, limit=30).number, 1)
        self.assertEqual(node.state_pid(), state)
