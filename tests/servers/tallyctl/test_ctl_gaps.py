"""`tallyctl gaps` lists a node's gaps, and ends those that the operator has dealt with."""

import re
from pathlib import Path

from support.harness import eventually, free_port
from support.http_api import api_settings, request, token, wait_serving
from support.merging_sites import MergeTest, bill, start_doomed_merge
from support.recorded_gaps import GapsTest, dismiss, gaps
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import NOVEMBER, iso, wait_in_sync


class SingleNode(GapsTest):
    def test_a_gap_is_listed_with_its_cause_time_names_and_remedy(self):
        node = self.restored()
        gap, = gaps(node)
        self.assertEqual((gap["cause"], gap["names"], gap["inherited"], gap["dismissible"]),
                         ("restore", [{"kind": "*", "name": "*"}], False, True))
        self.assertAlmostEqual((gap["until_ms"] - gap["since_ms"]) / 1000, HOUR, delta=120)
        self.assertRegex(node.ctl("gaps").stdout,
                         rf"(?s)^{gap['id']}  restore from 2037-11-02 09:.* to 2037-11-02 10:.*all names.*CDRs"
                         rf".*tallyctl gaps --dismiss {gap['id']}\n$")
        self.assertRegex(node.ctl("gaps", "--format", "csv").stdout,
                         rf"^id,cause,since,until,names,remedy\s+{gap['id']},restore,2037")
        self.assertIn("run: tallyctl gaps", self.bill(node).warnings)
        node.stop()
        self.assertIn(gap, gaps(node))
        self.assertEqual(node.ctl("gaps", "--dismiss", gap["id"], check=False).returncode, 3)

    def test_a_dismissal_holds_in_the_api_a_restart_a_backup_and_a_restore(self):
        node, port = self.restored(), free_port()
        node.peer_sections = api_settings(port, token("all", read="*", history="*"))
        node.configure()
        node.restart()
        wait_serving(port)

        def is_incomplete():
            return request(port, "GET", f"/v1/reports/minutes?since={iso(NOVEMBER)}",
                           secret="secret-of-all").json["incomplete"]

        gap, = gaps(node)
        self.assertTrue(is_incomplete())
        self.assertEqual(dismiss(node, "restore"), f"Dismissed {gap['id']}.\n")
        self.assertFalse(is_incomplete())
        self.assertIn("has no gap", node.ctl("gaps", "--dismiss", gap["id"], check=False).stderr)
        node.restart()
        self.assertEqual(node.ctl("gaps").stdout, "this node has recorded no gap\n")
        backup = node.back_up()
        for where in node, backup:
            self.assert_complete(where)
        self.elapse(HOUR, node)
        node.stop()
        node.restore(backup)
        self.assert_complete(node.start())
        self.assertGreater(gaps(node, "restore")[0]["since_ms"], gap["until_ms"])

    def test_a_dismissed_gap_returns_if_it_grows(self):
        node = self.restored()
        gap, = gaps(node)
        dismiss(node, "restore")
        path = Path(node.file("gaps"))
        path.write_text(path.read_text(encoding="ascii").replace(str(gap["until_ms"]), str(gap["until_ms"] + 1)),
                        encoding="ascii")
        self.assert_gap(node)
        self.assertNotEqual(gaps(node)[0]["id"], gap["id"])

    def test_downtime_can_be_dismissed_but_missing_blocks_and_damage_cannot(self):
        node = self.source(keep_time="31d")
        self.elapse(40 * DAY, node)
        self.age(node)
        eventually(lambda: gaps(node, "missing_blocks"), 30, "the first segment has expired")
        node.stop()
        self.clock.elapse(HOUR)
        dismiss(node.start(), "stopped")
        Path(node.file("log", "gaps-learned")).write_text("restore 1\n", encoding="ascii")
        self.assertIn("log/gaps-learned in the state directory is damaged", self.bill(node).warnings)
        self.assertCountEqual([gap["cause"] for gap in gaps(node)], ["missing_blocks", "unreadable_gaps"])
        for gap in gaps(node):
            done = node.ctl("gaps", "--dismiss", gap["id"], check=False)
            self.assertEqual((done.returncode, gap["dismissible"]), (1, False))
            self.assertIn("cannot be dismissed", done.stderr)


class Joins(GapsTest):
    def test_drop_prints_the_command_that_dismisses_all_its_names(self):
        first, standby = self.machine("first").start(), self.machine("standby").start()
        standby.use("minutes", "299", 1)
        standby.ctl("count", "tests")
        invitation, = re.findall(r"cluster join '?([^\s']+)", first.ctl("cluster", "invite", "--no-install").stdout)
        output = standby.ctl("cluster", "join", invitation, "--no-install", "--drop").stdout
        self.talk(first)
        self.end_period(first, standby)
        self.assert_complete(first)
        self.assertEqual(self.bill(standby).code, 4)
        self.assertEqual(gaps(standby)[0]["names"],
                         [{"kind": "quota", "name": "minutes"}, {"kind": "counter", "name": "tests"}])
        command, = re.findall(r"tallyctl (gaps --dismiss .*)", output)
        self.assertNotIn("first", standby.ctl(*command.split()).stdout)
        self.assertEqual(gaps(standby), [])
        self.assert_complete(standby)


class Merges(MergeTest):
    def test_the_note_of_a_join_is_dismissed_at_all_nodes(self):
        office, branch = self.sites()
        self.join(branch, office, "--add")
        wait_in_sync(office, branch)
        self.assertEqual(bill(office), (60, 4))
        for gap in gaps(office):
            self.assertEqual((gap["cause"], gap["node"]), ("unmerged", "branch"))
            self.assertIn("at all nodes", office.ctl("gaps", "--dismiss", gap["id"]).stdout)
        wait_in_sync(office, branch)
        self.assertEqual(bill(office), (60, 0))
        self.assertEqual([gap["cause"] for gap in gaps(branch)], ["join"])

    def test_the_node_s_own_unfinished_merge_cannot_be_dismissed(self):
        office, branch = self.sites()
        with start_doomed_merge(branch, 2, *office.invite()) as command:
            command.wait()
        gap, = gaps(branch)
        done = branch.ctl("gaps", "--dismiss", gap["id"], check=False)
        self.assertEqual((gap["cause"], done.returncode), ("merging", 1))
        self.assertIn("tallyctl cluster join --merge", done.stderr)
