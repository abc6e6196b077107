"""Tests what a node reports about etcd in /metrics and in tallyctl status, doctor and peers."""

import json
import os
import re
import shutil
import urllib.request

from support.cluster import Cluster
from support.etcd import Etcd
from support.harness import call, eventually, free_port, seconds


class EtcdMetrics(Cluster):
    def start_pair(self, url):
        """Starts two nodes that use the etcd at this URL. The first node serves metrics."""
        self.port = free_port()
        settings = f"[etcd]\nendpoint = {url}\n"
        return self.acquainted([self.member("a", scripts=f"[metrics]\nlisten = 127.0.0.1:{self.port}\n{settings}"),
                                self.member("b", scripts=settings)])

    def start_with_etcd(self):
        """Starts a real etcd and two nodes that use it, and waits until both give FINAL numbers."""
        self.etcd = Etcd(os.path.join(self.folder, "etcd")).start()
        self.addCleanup(self.etcd.kill)
        nodes = self.start_pair(self.etcd.url)
        for node in nodes:
            eventually(lambda n=node: n.status()["numbers"] == "FINAL", 20, f"{node.name} gives FINAL numbers")
        return nodes

    def test_a_rejected_password_is_reported_and_reread_once_it_is_corrected(self):
        etcd = Etcd(os.path.join(self.folder, "etcd")).start()
        self.addCleanup(etcd.kill)
        for args in (["user", "add", "root:first"], ["user", "grant-role", "root", "root"], ["auth", "enable"]):
            etcd.ctl(*args)
        password = os.path.join(self.folder, "password")

        def write(text):
            with open(password, "w", encoding="utf-8") as file:
                file.write(text + "\n")
            os.chmod(password, 0o600)
        write("guess")
        settings = f"[etcd]\nendpoint = {etcd.url}\nuser = root\npassword-file = {password}\n"
        node, _ = self.acquainted([self.member(name, scripts=settings) for name in ("a", "b")])

        def refused():
            """Polled, because on a busy machine status may report an etcd timeout instead of the bad password."""
            done = node.ctl("status", check=False)
            return done.returncode == 1 and re.match(
                "NOT OK: numbers are not FINAL: etcd rejects this node's requests .* "
                "rejected the user name or password "
                ".*: correct the password file, which is reread automatically", " ".join(done.stdout.split()))
        eventually(refused, 20, "status names the password")
        self.assertTrue(node.status()["etcd"]["troubled"])
        self.assertFalse(node.status()["etcd"]["numbers"])
        write("first")
        eventually(lambda: node.status()["numbers"] == "FINAL", 30, "numbers are FINAL")
        self.assertTrue(node.status()["etcd"]["numbers"])

    def etcd_metrics(self):
        """Returns the etcd metrics as {name without the "tally_etcd_" prefix: value}."""
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/metrics", timeout=seconds(10)) as response:
            text = response.read().decode()
        return {name: float(value) for name, value in re.findall(r"^tally_etcd_(\w+) (\S+)$", text, re.M)}

    def wait_metrics(self, what, **wanted):
        """Waits until the given metrics have the given values, then returns all etcd metrics."""
        def found():
            metrics = self.etcd_metrics()
            return metrics if wanted.items() <= metrics.items() else None
        return eventually(found, 20, what)

    def test_metrics_show_whether_etcd_is_reachable_and_whether_it_lost_data(self):
        nodes = self.start_with_etcd()
        call(nodes[0], "count", ["hits"])
        before = self.wait_metrics("the epoch is open", reached=1, troubled=0, epoch_open=1, epoch_doubted=0,
                                   waiting_counters=0)
        self.assertGreater(before["answer_seconds_count"], 0)
        self.assertGreater(before["answer_seconds_sum"], 0)
        self.assertEqual(before["epoch"], float(nodes[0].status()["etcd"]["epoch"]))
        self.etcd.kill()
        call(nodes[0], "count", ["hits"])
        down = self.wait_metrics("etcd is away", reached=0, troubled=1, waiting_counters=1)
        self.assertGreater(down["requests_failed_total"], before["requests_failed_total"])
        shutil.rmtree(self.etcd.settings["data-dir"])
        self.etcd.start()
        self.wait_metrics("the loss is noticed", reached=1, epoch_open=0, epoch_doubted=1)

    def test_metrics_of_a_node_without_etcd_do_not_mention_it(self):
        self.port = free_port()
        node = self.member("a", log=f"[metrics]\nlisten = 127.0.0.1:{self.port}")
        self.acquainted([node, self.member("b")])
        self.assertEqual(self.etcd_metrics(), {})
        self.assertIsNone(self.reads_epochs(node))
        self.assertEqual(self.doctor_findings(node), [])

    def reads_epochs(self, node):
        """Returns whether the other node supports FINAL numbers from etcd: its "reads_epochs" in `tallyctl peers`."""
        return json.loads(node.ctl("--json", "peers").stdout.splitlines()[-1])["reads_epochs"]

    def test_peers_reports_that_a_node_of_this_version_supports_final_numbers(self):
        node = self.start_pair(f"http://127.0.0.1:{free_port()}")[0]
        eventually(lambda: self.reads_epochs(node), 20, "the other node has said so")
        self.assertNotIn("too old", node.ctl("peers").stdout)

    def doctor_findings(self, node):
        """Returns the etcd findings of tallyctl doctor as a list of (finding, suggested fix)."""
        lines = map(json.loads, node.ctl("--json", "doctor", check=False).stdout.splitlines())
        return [(line["what"], line["do"]) for line in lines if line["check"] == "etcd"]

    def test_doctor_reports_etcd_version_and_latency_and_suggests_a_fix_when_it_is_down(self):
        node = self.start_with_etcd()[0]
        eventually(lambda: len(self.doctor_findings(node)) == 3, 20, "its version is known")
        findings = self.doctor_findings(node)
        found = re.match(rf"{self.etcd.url} is responding version 3\.\S+ latency: median below ([\d.]+) ms",
                         " ".join(what for what, _ in findings))
        self.assertTrue(found, findings)
        self.assertEqual([do for _, do in findings[:2]], ["", ""])
        # Doctor gives advice if the median exceeds 50 ms, as it may on a busy machine. The printed value is rounded.
        if findings[2][1]:
            self.assertGreaterEqual(float(found[1]), 50, findings)
        self.etcd.kill()
        # The metrics lag behind the status, and `reached` is also 0 before the first contact.
        self.wait_metrics("etcd is away", reached=0, troubled=1)
        what, fix = self.doctor_findings(node)[0]
        self.assertEqual(what, "not responding")
        self.assertIn("start etcd there", fix)
