"""FINAL numbers: callers of three nodes that share a real etcd."""

import collections
import concurrent.futures
import csv
import json
import os
import shutil
import signal
import subprocess
import threading
import time
import unittest

from cluster import Member
from etcd import Etcd
from harness import LONG, TALLYCTL, ServerTest, call, eventually, seconds
from api_client import count

ETCD = "[etcd]\nendpoint = {url}\n"


class Final(ServerTest):
    def three(self, settings=ETCD):
        """Three nodes that give FINAL numbers."""
        self.etcd = Etcd(os.path.join(self.folder, "etcd")).start()
        self.addCleanup(self.etcd.kill)
        more = settings.format(url=self.etcd.url)
        nodes = [Member(os.path.join(self.folder, name), name, scripts=more) for name in "abc"]
        self.nodes += nodes
        for node in nodes:
            node.knows(*(other for other in nodes if other is not node))
        for node in nodes:
            node.start()
        for node in nodes:
            eventually(lambda n=node: n.status()["numbers"] == "FINAL", 20, f"{node.name} gives FINAL numbers")
        return nodes

    def tearDown(self):
        """Whatever happened, each node's log proves that no FINAL number was given twice."""
        try:
            for node in self.nodes:
                self.assertIn("good", node.ctl("verify").stdout)
        finally:
            super().tearDown()

    def verified(self, node):
        report = json.loads(node.ctl("--json", "verify").stdout)
        self.assertIsNone(report["doubled"])
        return report["finals"], report["taken_back"]

    def test_callers_of_three_nodes_hear_consecutive_numbers_that_nobody_else_hears(self):
        nodes, heard = self.three(), collections.Counter()
        lock = threading.Lock()

        def callers(node):
            for _ in range(30):
                said = call(node, "count", ["hits"]).variables
                with lock:
                    heard[said["TALLY_STATUS"], int(said["TALLY_NUMBER"])] += 1

        threads = [threading.Thread(target=callers, args=(node,)) for node in nodes for _ in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(heard, {("FINAL", number): 1 for number in range(1, 271)})
        for node in nodes:
            eventually(lambda n=node: self.verified(n) == (270, 0), 20, f"{node.name}'s log has all numbers")
            self.assertTrue(node.ctl("verify").stdout.endswith(
                "\nFINAL numbers from etcd: 270 checked, none was given twice\n"))

    def test_a_count_that_waits_for_the_next_state_process_waits_for_its_first_word_with_etcd_too(self):
        node = self.three()[0]
        state, thaw = node.state_pid(), threading.Timer(0.3, self.etcd.go_on)
        self.etcd.stand_still()
        thaw.start()
        os.kill(state, signal.SIGKILL)
        said = node.count("hits")
        thaw.join()
        self.assertEqual((said["TALLY_STATUS"], said["TALLY_NUMBER"]), ("FINAL", "1"))

    def test_a_state_process_that_is_asked_to_end_waits_for_the_numbers_that_it_has_claimed(self):
        node = self.three()[0]
        self.assertEqual(node.count("hits")["TALLY_NUMBER"], "1")
        timers = [threading.Timer(0.1, os.kill, [node.state_pid(), signal.SIGTERM]),
                  threading.Timer(0.3, self.etcd.go_on)]
        self.etcd.stand_still()
        for timer in timers:
            timer.start()
        said = node.count("hits")
        for timer in timers:
            timer.join()
        self.assertEqual((said["TALLY_STATUS"], said["TALLY_NUMBER"]), ("FINAL", "2"))

    def test_a_number_that_a_correction_took_back_is_given_again_and_verify_says_so(self):
        nodes = self.three()
        self.assertEqual([int(node.count("hits")["TALLY_NUMBER"]) for node in nodes], [1, 2, 3])
        nodes[0].ctl("add", "hits", "-2", "--reason", "a mistake")
        self.assertEqual([int(node.count("hits")["TALLY_NUMBER"]) for node in nodes], [2, 3, 4])
        for node in nodes:
            eventually(lambda n=node: self.verified(n) == (6, 2), 20, f"{node.name}'s log has all numbers")
            self.assertIn("corrections took 2 numbers back", node.ctl("verify").stdout)

    def test_the_same_id_at_three_nodes_at_the_same_moment_counts_once_and_gets_one_number(self):
        nodes, ids = self.three(), 10000 if LONG else 200
        heard = [[] for _ in nodes]
        together = threading.Barrier(len(nodes), timeout=seconds(60))

        def caller(node, said):
            for i in range(ids):
                together.wait()
                said.append(call(node, "count", ["hits", f"id=call-{i}"]).variables)

        threads = [threading.Thread(target=caller, args=pair) for pair in zip(nodes, heard)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        numbers = [{(said["TALLY_STATUS"], said["TALLY_NUMBER"]) for said in same} for same in zip(*heard)]
        self.assertEqual([len(said) for said in numbers], [1] * ids)
        self.assertEqual(set().union(*numbers), {("FINAL", str(number)) for number in range(1, ids + 1)})
        for node in nodes:
            eventually(lambda n=node: n.total("hits") == ids, 20, f"{node.name} has each count once")
            self.assertEqual(self.verified(node), (ids, 0))

    def test_a_caller_whose_node_died_gets_his_number_from_another_one(self):
        nodes = self.three()
        said = call(nodes[0], "count", ["hits", "id=call"]).variables
        nodes[0].kill()
        self.assertEqual(call(nodes[1], "count", ["hits"]).variables["TALLY_NUMBER"], "2")
        again = call(nodes[2], "count", ["hits", "id=call"]).variables
        self.assertEqual([again[name] for name in ("TALLY_STATUS", "TALLY_NUMBER")], ["FINAL", "1"])
        self.assertEqual(again["TALLY_NUMBER"], said["TALLY_NUMBER"])
        nodes[0].start()
        for node in nodes:
            eventually(lambda n=node: n.total("hits") == 2, 20, f"{node.name} has each count once")

    def test_a_count_says_itself_how_long_it_waits_and_what_happens_then(self):
        nodes = self.three()
        self.etcd.stand_still()
        begun = time.monotonic()
        said = call(nodes[0], "count", ["hits", "wait=0s"]).variables
        self.assertEqual((said["TALLY_STATUS"], said["TALLY_NUMBER"]), ("PROVISIONAL", "1"))
        self.assertLess(time.monotonic() - begun, seconds(1))
        said = call(nodes[1], "count", ["hits", "wait=500ms", "late=fail"]).variables
        self.assertEqual((said["TALLY_STATUS"], said["TALLY_NUMBER"]), ("UNKNOWN", ""))
        self.assertEqual(said["TALLY_ERROR"], "etcd did not answer in time, so this count has no FINAL number")
        self.assertGreater(time.monotonic() - begun, 0.5)
        self.assertEqual(call(nodes[1], "count", ["hits", "wait=soon"]).variables["TALLY_STATUS"], "ERROR")

    def finals(self, node, *words):
        """The FINAL number of each tag, as the node's log has it."""
        lines = node.ctl("--json", *(words or ("log",))).stdout.splitlines()
        return {line["tag"]: line["final"] for line in map(json.loads, lines)}

    def test_each_node_s_log_has_the_number_that_each_caller_heard(self):
        nodes, heard = self.three(), {}

        def callers(node, name):
            for i in range(20):
                tag = f"{node.name}{name}{i}"
                said = call(node, "count", ["hits" if i % 3 else "votes", f"tag={tag}"]).variables
                heard[tag] = int(said["TALLY_NUMBER"])

        threads = [threading.Thread(target=callers, args=(node, name)) for node in nodes for name in "xyz"]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(len(heard), 180)
        for node in nodes:
            eventually(lambda n=node: self.finals(n) == heard, 20, f"{node.name}'s log has all numbers")
            self.assertEqual(self.finals(node, "export"), heard)
            last = self.finals(node, "log", "--limit", "5")
            self.assertEqual((len(last), last.items() - heard.items()), (5, set()))
            text = [line.split() for line in node.ctl("log").stdout.splitlines()]
            self.assertEqual({line[-1]: (int(line[-3]), line[-2]) for line in text},
                             {tag: (number, "FINAL") for tag, number in heard.items()})

    def test_an_export_has_the_numbers_that_callers_hear_also_of_those_who_still_wait(self):
        nodes = self.three()
        self.etcd.stand_still()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            callers = [pool.submit(call, node, "count", ["hits", f"tag={node.name}"]) for node in nodes]
            eventually(lambda: nodes[0].total("hits") == 3, 20, "all are counted, and wait for their numbers")
            with subprocess.Popen(["stdbuf", "-oL", TALLYCTL, "-d", nodes[0].state, "export"],
                                  stdout=subprocess.PIPE, text=True) as export:
                columns = export.stdout.readline().strip().split(",")
                self.etcd.go_on()
                rows = list(csv.DictReader(export.stdout, columns))
            heard = [caller.result().variables for caller in callers]
        self.assertEqual({row["tag"]: (row["number"], row["numbers"]) for row in rows},
                         {node.name: (said["TALLY_NUMBER"], "FINAL") for node, said in zip(nodes, heard)})

    def test_who_corrects_a_total_needs_no_final_number(self):
        nodes = self.three(ETCD + "wait = 9s\nlate = fail\n")
        self.etcd.stand_still()
        totals = os.path.join(self.folder, "totals.csv")
        with open(totals, "w", encoding="utf-8") as file:
            file.write("".join(f"c{i},{i}\n" for i in range(1, 21)))
        self.assertIn("\n20 changed, 0 unchanged, 0 refused.\n", nodes[0].ctl("import", "--yes", totals).stdout)
        self.assertIn("the total was 20 and is now 7 (PROVISIONAL)", nodes[0].ctl("set", "c20", "7").stdout)

    def test_a_count_that_etcd_missed_gets_its_number_after_a_restart(self):
        nodes = self.three()
        self.assertEqual(nodes[0].count("hits")["TALLY_NUMBER"], "1")
        self.etcd.kill()
        shop = count(os.path.join(nodes[0].state, "ipc", "control"), "shop", "one", wait=1000)
        self.assertEqual(shop.get("status"), "PROVISIONAL", "a program that waits for less than its node gets a number")
        self.assertEqual(self.late(nodes[0]), ("PROVISIONAL", "2"))
        os.kill(nodes[0].state_pid(), signal.SIGKILL)
        self.etcd.start()
        other = eventually(lambda: self.final(nodes[1]), 20, "numbers are FINAL again")
        eventually(lambda: self.late(nodes[0])[0] == "FINAL", 20, "the late count has its number")
        late = self.late(nodes[0])[1]
        self.assertEqual({late, other["TALLY_NUMBER"]}, {"2", "3"})
        for node in nodes:
            eventually(lambda n=node: self.finals(n).get("late") == int(late), 20, f"{node.name} logs the late number")

    def late(self, node):
        """One count, however often it is asked for."""
        said = call(node, "count", ["hits", "id=late", "tag=late"]).variables
        return said["TALLY_STATUS"], said["TALLY_NUMBER"]

    def test_after_etcd_was_emptied_status_says_what_to_do_and_no_number_comes_twice(self):
        nodes = self.three()
        said = [int(node.count("hits")["TALLY_NUMBER"]) for node in nodes]
        self.etcd.kill()
        shutil.rmtree(self.etcd.settings["data-dir"])
        self.etcd.start()
        eventually(lambda: nodes[0].status()["etcd"]["doubt"], 20, "the loss is noticed")
        self.assertIn("run tallyctl epoch", " ".join(nodes[0].ctl("status", check=False).stdout.split()))
        self.assertEqual(nodes[0].count("hits")["TALLY_STATUS"], "PROVISIONAL")
        nodes[1].ctl("epoch")
        for node in nodes:
            eventually(lambda n=node: n.status()["numbers"] == "FINAL", 20, f"{node.name} gives FINAL numbers again")
            said.append(int(node.count("hits")["TALLY_NUMBER"]))
        self.assertEqual(said, [1, 2, 3, 5, 6, 7], "4 was PROVISIONAL")

    def final(self, node):
        said = node.count("hits")
        return said if said["TALLY_STATUS"] == "FINAL" else None


if __name__ == "__main__":
    unittest.main()
