"""Every place that tells whether all is well gives one answer: why nobody is served, and what to do."""

import concurrent.futures
import http.client
import json
import os
import re
import resource
import signal
import unittest
from collections.abc import Callable

from cluster import Cluster, Member
from harness import Caller, call, eventually, free_port, run, seconds
from terminal import Terminal
from test_faults import FAULTY, Orders
from test_service import Manager

TALLYCTL = os.path.join(os.environ.get("TALLY_BIN", "build/bin"), "tallyctl")


class Watched(Member):
    """A node with all the places that tell how it is."""

    def __init__(self, folder: str, more: str = "", log: str = "") -> None:
        self.figures, self.page = free_port(), free_port()
        super().__init__(folder, os.path.basename(folder), more=more,
                         log=f"{log}\n[metrics]\nlisten = 127.0.0.1:{self.figures}\n"
                             f"[web]\nlisten = 127.0.0.1:{self.page}\n")
        self.manager = Manager(os.path.join(folder, "notify"))
        self.env = self.manager.env

    def get(self, port: int, path: str) -> tuple[int, str]:
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=seconds(10))
        try:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()
        finally:
            connection.close()


def joined(text: str) -> str:
    """Without the line breaks that a narrow terminal needs."""
    return " ".join(text.split())


# ---- the states: each function starts a node and brings it there ----

def hangs(test: "Served") -> Watched:
    node = test.watched().start()
    os.kill(node.state_pid(), signal.SIGSTOP)
    return node


def stops(test: "Served") -> Watched:
    node = test.watched().start()
    caller = Caller(node, "count", ["votes"])
    test.addCleanup(caller.close)
    caller.expect("SET VARIABLE.*")
    node.master.send_signal(signal.SIGTERM)
    return node


def has_a_full_disk(test: "Served") -> Watched:
    disk = test.small_disk("12m")
    node = test.watched(log="segment-size = 2m\ncheckpoint-size = 2m")
    node.state = os.path.join(disk, "state")
    node.write_conf()
    node.start()
    with open(os.path.join(disk, "filler"), "wb") as file:
        try:
            while file.write(b"x" * 65536):
                file.flush()
        except OSError:
            pass
    node.ctl("checkpoint", check=False)
    call(node, "count", ["votes"])
    node.ctl("checkpoint", check=False)
    return node


def joins(test: "Served") -> Watched:
    node = test.watched(more="join-wait = 1h")
    return node.knows(node, test.member("away")).launch()


def lacks_copies(test: "Served") -> Watched:
    node = test.watched()
    node.more = "copies = 2\njoin-wait = 0s"
    return node.knows(node, test.member("away")).launch()


def refuses_all(test: "Served") -> Watched:
    node = test.watched()
    with open(node.conf, encoding="utf-8") as file:
        text = file.read()
    with open(node.conf, "w", encoding="utf-8") as file:
        file.write(text.replace("workers = 1\n", "workers = 1\nallow = 192.0.2.1\n"))
    node.launch()
    node.wait_log("ready")
    with Caller(node, "count", ["votes"]) as caller:
        test.assertIsNone(caller.command())
    return node


def has_no_descriptors(test: "Served") -> Watched:
    node = test.watched().start()
    pid = node.workers(1)[0]
    used = len(os.listdir(f"/proc/{pid}/fd"))
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (used, resource.prlimit(pid, resource.RLIMIT_NOFILE)[1]))
    caller = Caller(node, "count", ["votes"])
    test.addCleanup(caller.close)
    return node


def has_a_broken_disk(test: "Served") -> Watched:
    node = test.watched()
    orders = Orders(os.path.join(test.folder, "orders"))
    test.addCleanup(orders.map.close)
    node.env = {**node.env, "LD_PRELOAD": FAULTY, "FAULTY": orders.path}
    node.start()
    orders.fail("fdatasync", 1 << 30)
    caller = Caller(node, "count", ["votes"])
    test.addCleanup(caller.close)
    return node


# The reason in /healthz and the figures, and how a node gets there. test_readiness.c has all states; those that
# take long to bring about are there alone.
STATES: list[tuple[str, Callable[["Served"], Watched]]] = [
    ("hanging", hangs),
    ("stopping", stops),
    ("disk-full", has_a_full_disk),
    ("joining", joins),
    ("copies", lacks_copies),
    ("refused", refuses_all),
    ("descriptors", has_no_descriptors),
    ("starting", has_a_broken_disk),
]


class Served(Cluster):
    def watched(self, **settings: str) -> Watched:
        node = Watched(os.path.join(self.folder, "n1"), **settings)
        self.addCleanup(node.manager.close)
        self.nodes.append(node)
        return node

    # Each of these asks one place, and returns when that names the problem.

    def status(self, node: Watched, what: str) -> None:
        def said() -> bool:
            done = run(TALLYCTL, "-d", node.state, "status", check=False)
            return done.returncode in (1, 3) and joined(done.stdout).startswith(f"NOT OK: {what}")
        eventually(said, 20, "status says it")

    def doctor(self, node: Watched, what: str) -> None:
        done = run(TALLYCTL, "-d", node.state, "doctor", check=False)
        self.assertIn(f"CHANGE serving {what} -> ", joined(done.stdout))
        self.assertEqual(done.returncode, 1)

    def top(self, node: Watched, what: str) -> None:
        terminal = Terminal(f"exec {TALLYCTL} -d {node.state} top", columns=200)
        try:
            terminal.shows(lambda text: what in joined(text))
        finally:
            terminal.close()

    def page(self, node: Watched, what: str) -> None:
        def said() -> bool:
            now = json.loads(node.get(node.page, "/api/now")[1])
            return now["verdict"] == "not ok" and now["problems"][0]["what"] == what
        eventually(said, 10, "the page says it")

    def manager(self, node: Watched, what: str) -> None:
        eventually(lambda: what in (node.manager.said() or {}).get("STATUS", ""), 10, "systemd is told")

    def agree(self, reason: str, begin: Callable[["Served"], Watched]) -> None:
        node = begin(self)
        node.wait_log("figures on http")

        def health() -> str | None:
            status, text = node.get(node.figures, "/healthz")
            return text if status == 503 and text.startswith(f"{reason}: ") else None
        what = eventually(health, 20, f"/healthz says {reason}").split("\n")[0].partition(": ")[2]
        figures = node.get(node.figures, "/metrics")[1]
        self.assertIn("\ntally_serving 0\n", figures)
        self.assertEqual(re.findall(r'tally_not_serving\{reason="([\w-]+)"\} 1', figures), [reason])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            places = [pool.submit(place, node, what)
                      for place in (self.status, self.doctor, self.top, self.page, self.manager)]
            for place in places:
                place.result()

    def test_a_node_that_serves_says_so_everywhere(self) -> None:
        node = self.watched().start()
        eventually(lambda: node.get(node.figures, "/healthz") == (200, "ok\n"), 5, "all is well")
        self.assertIn("\ntally_serving 1\n", node.get(node.figures, "/metrics")[1])
        self.assertRegex(run(TALLYCTL, "-d", node.state, "status").stdout, "^OK: ")
        self.assertIn("ok serving ", joined(run(TALLYCTL, "-d", node.state, "doctor", check=False).stdout))
        self.assertIn("Serving FastAGI on", node.manager.next()["STATUS"])
        eventually(lambda: json.loads(node.get(node.page, "/api/now")[1])["verdict"] == "ok", 5, "the page says it")


for _reason, _begin in STATES:
    def _test(self: Served, reason: str = _reason, begin: Callable[[Served], Watched] = _begin) -> None:
        self.agree(reason, begin)
    setattr(Served, f"test_all_places_agree_about_a_node_that_{_begin.__name__}", _test)


if __name__ == "__main__":
    unittest.main()
