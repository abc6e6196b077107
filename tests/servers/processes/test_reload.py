"""Tests that a reload is atomic: either every socket in the new tally.conf is open and every process has the new
settings, or nothing changes."""

import contextlib
import os
import pwd
import random
import shutil
import signal
import socket
import tempfile
import threading
import unittest
import urllib.request

from support.harness import (LONG, SCRIPTS, SEED, TALLYD, Caller, CallerThreads, Node, ServerTest, call, eventually,
                             free_port, run, seconds)
from support.netns import Loopback

RELOADS = 500 if LONG else 20

FIXED_PORT = 4573  # FastAGI port that stays open in every configuration
PORT_POOL = range(8001, 8005)  # ports that reloads move between FastAGI, metrics and web
PEER_PORTS = (4574, 4575)
BUSY_PORT = 9999  # port held by another program


class PathSocket(socket.socket):
    """A UNIX socket that ignores setsockopt(), because Caller sets TCP options."""

    def setsockopt(self, *_):
        pass


class Endpoint:
    """A TCP address or UNIX socket path that the node serves. It can stand in for a node in call()."""

    def __init__(self, host, at):
        self.host, self.at = host, at

    def connect(self, limit):
        if self.at.startswith("/"):
            sock = PathSocket(socket.AF_UNIX)
            sock.settimeout(seconds(limit))
            try:
                sock.connect(self.at)
            except OSError:
                sock.close()
                raise
            return sock
        address, _, port = self.at.rpartition(":")
        return self.host.connect(address.replace("0.0.0.0", "127.0.0.1"), int(port), seconds(limit))

    def url(self, path=""):
        return f"agi://localhost/{path}"

    def is_open(self):
        """Returns True if the endpoint accepts connections."""
        try:
            self.connect(5).close()
        except OSError:
            return False
        return True

    def takes_calls(self):
        try:
            return call(self, "get", ["x"]).ended
        except (OSError, AssertionError):
            return False

    def serves(self, path):
        """Returns True if an HTTP GET of this path succeeds."""
        try:
            with self.connect(5) as sock:
                sock.sendall(f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
                return sock.recv(100).startswith(b"HTTP/1.1 200")
        except OSError:
            return False


class Load(CallerThreads):
    """Calls each endpoint in a loop, one thread per endpoint, and records failed calls in `lost`."""

    def __init__(self, *endpoints):
        super().__init__(endpoints)
        self.lost, self.calls, self._lock = [], 0, threading.Lock()

    def place_call(self, endpoint):
        try:
            number, why = call(endpoint, "count", ["load"], limit=30).number, "no number"
        except (OSError, AssertionError) as error:
            number, why = None, repr(error)
        with self._lock:
            self.calls += number is not None
            if number is None:
                self.lost.append(f"{endpoint.at}: {why}")


class Settings:
    """A random tally.conf: listen addresses, socket paths and the number of workers."""

    def __init__(self, rng, own):
        ports = rng.sample(PORT_POOL, 4)
        address = {port: f"{rng.choice(('127.0.0.1', '0.0.0.0'))}:{port}"
                   for port in (FIXED_PORT, *PEER_PORTS, *PORT_POOL)}
        self.calls = [address[FIXED_PORT], f"{own}/agi"] + [address[port] for port in ports[2:2 + rng.randrange(3)]]
        if rng.random() < 0.5:
            self.calls.append(f"{own}/agi-{rng.randrange(2)}")
        self.metrics = rng.choice((address[ports[0]], ""))
        self.web = rng.choice((address[ports[1]], ""))
        self.peers = rng.choice((address[PEER_PORTS[0]],) * 6 + (address[PEER_PORTS[1]], ""))
        self.programs = rng.choice((f"{own}/programs-{rng.randrange(2)}/socket", ""))
        self.workers = rng.randrange(1, 4)
        self.more = ""  # extra sections, as text

    def set(self, name, value):
        if name == "calls":
            self.calls.append(value)
        else:
            setattr(self, name, value)

    def text(self, state):
        calls = "".join(f"listen = {at}\n" for at in self.calls)
        programs = f"[programs]\ngroup = nogroup\nsocket = {self.programs}\n" if self.programs else ""
        return (f"[node]\nname = n\nuser = nobody\nstate = {state}\npeer-listen = {self.peers}\n"
                f"[fastagi]\n{calls}workers = {self.workers}\n[metrics]\nlisten = {self.metrics}\n"
                f"[web]\nlisten = {self.web}\n{programs}{self.more}{SCRIPTS}")


@unittest.skipUnless(os.geteuid() == 0, "only root can become another user")
class Storm(ServerTest):
    """Tests random reloads under load. The node runs as the user nobody, so that some files are unreadable, and in its
    own network namespace, so that listening on 0.0.0.0 exposes nothing."""

    def setUp(self):
        super().setUp()
        self.base_dir = tempfile.mkdtemp(prefix="tally-reload-")
        self.addCleanup(shutil.rmtree, self.base_dir, ignore_errors=True)
        os.chmod(self.base_dir, 0o755)
        self.own = os.path.join(self.base_dir, "own")
        os.mkdir(self.own, 0o755)
        nobody = pwd.getpwnam("nobody")
        os.chown(self.own, nobody.pw_uid, nobody.pw_gid)
        self.secret = os.path.join(self.base_dir, "secret")
        with open(self.secret, "w", encoding="ascii") as file:
            file.write("word\n")
        os.chmod(self.secret, 0o600)
        self.host = Loopback()
        self.addCleanup(self.host.close)

    def start(self, settings):
        node = Node(os.path.join(self.base_dir, "n"), port=FIXED_PORT, state=os.path.join(self.own, "state"))
        node.host = self.host
        self.nodes.append(node)
        self.write(node, settings.text(node.state))
        return node.start()

    def write(self, node, text, mode=0o644):
        with open(node.conf, "w", encoding="utf-8") as file:
            file.write(text)
        os.chmod(node.conf, mode)

    def reload(self, node):
        """Reloads the node. Returns True if it applied the new configuration, False if it kept the old one."""
        offset = os.path.getsize(node.log_path)

        def outcome():
            with open(node.log_path, encoding="utf-8", errors="replace") as file:
                file.seek(offset)
                text = file.read()
            return next((word for word in ("is in force", "stays in force") if word in text), None)
        node.master.send_signal(signal.SIGHUP)
        return eventually(outcome, 30, "the reload ends") == "is in force"

    def at(self, address):
        return Endpoint(self.host, address)

    def invalid_settings(self):
        """Returns (setting, value) pairs that a reload must reject."""
        etcd = "[etcd]\nendpoint = https://127.0.0.1:1\n"
        sections = ("calls", "metrics", "web", "peers")
        return [("more", "[log]\nsegment-size = many\n"), ("more", "[script x]\nstep = no-such-step\n"),
                ("more", f"{etcd}user = u\npassword-file = {self.secret}\n"),
                ("more", f"{etcd}ca = {self.secret}\n"),
                ("web", f"0.0.0.0:{FIXED_PORT}"), ("peers", f"0.0.0.0:{FIXED_PORT}"), ("web", "127.0.0.1:80"),
                ("calls", f"{self.base_dir}/no-folder/agi"), ("calls", f"{self.base_dir}/agi"), ("calls", self.secret),
                ("programs", f"{self.base_dir}/programs/socket"),
                *((name, f"{address}:{BUSY_PORT}") for name in sections for address in ("127.0.0.1", "0.0.0.0")),
                *((name, "192.0.2.1:8000") for name in sections)]

    def endpoints(self, settings):
        """Yields (address, function that probes it) for every endpoint that these settings open."""
        for at in settings.calls:
            yield at, self.at(at).takes_calls
        for at, path in ((settings.metrics, "/metrics"), (settings.web, "/")):
            if at:
                yield at, lambda at=at, path=path: self.at(at).serves(path)
        for at in (settings.peers, settings.programs):
            if at:
                yield at, self.at(at).is_open

    def assertApplied(self, settings):
        """Asserts that exactly the endpoints in these settings are open."""
        wanted = dict(self.endpoints(settings))
        for name, check in wanted.items():
            eventually(check, 10, f"{name} is served")
        ports = {at.rpartition(":")[2] for at in wanted}
        for port in (*PORT_POOL, *PEER_PORTS):
            if str(port) not in ports:
                eventually(lambda port=port: not self.at(f"127.0.0.1:{port}").is_open(), 10, f"{port} is closed")
        left = {f"{self.own}/{name}" for name in os.listdir(self.own) if name.startswith("agi")} - set(wanted)
        self.assertFalse(left, "sockets that nobody asked for")

    def maybe_unlink_socket(self, rng, settings):
        """Sometimes unlinks a socket file, but never the one under load. Returns its path, or None."""
        paths = [at for at in (*settings.calls[2:], settings.programs) if at.startswith("/")]
        if not paths or rng.random() < 0.7:
            return None
        path = rng.choice(paths)
        os.unlink(path)
        return path

    def processes(self, node):
        return [node.pids(role) for role in ("state", "metrics", "web")]

    def one_reload(self, rng, node, settings):
        """Reloads with a random configuration, valid or invalid. Returns the settings in force afterwards."""
        removed = self.maybe_unlink_socket(rng, settings)
        new = settings if removed and rng.random() < 0.5 else Settings(rng, self.own)
        if rng.random() < 0.5:
            new = Settings(rng, self.own)
            new.set(*rng.choice(self.invalid_settings()))
            self.write(node, new.text(node.state), 0o644 if rng.random() < 0.9 else 0)
            processes = self.processes(node)
            self.assertFalse(self.reload(node), "it was taken")
            self.assertEqual(self.processes(node), processes, "their clients notice nothing")
            for name, check in self.endpoints(settings):
                self.assertTrue(name == removed or check(), f"{name} is not open any more")
            self.write(node, settings.text(node.state))
            if removed is None:
                return settings
            new = settings
        self.write(node, new.text(node.state))
        self.assertTrue(self.reload(node), "it was refused")
        self.assertApplied(new)
        return new

    def test_a_rejected_reload_changes_nothing_an_accepted_one_opens_everything_and_no_call_is_lost(self):
        rng = random.Random(SEED)
        settings = Settings(rng, self.own)
        node = self.start(settings)
        with self.host.namespace:
            taken = socket.create_server(("127.0.0.1", BUSY_PORT))
        self.addCleanup(taken.close)
        fixed = self.at(f"127.0.0.1:{FIXED_PORT}")
        with Load(fixed, fixed, self.at(f"{self.own}/agi")) as load:
            for number in range(RELOADS):
                try:
                    settings = self.one_reload(rng, node, settings)
                except AssertionError as error:
                    raise AssertionError(f"TALLY_SEED={SEED}, reload {number}: {error}") from None
                self.assertEqual(load.lost, [], f"TALLY_SEED={SEED}, reload {number}")
        print(f"TALLY_SEED={SEED}: {load.calls} calls during {RELOADS} reloads")
        self.assertGreater(load.calls, RELOADS)
        self.assertEqual(node.total("load"), load.calls)
        self.assertNotRegex(node.log(), r"\(pid \d+\) (exited|was killed)|calls are lost")


class RunningProcesses(ServerTest):
    """Tests the effect of a reload on processes that keep running."""

    def reload(self, node, pattern="is in force"):
        offset = len(node.log())
        node.master.send_signal(signal.SIGHUP)
        node.wait_log(pattern, 20, offset)

    def get(self, port, path):
        url = f"http://127.0.0.1:{port}{path}"
        with contextlib.suppress(OSError), urllib.request.urlopen(url, timeout=seconds(5)) as response:
            return response.read().decode()
        return ""

    def test_a_replaced_worker_that_is_finishing_its_call_uses_the_new_log_level(self):
        node = self.node(workers=1).start()
        with Caller(node, "get", ["x"]) as caller:
            caller.expect("SET VARIABLE .*")
            node.write_conf(log="level = debug", workers=1)
            self.reload(node)
            self.assertNotIn("the connection closed in the middle of the call", node.log())
        node.wait_log("worker 1: debug: .*the connection closed in the middle of the call", 10)

    def test_a_state_process_paused_during_many_reloads_gets_the_latest_settings(self):
        port = free_port()
        node = self.node(workers=0)
        node.launch()
        node.wait_log("ready: ", 20)
        state = node.state_pid()
        os.kill(state, signal.SIGSTOP)
        for number in range(10):
            node.write_conf(workers=0, log=f"[metrics]\nlisten = 127.0.0.1:{port}\ncounters = c-{number}")
            self.reload(node)
        os.kill(state, signal.SIGCONT)
        eventually(lambda: 'tally_totals{counter="c-9"}' in self.get(port, "/metrics"), 10, "it has the last settings")
        self.assertEqual(node.state_pid(), state)

    def test_a_port_moves_from_fastagi_to_peers_in_one_reload_and_back_in_two(self):
        port = free_port()
        peers, calls = f"peer-listen = 127.0.0.1:{port}", f"listen = 127.0.0.1:{port}"
        node = self.node(fastagi=calls).start()
        node.write_conf(node=peers)
        self.reload(node)
        node.wait_log(f"listening for peers on 127.0.0.1:{port}", 10)
        node.write_conf(fastagi=calls)
        self.reload(node, "the port is in use for peers; first change only peer-listen= .*\n.*stays in force")
        for lines in "", calls:
            node.write_conf(fastagi=lines)
            self.reload(node)
        socket.create_connection(("127.0.0.1", port), timeout=seconds(5)).close()

    def test_the_web_port_can_be_changed_while_the_web_process_is_paused(self):
        node = self.node(log=f"[web]\nlisten = 127.0.0.1:{free_port()}").start()
        os.kill(eventually(lambda: node.pids("web"), 10, "the page has a process")[0], signal.SIGSTOP)
        port = free_port()
        node.write_conf(log=f"[web]\nlisten = 127.0.0.1:{port}")
        self.reload(node)
        eventually(lambda: "<html" in self.get(port, "/"), 10, "the page is at the new port")


class Check(ServerTest):
    """Tests that tallyd -n reports in advance what would make a start or a reload fail."""

    def assertCheckFails(self, pattern, **settings):
        node = self.node(**settings)
        done = run(TALLYD, "-n", "-c", node.conf, check=False)
        self.assertEqual((done.returncode, done.stdout), (2, ""), done.stderr)
        self.assertRegex(done.stderr, pattern)

    def test_a_non_local_address_is_reported_in_every_section(self):
        for section in ("fastagi", "metrics", "web"):
            with self.subTest(section=section):
                self.assertCheckFails(r"tally.conf:\d+: listen = 192.0.2.1:80: this machine has no such address",
                                      log=f"[{section}]\nlisten = 192.0.2.1:80")

    def test_an_ipv4_mapped_listen_address_is_refused(self):
        self.assertCheckFails("this machine has no such address", log="[web]\nlisten = [::ffff:127.0.0.1]:8080")

    def test_an_unreadable_file_is_reported(self):
        self.assertCheckFails(r"tally.conf:\d+: ca = /no/such/file: tallyd cannot read this file: No such file",
                              log="[etcd]\nendpoint = https://127.0.0.1:1\nca = /no/such/file")

    @unittest.skipUnless(os.geteuid() == 0, "only root can tell")
    def test_a_user_that_does_not_exist_or_cannot_read_tally_conf_is_reported(self):
        self.assertCheckFails("user = nobody-here: no such user", node="user = nobody-here")
        self.assertCheckFails("this user cannot read .*tally.conf", node="user = nobody")

    def test_local_addresses_pass_even_while_the_node_is_listening_on_them(self):
        web, calls = free_port(), free_port()
        node = self.node(log=f"[web]\nlisten = 127.0.0.1:{web}\n[fastagi]\nlisten = [::1]:{calls}").start()
        self.assertEqual(run(TALLYD, "-n", "-c", node.conf).stdout, f"{node.conf}: OK\n")
