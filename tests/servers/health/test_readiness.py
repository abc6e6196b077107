"""Tests that every health report (status, doctor, top, the web page, systemd, /healthz and metrics) gives the same
reason why a node is not serving calls."""

import concurrent.futures
import json
import os
import re
import resource
import signal
from collections.abc import Callable

from support.cluster import Cluster
from support.faulty import FAULTY, Orders
from support.harness import Caller, call, eventually, run
from support.monitored_node import MonitoredNode, unwrap
from support.terminal import Terminal

TALLYCTL = os.path.join(os.environ.get("TALLY_BIN", "build/bin"), "tallyctl")


# ---- Failure states: each function starts a node and puts it into one state ----

def hangs(test: "Served") -> MonitoredNode:
    node = test.monitored_node().start()
    os.kill(node.state_pid(), signal.SIGSTOP)
    return node


def stops(test: "Served") -> MonitoredNode:
    node = test.monitored_node().start()
    caller = Caller(node, "count", ["votes"])
    test.addCleanup(caller.close)
    caller.expect("SET VARIABLE.*")
    node.master.send_signal(signal.SIGTERM)
    return node


def has_a_full_disk(test: "Served") -> MonitoredNode:
    disk = test.small_disk("12m")
    node = test.monitored_node(log="segment-size = 2m\ncheckpoint-size = 2m")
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


def joins(test: "Served") -> MonitoredNode:
    node = test.monitored_node(more="join-wait = 1h")
    return node.knows(node, test.member("away")).launch()


def has_too_few_replicas(test: "Served") -> MonitoredNode:
    node = test.monitored_node()
    node.more = "copies = 2\njoin-wait = 0s"
    return node.knows(node, test.member("away")).launch()


def refuses_all(test: "Served") -> MonitoredNode:
    node = test.monitored_node()
    with open(node.conf, encoding="utf-8") as file:
        text = file.read()
    with open(node.conf, "w", encoding="utf-8") as file:
        file.write(text.replace("workers = 1\n", "workers = 1\nallow = 192.0.2.1\n"))
    node.launch()
    node.wait_log("ready")
    with Caller(node, "count", ["votes"]) as caller:
        test.assertIsNone(caller.command())
    return node


def has_no_descriptors(test: "Served") -> MonitoredNode:
    node = test.monitored_node().start()
    pid = node.workers(1)[0]
    # Only the standard streams are below this limit, so closing a connection frees no usable descriptor.
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, resource.prlimit(pid, resource.RLIMIT_NOFILE)[1]))
    caller = Caller(node, "count", ["votes"])
    test.addCleanup(caller.close)
    return node


def has_a_broken_disk(test: "Served") -> MonitoredNode:
    node = test.monitored_node()
    orders = Orders(os.path.join(test.folder, "orders"))
    test.addCleanup(orders.map.close)
    node.env = {**node.env, "LD_PRELOAD": FAULTY, "FAULTY": orders.path}
    node.start()
    orders.fail("fdatasync", 1 << 30)
    caller = Caller(node, "count", ["votes"])
    test.addCleanup(caller.close)
    return node


# Pairs of (reason reported by /healthz and metrics, function that puts a node into that state). The unit tests in
# test_readiness.c cover all states, including those that take too long to reach here.
STATES: list[tuple[str, Callable[["Served"], MonitoredNode]]] = [
    ("hanging", hangs),
    ("stopping", stops),
    ("disk-full", has_a_full_disk),
    ("joining", joins),
    ("copies", has_too_few_replicas),
    ("refused", refuses_all),
    ("descriptors", has_no_descriptors),
    ("starting", has_a_broken_disk),
]


class Served(Cluster):
    def monitored_node(self, **settings: str) -> MonitoredNode:
        node = MonitoredNode(os.path.join(self.folder, "n1"), **settings)
        self.addCleanup(node.manager.close)
        self.nodes.append(node)
        return node

    # Each assert_*_reports method checks that one health report names the problem `what`.

    def assert_status_reports(self, node: MonitoredNode, what: str) -> None:
        def reported() -> bool:
            done = run(TALLYCTL, "-d", node.state, "status", check=False)
            return done.returncode in (1, 3) and unwrap(done.stdout).startswith(f"NOT OK: {what}")
        eventually(reported, 20, "status says it")

    def assert_doctor_reports(self, node: MonitoredNode, what: str) -> None:
        done = run(TALLYCTL, "-d", node.state, "doctor", check=False)
        self.assertIn(f"FAIL serving {what} -> ", unwrap(done.stdout))
        self.assertEqual(done.returncode, 1)

    def assert_top_reports(self, node: MonitoredNode, what: str) -> None:
        terminal = Terminal(f"exec {TALLYCTL} -d {node.state} top", columns=200)
        try:
            terminal.shows(lambda text: what in unwrap(text))
        finally:
            terminal.close()

    def assert_page_reports(self, node: MonitoredNode, what: str) -> None:
        def reported() -> bool:
            now = json.loads(node.get(node.web_port, "/api/now")[1])
            return now["verdict"] == "not ok" and now["problems"][0]["what"] == what
        eventually(reported, 10, "the page says it")

    def assert_systemd_reports(self, node: MonitoredNode, what: str) -> None:
        eventually(lambda: what in (node.manager.said() or {}).get("STATUS", ""), 10, "systemd is told")

    def assert_reports_agree(self, reason: str, provoke: Callable[["Served"], MonitoredNode]) -> None:
        node = provoke(self)
        node.wait_log("serving metrics on http")

        def health() -> str | None:
            status, text = node.get(node.metrics_port, "/healthz")
            return text if status == 503 and text.startswith(f"{reason}: ") else None
        what = eventually(health, 20, f"/healthz says {reason}").split("\n")[0].partition(": ")[2]
        metrics = node.get(node.metrics_port, "/metrics")[1]
        self.assertIn("\ntally_serving 0\n", metrics)
        self.assertEqual(re.findall(r'tally_not_serving\{reason="([\w-]+)"\} 1', metrics), [reason])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            checks = [pool.submit(check, node, what)
                      for check in (self.assert_status_reports, self.assert_doctor_reports, self.assert_top_reports,
                                    self.assert_page_reports, self.assert_systemd_reports)]
            for check in checks:
                check.result()

    def test_a_healthy_node_is_reported_as_serving_everywhere(self) -> None:
        node = self.monitored_node().start()
        eventually(lambda: node.get(node.metrics_port, "/healthz") == (200, "ok\n"), 5, "all is well")
        self.assertIn("\ntally_serving 1\n", node.get(node.metrics_port, "/metrics")[1])
        self.assertRegex(run(TALLYCTL, "-d", node.state, "status").stdout, "^OK: ")
        self.assertIn("ok serving ", unwrap(run(TALLYCTL, "-d", node.state, "doctor", check=False).stdout))
        self.assertIn("Serving FastAGI on", node.manager.next()["STATUS"])
        eventually(lambda: json.loads(node.get(node.web_port, "/api/now")[1])["verdict"] == "ok", 5, "the page says it")


for _reason, _provoke in STATES:
    def _test(self: Served, reason: str = _reason, provoke: Callable[[Served], MonitoredNode] = _provoke) -> None:
        self.assert_reports_agree(reason, provoke)
    setattr(Served, f"test_all_health_reports_agree_about_a_node_that_{_provoke.__name__}", _test)
