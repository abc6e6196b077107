"""What a node tells of its etcd to those who run it: /metrics, and tallyctl doctor, top and peers."""

import json
import os
import re
import shutil
import unittest
import urllib.request

from cluster import Cluster
from etcd import Etcd
from harness import call, eventually, free_port, seconds


class Figures(Cluster):
    def pair(self, url):
        """Two nodes that ask the etcd at this URL. The first one serves figures."""
        self.port = free_port()
        settings = f"[etcd]\nendpoint = {url}\n"
        return self.acquainted([self.member("a", scripts=f"[metrics]\nlisten = 127.0.0.1:{self.port}\n{settings}"),
                                self.member("b", scripts=settings)])

    def with_etcd(self):
        """The same with a real etcd, giving FINAL numbers."""
        self.etcd = Etcd(os.path.join(self.folder, "etcd")).start()
        self.addCleanup(self.etcd.kill)
        nodes = self.pair(self.etcd.url)
        for node in nodes:
            eventually(lambda n=node: n.status()["numbers"] == "FINAL", 20, f"{node.name} gives FINAL numbers")
        return nodes

    def test_a_password_that_etcd_refuses_is_named_and_read_again_once_it_is_corrected(self):
        etcd = Etcd(os.path.join(self.folder, "etcd")).start()
        self.addCleanup(etcd.kill)
        for words in (["user", "add", "root:first"], ["user", "grant-role", "root", "root"], ["auth", "enable"]):
            etcd.ctl(*words)
        password = os.path.join(self.folder, "password")

        def write(text):
            with open(password, "w", encoding="utf-8") as file:
                file.write(text + "\n")
            os.chmod(password, 0o600)
        write("guess")
        settings = f"[etcd]\nendpoint = {etcd.url}\nuser = root\npassword-file = {password}\n"
        node, _ = self.acquainted([self.member(name, scripts=settings) for name in ("a", "b")])

        def refused():
            """On a busy machine, etcd may not answer in time now and then, which is another trouble."""
            done = node.ctl("status", check=False)
            return done.returncode == 1 and re.match(
                "NOT OK: numbers are not FINAL: etcd refuses what this node asks .* refuses the user or the password "
                ".*: correct the password in its file, which is then read again", " ".join(done.stdout.split()))
        eventually(refused, 20, "status names the password")
        self.assertTrue(node.status()["etcd"]["troubled"])
        self.assertFalse(node.status()["etcd"]["numbers"])
        write("first")
        eventually(lambda: node.status()["numbers"] == "FINAL", 30, "numbers are FINAL")
        self.assertTrue(node.status()["etcd"]["numbers"])

    def figures(self):
        """Those of etcd, by their names without "tally_etcd_"."""
        with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/metrics", timeout=seconds(10)) as answer:
            text = answer.read().decode()
        return {name: float(value) for name, value in re.findall(r"^tally_etcd_(\w+) (\S+)$", text, re.M)}

    def shown(self, what, **wanted):
        """The figures as soon as these have these values."""
        def found():
            figures = self.figures()
            return figures if wanted.items() <= figures.items() else None
        return eventually(found, 20, what)

    def test_metrics_show_whether_etcd_answers_and_what_it_has_lost(self):
        nodes = self.with_etcd()
        call(nodes[0], "count", ["hits"])
        before = self.shown("the epoch is open", reached=1, troubled=0, epoch_open=1, epoch_doubted=0,
                            waiting_counters=0)
        self.assertGreater(before["answer_seconds_count"], 0)
        self.assertGreater(before["answer_seconds_sum"], 0)
        self.assertEqual(before["epoch"], float(nodes[0].status()["etcd"]["epoch"]))
        self.etcd.kill()
        call(nodes[0], "count", ["hits"])
        away = self.shown("etcd is away", reached=0, troubled=1, waiting_counters=1)
        self.assertGreater(away["requests_failed_total"], before["requests_failed_total"])
        shutil.rmtree(self.etcd.settings["data-dir"])
        self.etcd.start()
        self.shown("the loss is noticed", reached=1, epoch_open=0, epoch_doubted=1)

    def test_metrics_of_a_node_without_etcd_do_not_mention_it(self):
        self.port = free_port()
        node = self.member("a", log=f"[metrics]\nlisten = 127.0.0.1:{self.port}")
        self.acquainted([node, self.member("b")])
        self.assertEqual(self.figures(), {})
        self.assertIsNone(self.reads_epochs(node))
        self.assertEqual(self.advice(node), [])

    def reads_epochs(self, node):
        """What tallyctl peers says of the other node."""
        return json.loads(node.ctl("--json", "peers").stdout.splitlines()[-1])["reads_epochs"]

    def test_peers_says_that_a_node_of_this_version_is_new_enough_for_final_numbers(self):
        node = self.pair(f"http://127.0.0.1:{free_port()}")[0]
        eventually(lambda: self.reads_epochs(node), 20, "the other node has said so")
        self.assertNotIn("TOO OLD", node.ctl("peers").stdout)

    def advice(self, node):
        """What tallyctl doctor says of etcd: (what, do) each."""
        lines = map(json.loads, node.ctl("--json", "doctor", check=False).stdout.splitlines())
        return [(line["what"], line["do"]) for line in lines if line["check"] == "etcd"]

    def test_doctor_says_how_etcd_answers_and_names_the_cure_if_it_does_not(self):
        node = self.with_etcd()[0]
        eventually(lambda: len(self.advice(node)) == 3, 20, "its version is known")
        said = self.advice(node)
        self.assertEqual([do for _, do in said], ["", "", ""])
        self.assertRegex(" ".join(what for what, _ in said),
                         rf"^{self.etcd.url} answers version 3\.\S+ half of its answers took less than [\d.]+ ms")
        self.etcd.kill()
        self.shown("etcd is away", reached=0)
        what, cure = self.advice(node)[0]
        self.assertEqual(what, "does not answer")
        self.assertIn("start etcd there", cure)


if __name__ == "__main__":
    unittest.main()
