"""Workers outlive a restart: what happens between two masters, and what the second one makes of old workers."""

import datetime
import os
import select
import signal
import socket
import time
import unittest

from harness import LONG, Caller, ServerTest, alive, environment, eventually, free_port, run, seconds
from fake_systemd import TALK, KeptNode, Talker

ANSWER_S = 2
SHORT = f"answer-time = {ANSWER_S}s\n"
# nng's greeting and the head of a message, then a WELCOME of version 5.
WELCOME_5 = b"\0SP\0\0\x10\0\0" + b"\1" + (30).to_bytes(8, "big") + bytes([2, 0, 1, 0, 5, 0]) + bytes(24)


class Restart(ServerTest):
    def kept(self, **settings):
        node = KeptNode(os.path.join(self.folder, "n"), **settings)
        self.nodes.append(node)
        return node

    def talker(self, node, path="talk"):
        talker = Talker(node, path)
        self.addCleanup(talker.close)
        return talker

    def assertWaits(self, talker, wait_s):
        self.assertEqual(select.select([talker.sock], [], [], wait_s)[0], [], "it was told something")

    def test_status_names_old_workers_until_their_last_calls_end(self):
        node = self.kept(workers=1).start()
        worker, = node.workers(1)
        first, begun = self.talker(node), time.monotonic()
        time.sleep(0.5)
        second, between = self.talker(node), time.monotonic()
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
                         r"\nold workers  1 from before a restart; each ends with its last call\n"
                         rf" +process {worker}, version {version}: 2 calls, the oldest for [\d.]+ s\n")
        self.assertEqual(first.finish().number, 1)
        self.assertLess(node.old_workers(1)[0]["oldest_ms"], 1000 * (time.monotonic() - between + 0.4))
        self.assertEqual(second.finish().number, 2)
        eventually(lambda: not alive(worker) and node.calls()["old_workers"] == [], 20, "it has ended")

    def test_between_two_masters_counts_outlast_answer_time_and_new_callers_wait(self):
        node = self.kept(fastagi=SHORT).start()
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

    def test_a_count_outlasts_answer_time_during_a_recovery_but_not_later(self):
        node = self.kept(fastagi=SHORT).start()
        early, late = self.talker(node), self.talker(node)
        for _ in range(50):
            node.leave()
            begin = len(node.log())
            state = node.launch().state_pid()
            os.kill(state, signal.SIGSTOP)
            if "recovered" not in node.log()[begin:]:
                break
            os.kill(state, signal.SIGCONT)
        else:
            self.fail("the state process was always too quick to be stopped")
        early.ask()
        self.assertWaits(early, 62 if LONG else ANSWER_S + 0.5)
        os.kill(state, signal.SIGCONT)
        self.assertEqual(early.finish().number, 1)
        os.kill(state, signal.SIGSTOP)
        self.assertEqual(late.finish().variables, {"FAILED": "UNKNOWN"})

    def test_a_start_that_fails_refuses_new_callers_and_leaves_old_ones_to_the_next_start(self):
        node = self.kept().start()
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

    def test_a_stop_lets_old_workers_calls_end_for_drain_time_however_soon_after_the_start_it_comes(self):
        node = self.kept(fastagi="drain-time = 1h\n").start()
        quick, slow = self.talker(node), self.talker(node)
        node.leave()
        node.launch().state_pid()
        node.master.send_signal(signal.SIGTERM)
        node.wait_log("taking no more calls")
        eventually(lambda: not node.sockets(), 10, "the sockets are not kept")
        self.assertEqual(quick.finish().number, 1)
        self.assertIsNone(node.master.poll())
        node.stop()
        self.assertIsNone(slow.command())

    def test_sigint_is_a_stop_unless_the_service_manager_of_a_unit_that_keeps_calls_sends_it(self):
        node = self.kept(fastagi="drain-time = 0s\n")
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

    def test_a_socket_that_a_reload_has_opened_is_kept_and_one_that_it_has_closed_is_not(self):
        node = self.kept().start()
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

    def test_a_restart_with_other_addresses_serves_all_who_wait_at_old_ones_and_then_closes_those(self):
        stays, goes = (os.path.join(self.folder, name) for name in ("stays", "goes"))
        node = self.kept(fastagi=f"listen = {stays}\nlisten = {goes}\n").start()
        node.leave()
        eventually(lambda: not node.tree(), 20, "idle workers have ended")
        waiting = [node.connect(20), socket.socket(socket.AF_UNIX), socket.socket(socket.AF_UNIX)]
        for sock, path in zip(waiting[1:], (stays, goes)):
            sock.connect(path)
        before, node.port = node.port, free_port()
        node.write_conf(fastagi=f"listen = {stays}\n", scripts=TALK)
        node.start()
        for sock in waiting:
            with sock:
                sock.settimeout(seconds(20))
                sock.sendall(environment(node, "talk").encode())
                self.assertTrue(sock.recv(100).startswith(b"EXEC"))
        self.assertRaises(ConnectionRefusedError, socket.create_connection, ("127.0.0.1", before))
        self.assertEqual([os.path.exists(path) for path in (stays, goes)], [True, False])
        eventually(lambda: len(node.sockets()) == 2, 20, "the new sockets are kept")

    def test_an_old_worker_takes_the_time_zone_of_the_new_master(self):
        node = self.kept(scripts='[script hour]\ncounter = at-%d-%H\nstep = exec Dial "7"\nstep = count\n'
                                 "step = set-variable AT ${counter}\n")
        node.env["TZ"] = "WEST+11"
        talker = self.talker(node.start(), "hour")
        node.env["TZ"], east = "EAST-14", datetime.timezone(datetime.timedelta(hours=14))
        node.restart().old_workers(1)
        before = datetime.datetime.now(east)
        counter = talker.finish().variables["AT"]
        self.assertIn(counter, [moment.strftime("at-%d-%H") for moment in (before, datetime.datetime.now(east))])

    def test_a_state_process_that_does_not_speak_a_worker_s_version_ends_none_of_its_calls(self):
        node = self.kept().start()
        talker = self.talker(node)
        node.leave()
        eventually(lambda: len(node.tree()) == 1, 20, "only the worker with the call is left")
        path = os.path.join(node.state, "ipc", "workers")
        os.unlink(path)
        with socket.socket(socket.AF_UNIX) as door:
            door.settimeout(seconds(20))
            door.bind(path)
            door.listen()
            with door.accept()[0] as worker:
                worker.sendall(WELCOME_5)
                node.wait_log("does not speak this worker's version")
        node.start()
        self.assertEqual(talker.finish().number, 1)


if __name__ == "__main__":
    unittest.main()
