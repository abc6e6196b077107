"""Tests FINAL numbers (unique across the cluster) on three nodes that share a real etcd."""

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

import pytest

from support.api_client import count
from support.cluster import Member
from support.etcd import SHORT_FINAL_WAIT_SETTING, Etcd
from support.harness import LONG, TALLYCTL, ServerTest, assert_latency, call, eventually, seconds

pytestmark = pytest.mark.cluster

ETCD = "[etcd]\nendpoint = {url}\n"


class Final(ServerTest):
    def start_cluster(self, settings=ETCD + SHORT_FINAL_WAIT_SETTING):
        """Starts etcd and three nodes, and waits until all nodes give FINAL numbers."""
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
        """Verifies each node's log after every test, which proves that no FINAL number was given twice."""
        try:
            for node in self.nodes:
                self.assertIn("OK: ", node.ctl("verify").stdout)
        finally:
            super().tearDown()

    def verify_counts(self, node):
        report = json.loads(node.ctl("--json", "verify").stdout)
        self.assertIsNone(report["doubled"])
        return report["finals"], report["taken_back"]

    def test_callers_of_three_nodes_hear_unique_consecutive_numbers(self):
        nodes, heard = self.start_cluster(), collections.Counter()
        lock = threading.Lock()

        def callers(node):
            for _ in range(30):
                variables = call(node, "count", ["hits"]).variables
                with lock:
                    heard[variables["TALLY_STATUS"], int(variables["TALLY_NUMBER"])] += 1

        threads = [threading.Thread(target=callers, args=(node,)) for node in nodes for _ in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(heard, {("FINAL", number): 1 for number in range(1, 271)})
        for node in nodes:
            eventually(lambda n=node: self.verify_counts(n) == (270, 0), 20, f"{node.name}'s log has all numbers")
            self.assertTrue(node.ctl("verify").stdout.endswith(
                "\nFINAL numbers from etcd: 270 checked, no duplicates\n"))

    def test_a_count_during_a_state_process_restart_also_waits_for_the_first_etcd_response(self):
        node = self.start_cluster()[0]
        state, resume = node.state_pid(), threading.Timer(0.3, self.etcd.go_on)
        self.etcd.stand_still()
        resume.start()
        os.kill(state, signal.SIGKILL)
        variables = node.count("hits")
        resume.join()
        self.assertEqual((variables["TALLY_STATUS"], variables["TALLY_NUMBER"]), ("FINAL", "1"))

    def test_a_terminating_state_process_waits_for_the_numbers_it_has_claimed(self):
        node = self.start_cluster()[0]
        self.assertEqual(node.count("hits")["TALLY_NUMBER"], "1")
        timers = [threading.Timer(0.1, os.kill, [node.state_pid(), signal.SIGTERM]),
                  threading.Timer(0.3, self.etcd.go_on)]
        self.etcd.stand_still()
        for timer in timers:
            timer.start()
        variables = node.count("hits")
        for timer in timers:
            timer.join()
        self.assertEqual((variables["TALLY_STATUS"], variables["TALLY_NUMBER"]), ("FINAL", "2"))

    def test_a_number_released_by_a_correction_is_reissued_and_verify_reports_it(self):
        nodes = self.start_cluster()
        self.assertEqual([int(node.count("hits")["TALLY_NUMBER"]) for node in nodes], [1, 2, 3])
        nodes[0].ctl("add", "hits", "-2", "--reason", "a mistake")
        self.assertEqual([int(node.count("hits")["TALLY_NUMBER"]) for node in nodes], [2, 3, 4])
        for node in nodes:
            eventually(lambda n=node: self.verify_counts(n) == (6, 2), 20, f"{node.name}'s log has all numbers")
            self.assertIn("corrections took back 2 numbers", node.ctl("verify").stdout)

    def test_the_same_id_sent_to_three_nodes_concurrently_counts_once_and_gets_one_number(self):
        nodes, ids = self.start_cluster(), 10000 if LONG else 200
        heard = [[] for _ in nodes]
        together = threading.Barrier(len(nodes), timeout=seconds(60))

        def caller(node, results):
            for i in range(ids):
                together.wait()
                results.append(call(node, "count", ["hits", f"id=call-{i}"]).variables)

        threads = [threading.Thread(target=caller, args=pair) for pair in zip(nodes, heard)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        numbers = [{(variables["TALLY_STATUS"], variables["TALLY_NUMBER"]) for variables in same}
                   for same in zip(*heard)]
        self.assertEqual([len(distinct) for distinct in numbers], [1] * ids)
        self.assertEqual(set().union(*numbers), {("FINAL", str(number)) for number in range(1, ids + 1)})
        for node in nodes:
            eventually(lambda n=node: n.total("hits") == ids, 20, f"{node.name} has each count once")
            eventually(lambda n=node: self.verify_counts(n) == (ids, 0), 20, f"{node.name}'s log has all numbers")

    def test_a_retry_on_another_node_returns_the_original_number_after_the_first_node_died(self):
        nodes = self.start_cluster()
        variables = call(nodes[0], "count", ["hits", "id=call"]).variables
        nodes[0].kill()
        self.assertEqual(call(nodes[1], "count", ["hits"]).variables["TALLY_NUMBER"], "2")
        again = call(nodes[2], "count", ["hits", "id=call"]).variables
        self.assertEqual([again[name] for name in ("TALLY_STATUS", "TALLY_NUMBER")], ["FINAL", "1"])
        self.assertEqual(again["TALLY_NUMBER"], variables["TALLY_NUMBER"])
        nodes[0].start()
        for node in nodes:
            eventually(lambda n=node: n.total("hits") == 2, 20, f"{node.name} has each count once")

    def test_a_count_can_set_its_own_wait_time_and_late_policy(self):
        # The configured wait exceeds the caller's timeout, so a call fails if its wait= is ignored.
        nodes = self.start_cluster(ETCD + "wait = 60s\n[fastagi]\nanswer-time = 90s\n")
        self.etcd.stand_still()
        begun = time.monotonic()
        variables = call(nodes[0], "count", ["hits", "wait=0s"]).variables
        self.assertEqual((variables["TALLY_STATUS"], variables["TALLY_NUMBER"]), ("PROVISIONAL", "1"))
        assert_latency(time.monotonic() - begun, 1)
        variables = call(nodes[1], "count", ["hits", "wait=500ms", "late=fail"]).variables
        self.assertEqual((variables["TALLY_STATUS"], variables["TALLY_NUMBER"]), ("UNKNOWN", ""))
        self.assertEqual(variables["TALLY_ERROR"], "etcd did not answer in time, so this count has no FINAL number")
        self.assertGreater(time.monotonic() - begun, 0.5)
        self.assertEqual(call(nodes[1], "count", ["hits", "wait=soon"]).variables["TALLY_STATUS"], "ERROR")

    def test_a_maximum_gives_no_provisional_number_and_wastes_none_once_etcd_is_known_to_fail(self):
        node = self.start_cluster(ETCD)[0]
        self.etcd.stand_still()

        def status(*words):
            return call(node, "count", [*words, "wait=300ms"]).variables["TALLY_STATUS"]
        self.assertIn(status("early", "max=500"), ("UNKNOWN", "UNAVAILABLE"))
        eventually(lambda: status("early", "max=500") == "UNAVAILABLE", 60, "the node knows that etcd fails")
        self.assertEqual((status("tickets", "max=5"), node.total("tickets")), ("UNAVAILABLE", 0))
        self.assertEqual((status("tickets", "max=5", "late=provisional"), status("hits")), ("PROVISIONAL",) * 2)
        self.assertIn("late=provisional", node.ctl("count", "tickets", "--max", "5", check=False).stderr)
        self.assertEqual(node.ctl("count", "tickets", "--max", "5", "--late", "provisional").stdout, "2\n")

    def test_a_report_leaves_out_a_count_that_has_lost_the_race_for_the_last_numbers(self):
        nodes = self.start_cluster(ETCD)
        for node in nodes:
            node.ctl("count", "other")
        for show in (f"seats-{number}" for number in range(30)):
            with concurrent.futures.ThreadPoolExecutor(3) as pool:
                calls = pool.map(lambda node, s=show: call(node, "count", [s, "by=2", "max=2"]), nodes)
                statuses = sorted(each.variables["TALLY_STATUS"] for each in calls)
            self.assertEqual(statuses, ["DENIED", "DENIED", "FINAL"])
            if max(node.total(show) for node in nodes) > 2:
                break
        else:
            self.fail("no two calls have raced")

        def amounts(node, *command):
            rows = node.ctl("--json", *command, check=False).stdout.splitlines()
            return sum(json.loads(row)["amount"] for row in rows)
        for node in nodes:
            eventually(lambda n=node: amounts(n, "report", show) == 2 < amounts(n, "export", "--counter", show) ==
                       n.total(show), 20, "the report has the granted count, and the export the total")

    def logged_finals(self, node, *args):
        """Returns {tag: FINAL number} from the node's log, read with this tallyctl command (default: log)."""
        lines = node.ctl("--json", *(args or ("log",))).stdout.splitlines()
        return {line["tag"]: line["final"] for line in map(json.loads, lines)}

    def test_each_node_s_log_has_the_number_that_each_caller_heard(self):
        nodes, heard = self.start_cluster(), {}

        def callers(node, name):
            for i in range(20):
                tag = f"{node.name}{name}{i}"
                variables = call(node, "count", ["hits" if i % 3 else "votes", f"tag={tag}"]).variables
                heard[tag] = int(variables["TALLY_NUMBER"])

        threads = [threading.Thread(target=callers, args=(node, name)) for node in nodes for name in "xyz"]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(len(heard), 180)
        for node in nodes:
            eventually(lambda n=node: self.logged_finals(n) == heard, 20, f"{node.name}'s log has all numbers")
            self.assertEqual(self.logged_finals(node, "export"), heard)
            last = self.logged_finals(node, "log", "--limit", "5")
            self.assertEqual((len(last), last.items() - heard.items()), (5, set()))
            text = [line.split() for line in node.ctl("log").stdout.splitlines()]
            self.assertEqual({line[-1]: (int(line[-3]), line[-2]) for line in text},
                             {tag: (number, "FINAL") for tag, number in heard.items()})

    def test_an_export_includes_the_final_numbers_of_callers_who_are_still_waiting(self):
        nodes = self.start_cluster()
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
                         {node.name: (variables["TALLY_NUMBER"], "FINAL") for node, variables in zip(nodes, heard)})

    def test_a_correction_does_not_require_a_final_number(self):
        nodes = self.start_cluster(ETCD + "wait = 9s\nlate = fail\n")
        self.etcd.stand_still()
        totals = os.path.join(self.folder, "totals.csv")
        with open(totals, "w", encoding="utf-8") as file:
            file.write("".join(f"c{i},{i}\n" for i in range(1, 21)))
        self.assertIn("\n20 changed, 0 unchanged, 0 refused.\n", nodes[0].ctl("import", "--yes", totals).stdout)
        self.assertIn("the total was 20 and is now 7 (PROVISIONAL)", nodes[0].ctl("set", "c20", "7").stdout)

    def test_a_count_made_while_etcd_was_down_gets_its_final_number_after_a_restart(self):
        nodes = self.start_cluster(ETCD)
        self.assertEqual(nodes[0].count("hits")["TALLY_NUMBER"], "1")
        self.etcd.kill()
        shop = count(os.path.join(nodes[0].state, "ipc", "control"), "shop", "one", wait=1000)
        self.assertEqual(shop.get("status"), "PROVISIONAL", "a program that waits for less than its node gets a number")
        self.assertEqual(self.count_late(nodes[0]), ("PROVISIONAL", "2"))
        os.kill(nodes[0].state_pid(), signal.SIGKILL)
        self.etcd.start()
        other = eventually(lambda: self.count_if_final(nodes[1], "id=other"), 20, "numbers are FINAL again")
        eventually(lambda: self.count_late(nodes[0])[0] == "FINAL", 20, "the late count has its number")
        late = self.count_late(nodes[0])[1]
        self.assertEqual({late, other["TALLY_NUMBER"]}, {"2", "3"})
        for node in nodes:
            eventually(lambda n=node: self.logged_finals(n).get("late") == int(late), 20,
                       f"{node.name} logs the late number")

    def count_late(self, node):
        """Submits or retries the count with id "late", which counts only once. Returns (status, number)."""
        variables = call(node, "count", ["hits", "id=late", "tag=late"]).variables
        return variables["TALLY_STATUS"], variables["TALLY_NUMBER"]

    def test_after_etcd_is_wiped_status_suggests_the_fix_and_no_number_is_given_twice(self):
        nodes = self.start_cluster(ETCD)
        numbers = [int(node.count("hits")["TALLY_NUMBER"]) for node in nodes]
        self.etcd.kill()
        shutil.rmtree(self.etcd.settings["data-dir"])
        self.etcd.start()
        eventually(lambda: nodes[0].status()["etcd"]["doubt"], 20, "the loss is noticed")
        self.assertIn("run tallyctl epoch", " ".join(nodes[0].ctl("status", check=False).stdout.split()))
        self.assertEqual(nodes[0].count("hits")["TALLY_STATUS"], "PROVISIONAL")
        nodes[1].ctl("epoch")
        for node in nodes:
            eventually(lambda n=node: n.status()["numbers"] == "FINAL", 20, f"{node.name} gives FINAL numbers again")
            numbers.append(int(node.count("hits")["TALLY_NUMBER"]))
        self.assertEqual(numbers, [1, 2, 3, 5, 6, 7], "4 was PROVISIONAL")

    def test_epoch_changes_nothing_while_numbers_are_final_and_a_node_is_down(self):
        a, _, c = self.start_cluster()
        for node in self.nodes:
            eventually(lambda n=node: self.count_if_final(n), 20, f"{node.name} gives a FINAL number")
        epoch = a.status()["etcd"]["epoch"]
        c.stop()
        eventually(lambda: '"connected":false' in a.ctl("--json", "peers", check=False).stdout, 20, "c is missed")
        eventually(lambda: self.count_if_final(a), 20, "numbers are FINAL without c")
        done = a.ctl("epoch", check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("needs every node, and c is unreachable", done.stderr)
        self.assertEqual(a.status()["etcd"]["epoch"], epoch)

    def count_if_final(self, node, *args):
        variables = call(node, "count", ["hits", *args]).variables
        return variables if variables["TALLY_STATUS"] == "FINAL" else None
