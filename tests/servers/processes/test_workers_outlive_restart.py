"""Tests workers that outlive a restart: what happens while no master runs, and how the new master treats them."""

import contextlib
import datetime
import os
import select
import signal
import socket
import time

import pytest

from support.fake_systemd import TALK, DialingCall, SystemdNode
from support.harness import LONG, Caller, ServerTest, alive, environment, eventually, free_port, run, seconds

pytestmark = pytest.mark.sanitized

ANSWER_S = 2
SHORT = f"answer-time = {ANSWER_S}s\n"
# An nng handshake and message header, followed by a WELCOME message with protocol version 5.
WELCOME_5 = b"\0SP\0\0\x10\0\0" + b"\1" + (30).to_bytes(8, "big") + bytes([2, 0, 1, 0, 5, 0]) + bytes(24)


class Restart(ServerTest):
    def kept_node(self, **settings):
        node = SystemdNode(os.path.join(self.folder, "n"), **settings)
        self.nodes.append(node)
        return node

    def talker(self, node, path="talk"):
        talker = DialingCall(node, path)
        self.addCleanup(talker.close)
        return talker

    def assertWaits(self, talker, wait_s):
        self.assertEqual(select.select([talker.sock], [], [], wait_s)[0], [], "it was told something")

    @pytest.mark.threads
    def test_status_lists_old_workers_until_their_last_calls_end(self):
        node = self.kept_node(workers=1).start()
        worker, = node.workers(1)
        first, begun = self.talker(node), time.monotonic()
        time.sleep(0.5)
        between = time.monotonic()
        second = self.talker(node)
        self.assertEqual(node.calls()["old_workers"], [])
        self.assertNotIn("old workers", node.ctl("status").stdout)
        node.restart()
        at_least = time.monotonic() - begun
        old, = node.old_workers(2)
        version = run(os.path.join(node.programs, "tallyd"), "-V").stdout.split()[1]
        self.assertEqual((old["pid"], old["version"]), (worker, version))
        self.assertGreaterEqual(old["oldest_ms"], 1000 * at_least - 2)
        eventually(lambda: node.calls()["open"] == 2, 10, "they count as open")
        self.assertRegex(node.ctl("status").stdout,
                         r"\nold workers  1 from before a restart; each exits after its last call\n"
                         rf" +process {worker}, version {version}: 2 calls, the oldest for [\d.]+ s\n")
        self.assertEqual(first.finish().number, 1)
        self.assertLess(node.old_workers(1)[0]["oldest_ms"], 1000 * (time.monotonic() - between + 0.4))
        self.assertEqual(second.finish().number, 2)
        eventually(lambda: not alive(worker) and node.calls()["old_workers"] == [], 20, "it has ended")

    @pytest.mark.threads
    def test_while_no_master_runs_counts_wait_beyond_answer_time_and_new_callers_queue(self):
        node = self.kept_node(fastagi=SHORT).start()
        talker = self.talker(node)
        node.master.kill()
        node.master.wait()
        eventually(lambda: len(node.tree()) == 1, 20, "only the worker with the call is left")
        talker.ask()
        with Caller(node, "talk") as newcomer:
            self.assertWaits(talker, ANSWER_S + 0.5)
            node.start()
            newcomer.expect("EXEC .*")
        self.assertEqual(talker.finish().number, 1)

    def test_a_count_waits_beyond_answer_time_during_recovery_but_not_afterwards(self):
        # With one worker, the first response shows that the second request can be delivered, too.
        node = self.kept_node(fastagi=SHORT, workers=1).start()
        early, late = self.talker(node), self.talker(node)
        node.leave()
        state = node.launch_stopped_before_recovery()
        early.ask()
        self.assertWaits(early, 62 if LONG else ANSWER_S + 0.5)
        os.kill(state, signal.SIGCONT)
        self.assertEqual(early.finish().number, 1)
        os.kill(state, signal.SIGSTOP)
        self.assertEqual(late.finish().variables, {"FAILED": "UNKNOWN"})

    def test_a_new_caller_waits_beyond_answer_time_during_recovery_but_not_afterwards(self):
        node = self.kept_node(fastagi=SHORT, workers=1).start()
        node.leave()
        eventually(lambda: not node.tree(), 20, "idle workers have ended")
        state = node.launch_stopped_before_recovery()
        early, late = self.talker(node), self.talker(node)
        early.ask()
        self.assertWaits(early, ANSWER_S + 0.5)
        os.kill(state, signal.SIGCONT)
        self.assertEqual(early.finish().number, 1)
        os.kill(state, signal.SIGSTOP)
        self.assertEqual(late.finish().variables, {"FAILED": "UNKNOWN"})

    def test_a_count_waits_beyond_answer_time_while_the_old_state_process_exits(self):
        node = self.kept_node(fastagi=SHORT).start()
        talker, state = self.talker(node), node.state_pid()
        os.kill(state, signal.SIGSTOP)
        node.master.send_signal(signal.SIGINT)
        node.wait_log("restarting: workers keep their calls")
        talker.ask()
        self.assertWaits(talker, ANSWER_S + 0.5)
        os.kill(state, signal.SIGCONT)
        self.assertEqual(node.master.wait(seconds(40)), 0)
        node.start()
        self.assertEqual(talker.finish().number, 1)

    def test_a_state_process_that_hangs_in_recovery_does_not_keep_callers_waiting(self):
        node = self.kept_node(fastagi="answer-time = 1s\n").start()
        node.leave()
        eventually(lambda: not node.tree(), 20, "idle workers have ended")
        node.env["WATCHDOG_USEC"] = "1000000"  # The master checks for progress four times in this period.
        node.launch_stopped_before_recovery()
        self.assertEqual(self.talker(node).finish().variables, {"FAILED": "UNAVAILABLE"})
        node.wait_log("has made no progress in recovery")

    def test_a_failed_start_refuses_new_callers_and_keeps_old_calls_for_the_next_start(self):
        node = self.kept_node().start()
        talker = self.talker(node)
        node.leave()
        key = os.path.join(node.state, "node.key")
        os.rename(key, os.path.join(self.folder, "key"))
        self.assertEqual(node.refused()[0], 1)
        self.assertEqual(node.sockets(), [])
        self.assertRaises(ConnectionRefusedError, node.connect, 10)
        os.rename(os.path.join(self.folder, "key"), key)
        node.start().old_workers(1)
        self.assertEqual(talker.finish().number, 1)

    @pytest.mark.threads
    def test_a_stop_drains_the_calls_of_old_workers_however_soon_after_the_start_it_comes(self):
        node = self.kept_node(fastagi="drain-time = 1h\n").start()
        quick, slow = self.talker(node), self.talker(node)
        node.leave()
        node.launch().state_pid()
        node.master.send_signal(signal.SIGTERM)
        node.wait_log("accepting no more calls")
        eventually(lambda: not node.sockets(), 10, "the sockets are not kept")
        self.assertEqual(quick.finish().number, 1)
        self.assertIsNone(node.master.poll())
        node.stop()
        self.assertIsNone(slow.command())

    def test_sigint_stops_the_node_unless_sent_by_the_service_manager_of_a_unit_that_keeps_calls(self):
        node = self.kept_node(fastagi="drain-time = 0s\n")
        for by_hand in (True, False):
            node.start()
            talker = self.talker(node)
            if by_hand:
                run("kill", "-INT", str(node.master.pid))
            else:
                node.master.send_signal(signal.SIGINT)
            self.assertEqual(node.master.wait(seconds(20)), 0)
            self.assertIsNone(talker.command())
            self.assertEqual(node.sockets(), [])
            node.env.pop("TALLY_KEEP", None)

    def test_a_socket_opened_by_a_reload_survives_a_restart_and_a_closed_one_does_not(self):
        node = self.kept_node().start()
        before, node.port = node.port, free_port()
        node.write_conf(scripts=TALK)
        node.master.send_signal(signal.SIGHUP)
        node.wait_log("the new configuration is in force")
        node.master.kill()
        eventually(lambda: not node.tree(), 20, "all processes have ended")
        self.assertRaises(ConnectionRefusedError, socket.create_connection, ("127.0.0.1", before))
        with Caller(node, "talk") as caller:
            node.start()
            caller.expect("EXEC .*")

    def test_a_restart_with_new_addresses_serves_callers_queued_at_the_old_ones_before_closing_them(self):
        kept_path, removed_path = (os.path.join(self.folder, name) for name in ("stays", "goes"))
        node = self.kept_node(fastagi=f"listen = {kept_path}\nlisten = {removed_path}\n").start()
        node.leave()
        eventually(lambda: not node.tree(), 20, "idle workers have ended")
        waiting = [node.connect(20), socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)]
        for sock, path in zip(waiting[1:], (kept_path, removed_path)):
            sock.connect(path)
        before, node.port = node.port, free_port()
        node.write_conf(fastagi=f"listen = {kept_path}\n", scripts=TALK)
        node.start()
        for sock in waiting:
            with sock:
                sock.settimeout(seconds(20))
                sock.sendall(environment(node, "talk").encode())
                self.assertTrue(sock.recv(100).startswith(b"EXEC"))
        self.assertRaises(ConnectionRefusedError, socket.create_connection, ("127.0.0.1", before))
        self.assertEqual([os.path.exists(path) for path in (kept_path, removed_path)], [True, False])
        eventually(lambda: len(node.sockets()) == 2, 20, "the new sockets are kept")

    @pytest.mark.threads
    def test_an_old_worker_adopts_the_time_zone_of_the_new_master(self):
        node = self.kept_node(scripts='[script hour]\ncounter = at-%d-%H\nstep = exec Dial "7"\nstep = count\n'
                                      "step = set-variable AT ${counter}\n")
        node.env["TZ"] = "WEST+11"
        talker = self.talker(node.start(), "hour")
        node.env["TZ"], east = "EAST-14", datetime.timezone(datetime.timedelta(hours=14))
        node.restart().old_workers(1)
        before = datetime.datetime.now(east)
        counter = talker.finish().variables["AT"]
        self.assertIn(counter, [moment.strftime("at-%d-%H") for moment in (before, datetime.datetime.now(east))])

    @pytest.mark.threads
    def test_a_worker_keeps_its_calls_when_the_state_process_does_not_support_its_version(self):
        node = self.kept_node().start()
        talker = self.talker(node)
        node.leave()
        eventually(lambda: len(node.tree()) == 1, 20, "only the worker with the call is left")
        path = os.path.join(node.state, "ipc", "workers")
        os.unlink(path)
        with socket.socket(socket.AF_UNIX) as listener:
            listener.settimeout(seconds(20))
            listener.bind(path)
            listener.listen()
            # The worker's probe connects too, but sends nothing after its 8-byte greeting.
            while "does not support this worker's protocol version" not in node.log():
                with listener.accept()[0] as worker, contextlib.suppress(ConnectionError):
                    worker.sendall(WELCOME_5)
                    if len(worker.recv(9, socket.MSG_WAITALL)) == 9:
                        node.wait_log("does not support this worker's protocol version")
        node.start()
        self.assertEqual(talker.finish().number, 1)
