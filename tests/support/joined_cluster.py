"""Test fixture: nodes that form a cluster with `tallyctl cluster`. Each node has its own loopback address or its own
network namespace (netns.py)."""

import contextlib
import http.client
import itertools
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import time
import unittest

from support.cluster_callers import ask
from support.etcd import FINAL_WAIT, LONG_ANSWER_TIME
from support.harness import (CallerThreads, Node, ServerTest, assert_latency, die_with_parent, eventually, free_port,
                             seconds)


class JoiningNode(Node):
    """A freshly installed node, with no peers in its tally.conf."""

    node_settings = ""  # further lines for the section [node]

    def __init__(self, folder, name, address, port, more="", host=None, fastagi=""):
        self.name, self.address, self.peer_port, self.more, self.host = name, address, port, more, host
        self.fastagi_lines = fastagi
        super().__init__(folder, port=4573 if host else None)

    def write_conf(self, *_, **__):
        listen = "" if self.host else f"peer-listen = {self.address}:{self.peer_port}"
        with open(self.conf, "w", encoding="utf-8") as file:
            file.write(f"[node]\nname = {self.name}\nstate = {self.state}\n{listen}\n{self.node_settings}\n"
                       f"[log]\n{self.default_log_settings(self.more)}"
                       f"[fastagi]\nlisten = 127.0.0.1:{self.port}\nworkers = 1\n{self.fastagi_lines}{self.more}\n")

    def begin(self, *args):
        """Start `tallyctl cluster` with these arguments on the node's host, and return the process."""
        return subprocess.Popen([os.path.join(self.programs, "tallyctl"), "-c", self.conf, "cluster", *args],
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                preexec_fn=self.enter)

    def cluster(self, *args, code=0):
        """Run `tallyctl cluster`, check its exit code, and return its output with whitespace collapsed."""
        return finish(self.begin(*args), code)

    def invite(self, count=1):
        return re.findall(r"cluster join '?([^\s']+)", self.cluster("invite", str(count), "--no-install"))

    def join(self, token, *args, code=0):
        return self.cluster("join", token, "--no-install", *args, code=code)

    def status(self):
        def query():
            out = json.loads(self.ctl("--json", "status", check=False).stdout or "{}")
            return out if "peers" in out else None
        return eventually(query, 20, f"{self.name} says how it is")

    def problems(self):
        time.sleep(0.1)  # Throttle polling loops: each call spawns a process.
        return " ".join(self.ctl("status", check=False).stdout.partition("\n\n")[0].split())

    def wait_problem(self, pattern, limit=30):
        with self.explained():
            return eventually(lambda: re.search(pattern, self.problems()), limit, f"status says /{pattern}/")

    @contextlib.contextmanager
    def explained(self):
        try:
            yield
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.name}: {self.problems()}") from None

    def listed(self):
        return {node["name"]: node for node in (self.status()["nodes"] or {"list": []})["list"]}

    def hear(self, counter="hits", *args):
        answer = ask(self, counter, *args)
        return answer.number, answer.status

    def hear_final(self, counter="hits", *args):
        """Like hear(), for a caller who must get a FINAL number, even if etcd is slow."""
        return self.hear(counter, *args, *FINAL_WAIT)

    def etcd_pid(self, other_than=None):
        return eventually(lambda: next((pid for pid, title in self.tree().items()
                                        if title.endswith("etcd") and pid != other_than), None), 30, "etcd runs")

    def file(self, *path):
        return os.path.join(self.state, *path)


class ManagedEtcdMember:
    """Adapts the etcd member that a node manages to the interface that kill_etcd_during_compaction.py expects."""

    def __init__(self, node):
        self.node, self.pid, self.log_path = node, node.etcd_pid(), node.file("etcd", "log")

    def connect(self):
        context = ssl.create_default_context(cafile=self.node.file("etcd", "roots.pem"))
        context.load_cert_chain(self.node.file("etcd", "own.pem"), self.node.file("etcd", "own.key"))
        return http.client.HTTPSConnection(self.node.address, self.node.peer_port + 2, timeout=60, context=context)

    def ask(self, path, **fields):
        with contextlib.closing(self.connect()) as connection:
            connection.request("POST", f"/v3/{path}", json.dumps(fields))
            return json.load(connection.getresponse())

    def kill(self):
        os.kill(self.pid, signal.SIGKILL)


def finish(process, code=0):
    try:
        output = process.communicate(timeout=seconds(90))[0]
    finally:
        process.kill()
    assert code is None or process.returncode == code, f"{process.args}: exit code {process.returncode}\n{output}"
    return " ".join(output.split())


def without_progress(output):
    """Remove the progress messages that `cluster remove` prints if the handover takes two seconds or more."""
    return re.sub(r"Waiting for the handover: [^.]*\. ", "", output)


class Load(CallerThreads):
    """Places sequential calls on each node, each with a unique id=, for the duration of a `with` block."""

    def __init__(self, nodes, pause_s=0.02, args=()):
        super().__init__(nodes, pause_s)
        self.answers, self._args, self._ids = [], args, itertools.count()

    def place_call(self, node):
        self.answers.append(ask(node, "load", f"id={id(self)}-{time.monotonic()}-{next(self._ids)}", *self._args))

    def __enter__(self):
        super().__enter__()
        self.wait_more()
        return self

    def wait_more(self):
        """Wait until, on every node, a call started from now on has received a number."""
        now = time.monotonic()
        eventually(lambda: len({a.node for a in self.answers[-500:] if a.started > now and a.number})
                   == len(self._threads), 30, "calls go on")

    def longest_s(self):
        return max(answer.ended - answer.started for answer in self.answers)


class JoinTest(ServerTest):
    fastagi_lines = LONG_ANSWER_TIME

    def setUp(self):
        if not shutil.which("etcd"):
            raise unittest.SkipTest("etcd is not installed: sh deploy/setup.sh --tests")
        super().setUp()
        self.peer_port, self.finals = free_port(4), []

    def machine(self, number, name=None, start=True, **settings):
        """Create a fresh node. `number` determines its address, so reusing a number simulates a reinstalled machine."""
        folder = os.path.join(self.folder, str(len(self.nodes) + 1))
        address = settings["host"].address if "host" in settings else f"127.0.0.{number}"
        node = JoiningNode(folder, name or f"n{number}", address, self.peer_port, fastagi=self.fastagi_lines,
                           **settings)
        self.nodes.append(node)
        return node.start() if start else node

    def stand_in(self, script, then_etcd=False):
        """Install a shell script as the `etcd` executable for nodes created by with_own_path().

        With `then_etcd`, the script ends by running the real etcd. Landlock lets it execute only system programs and
        files in its data directory, so the binary is appended to the script, which extracts it there."""
        folder = os.path.join(self.folder, "bin")
        os.makedirs(folder, exist_ok=True)
        with open(os.path.join(folder, "new"), "wb") as file:
            file.write(f"#!/bin/sh\n{script}\n".encode())
            if then_etcd:
                # An earlier copy may still be running, so it is unlinked rather than overwritten.
                file.write(b"/bin/mkdir -p etcd/bin && /bin/rm -f etcd/bin/etcd &&\n"
                           b"/bin/sed '1,/^exit 1$/d' \"$0\" >etcd/bin/etcd &&\n"
                           b'/bin/chmod 700 etcd/bin/etcd && exec etcd/bin/etcd "$@"\nexit 1\n')
                with open(shutil.which("etcd"), "rb") as binary:
                    shutil.copyfileobj(binary, file)
        os.chmod(file.name, 0o755)
        os.replace(file.name, os.path.join(folder, "etcd"))

    def with_own_path(self, number):
        node = self.machine(number, start=False)
        node.env = {**os.environ, "PATH": os.path.join(self.folder, "bin")}
        return node.start()

    def made(self, count=3, **settings):
        return self.join_all([self.machine(number, **settings) for number in range(1, count + 1)])

    def join_all(self, nodes):
        """Join all other nodes to the first one concurrently, and wait until the cluster is healthy."""
        tokens = nodes[0].invite(len(nodes) - 1)
        for process in [node.begin("join", token, "--no-install") for node, token in zip(nodes[1:], tokens)]:
            self.assertIn("Numbers are FINAL.", finish(process))
        self.wait_well(nodes)
        return nodes

    def wait_well(self, nodes, limit=60):
        def is_healthy(node):
            time.sleep(0.1)  # Throttle the polling: each status check spawns a process.
            status = node.status()
            return (status["verdict"], status["numbers"], len(status["nodes"]["list"])) == ("ok", "FINAL", len(nodes))
        for node in nodes:
            with node.explained():
                eventually(lambda n=node: is_healthy(n), limit, "all is well")

    def assertConsecutiveFinal(self, nodes, first):
        """Call each node in turn, and assert that the numbers are FINAL and consecutive, starting at `first`."""
        self.assertEqual([node.hear_final() for node in nodes], [(first + i, "FINAL") for i in range(len(nodes))])

    def assertFinalsUnique(self, load):
        """Assert that no FINAL (cluster-wide unique) number occurs twice among the calls of `load`, a call generator,
        and of those checked earlier in the test."""
        self.finals += [answer.number for answer in load.answers if answer.is_final]
        self.assertEqual(len(set(self.finals)), len(self.finals), "no FINAL number is said twice")

    def assertAllFinal(self, load, what):
        self.assertFinalsUnique(load)
        self.assertEqual([answer for answer in load.answers if not answer.is_final], [], what)
        assert_latency(load.longest_s(), 3, what)


def run_on(node, *command):
    """Run a command on the node's host, or locally if `node` is None."""
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False,
                          timeout=seconds(120), preexec_fn=node.enter if node else die_with_parent)
