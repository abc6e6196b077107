"""Tests tally-agi, which relays the pipes of Asterisk's AGI() to a node. It needs no TCP port, and fails over to the
next node if the first is down."""

import contextlib
import os
import re
import select
import signal
import socket
import subprocess
import threading
import time

import pytest

from support.harness import BIN, ServerTest, answer_of, assert_latency, environment, free_port, seconds

pytestmark = pytest.mark.quick


class PipeCall:
    """Plays Asterisk's side of AGI(tally-agi,...), as res_agi.c does for a local program."""

    def __init__(self, *args, env=None):
        self.process = subprocess.Popen([os.path.join(BIN, "tally-agi"), *args], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, bufsize=1)
        lines = environment(self, "", args, {"agi_request": "tally-agi"} | (env or {}))
        self.send(lines.replace("agi_network: yes\n", ""))

    @staticmethod
    def url(_):
        return "tally-agi"

    def send(self, text):
        """Writes to tally-agi, which may already have exited after a configuration error or a hangup."""
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.write(text)
            self.process.stdin.flush()

    def command(self):
        return self.process.stdout.readline().rstrip("\n")

    def play(self):
        """Answers AGI commands until the call ends, and returns the commands."""
        commands = []
        while command := self.command():
            commands.append(command)
            self.send(answer_of(command) + "\n")
        return commands

    def end(self, limit=10):
        """Waits for tally-agi to exit. Returns its exit code and its stderr, which Asterisk's console would show."""
        code = self.process.wait(seconds(limit))
        stderr = self.process.stderr.read()
        for file in (self.process.stdin, self.process.stdout, self.process.stderr):
            with contextlib.suppress(BrokenPipeError):
                file.close()
        return code, stderr


class TallyAgi(ServerTest):
    def conf(self, *nodes):
        path = os.path.join(self.folder, "asterisk.conf")
        with open(path, "w", encoding="utf-8") as file:
            file.write("[tally-agi]\n" + "".join(f"node = {node}\n" for node in nodes))
        return path

    def node_at_socket(self, more=""):
        """Starts a node that listens only on a UNIX socket. `more` is appended to its tally.conf."""
        node = self.node()
        node.socket = os.path.join(self.folder, "agi")
        with open(node.conf, encoding="utf-8") as file:
            text = file.read()
        with open(node.conf, "w", encoding="utf-8") as file:
            file.write(re.sub("(?m)^listen = .*", f"listen = {node.socket}", text) + more)
        node.launch()
        node.wait_log("ready: serving FastAGI on " + re.escape(node.socket), 20)
        return node

    def test_a_call_is_counted_and_the_dialplan_gets_the_variables_without_a_tcp_port(self):
        node = self.node_at_socket()
        for number in (1, 2):
            call = PipeCall("-c", self.conf(node.socket), "count", "tickets", "tag=a b")
            self.assertIn(f'SET VARIABLE TALLY_NUMBER "{number}"', call.play())
            self.assertEqual(call.end(), (0, ""))
        self.assertIn("a b", node.ctl("log").stdout)

    def test_the_node_s_own_tally_conf_is_enough_to_find_it(self):
        node = self.node_at_socket()
        call = PipeCall("-c", node.conf, "count", "tickets")
        self.assertIn('SET VARIABLE TALLY_NUMBER "1"', call.play())
        self.assertEqual(call.end(), (0, ""))

    def test_waiting_for_an_application_over_a_unix_socket_logs_no_error(self):
        node = self.node_at_socket("[script ring]\nstep = exec Dial PJSIP/7\n")
        call = PipeCall("-c", node.conf, "ring")
        self.assertEqual(call.play(), ['EXEC Dial PJSIP/7'])
        self.assertEqual(call.end(), (0, ""))
        self.assertNotRegex(node.log(), ": (error|warn): ")

    def test_the_log_shows_no_address_or_port_for_a_call_over_a_unix_socket(self):
        node = self.node_at_socket()
        call = PipeCall("-c", node.conf, "nosuch")
        call.play()
        self.assertEqual(call.end(), (0, ""))
        node.wait_log("warn: a UNIX socket: there is no script 'nosuch'", 10)

    def test_the_node_learns_the_address_at_which_it_was_reached(self):
        script = "[script url]\nstep = set-variable url ${request}\n"
        node = self.node("tcp", scripts=script).start()
        for address, host in ((f"localhost:{node.port}", f"127.0.0.1:{node.port}"),
                              (self.node_at_socket(script).socket, "localhost")):
            call = PipeCall("-c", self.conf(f"127.0.0.1:{free_port()}", address), "url")
            self.assertIn(f"agi://{host}/url", call.play()[0])
            self.assertEqual(call.end()[0], 0)

    def test_the_next_node_takes_the_call_if_the_first_one_is_down(self):
        node = self.node().start()
        down = f"127.0.0.1:{free_port()}"
        call = PipeCall("-c", self.conf(os.path.join(self.folder, "nobody"), down, f"127.0.0.1:{node.port}"),
                        "count", "tickets")
        self.assertIn('SET VARIABLE TALLY_NUMBER "1"', call.play())
        code, stderr = call.end()
        self.assertEqual(code, 0)
        self.assertRegex(stderr, "cannot reach the node at .*/nobody: No such file or directory\n"
                                 f".*cannot reach the node at {down}: Connection refused\n$")

    def fake_node(self, serve):
        """Starts a fake node that accepts one connection, passes it to serve(), and closes it. Returns its address."""
        server = socket.create_server(("127.0.0.1", 0))

        def run():
            with server, contextlib.suppress(OSError):
                connection, _ = server.accept()
                with connection:
                    serve(connection)

        def end():
            with contextlib.suppress(OSError):
                server.shutdown(socket.SHUT_RDWR)
            thread.join()
        thread = threading.Thread(target=run)
        thread.start()
        self.addCleanup(end)
        return "127.0.0.1:%d" % server.getsockname()[1]

    @staticmethod
    def serve(connection):
        """Reads the AGI greeting, sends one command, and reads its result."""
        with connection.makefile("rw") as file:
            while file.readline().strip():
                pass
            file.write("NOOP\n")
            file.flush()
            file.readline()

    def test_the_next_node_takes_the_call_if_the_first_ones_close_without_reading_it(self):
        at_once = self.fake_node(lambda connection: None)
        unread = self.fake_node(lambda connection: select.select([connection], [], []))
        call = PipeCall("-c", self.conf(at_once, unread, self.fake_node(self.serve)), "count", "tickets")
        self.assertEqual(call.play(), ["NOOP"])
        code, stderr = call.end()
        self.assertEqual(code, 0)
        self.assertRegex(stderr, f"^tally-agi: the node at {at_once} refused the call: .*\n"
                                 f"tally-agi: the node at {unread} refused")

    def test_agistatus_is_failure_if_all_nodes_refuse_the_call(self):
        node = self.fake_node(lambda connection: None)
        call = PipeCall("-c", self.conf(node), "count", "tickets")
        self.assertEqual(call.play(), [])
        code, stderr = call.end()
        self.assertEqual(code, 1)
        self.assertIn(f"the node at {node} refused the call: is this machine listed in allow= in its [fastagi]?",
                      stderr)

    def test_no_failover_after_a_node_has_read_the_call_because_it_may_have_counted(self):
        def read(connection):
            with connection.makefile() as file:
                while file.readline().strip():
                    pass
        call = PipeCall("-c", self.conf(self.fake_node(read), self.fake_node(self.serve)), "silent")
        self.assertEqual(call.play(), [])
        self.assertEqual(call.end(), (0, ""))

    def test_an_unrelated_configuration_error_is_reported_and_the_call_is_served(self):
        path = self.conf(self.fake_node(self.serve))
        with open(path, "a", encoding="utf-8") as file:
            file.write("[log]\nlevel = loud\n")
        call = PipeCall("-c", path, "count", "tickets")
        self.assertEqual(call.play(), ["NOOP"])
        code, stderr = call.end()
        self.assertEqual(code, 0)
        self.assertRegex(stderr, "^tally-agi: .*asterisk.conf:4: level = loud: expected .*\n$")

    def test_agistatus_is_failure_if_no_node_can_be_reached(self):
        begun = time.monotonic()
        call = PipeCall("-c", self.conf(f"127.0.0.1:{free_port()}"), "count", "tickets")
        self.assertEqual(call.play(), [])
        code, stderr = call.end()
        self.assertEqual((code, stderr.count("\n")), (1, 1), stderr)
        assert_latency(time.monotonic() - begun, 2)

    def test_an_invalid_node_setting_is_reported_and_fails_the_call(self):
        call = PipeCall("-c", self.conf("localhost:"), "hits")
        code, stderr = call.end()
        self.assertEqual(code, 1)
        self.assertIn("asterisk.conf:2: node = localhost:: expected a node's FastAGI address", stderr)

    def test_a_hangup_is_forwarded_to_the_node(self):
        node = self.node_at_socket()
        call = PipeCall("-c", node.conf, "hits")
        self.assertEqual(call.command(), "ANSWER")
        # On a hangup, Asterisk sends SIGHUP before it answers the pending command.
        call.process.send_signal(signal.SIGHUP)
        call.send("200 result=-1\n")
        call.play()
        self.assertEqual(call.end()[0], 0)
        node.stop()
        self.assertRegex(node.log(), r"ended: 1 connections accepted, .* 1 hangups")

    def test_tally_agi_exits_when_asterisk_closes_its_pipes(self):
        node = self.node_at_socket()
        call = PipeCall("-c", node.conf, "hits")
        self.assertEqual(call.command(), "ANSWER")
        call.process.stdin.close()
        self.assertEqual(call.process.wait(seconds(10)), 0)
        call.process.stdout.close()
        call.process.stderr.close()

    def test_help_shows_the_dialplan_syntax(self):
        done = subprocess.run([os.path.join(BIN, "tally-agi"), "--help"], capture_output=True, text=True, check=True)
        self.assertIn("AGI(tally-agi,", done.stdout)
