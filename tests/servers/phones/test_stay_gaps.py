"""Every bill of a stay says what the history may lack."""

import json

from support.harness import eventually
from support.itemized_calls import meter
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import TimedTest, intervals

BILLS = ("check-out 201 --id guest", "--json check-out 201 --id guest", "bill --of 201 --stay last",
         "statement --of 201 --stay last", "stays 201")


class StayGaps(TimedTest):
    def test_every_bill_of_a_stay_names_its_outage_once_and_no_other_stays_does(self):
        node = self.timed_node("pbx")
        node.ctl("check-out", "201")
        meter(node, "201", 5, "minutes,per=month")
        node.stop()
        stopped = self.clock.now()
        self.clock.elapse(6 * HOUR)
        node.start()
        eventually(lambda: node.ctl("--json", "gaps").stdout, 30, "the outage is recorded")
        self.clock.elapse(60)
        for command in BILLS:
            (since, until), = intervals("not running", node.ctl(*command.split()).stderr)
            self.assertAlmostEqual(since, stopped, delta=600)
            self.assertAlmostEqual(until, stopped + 6 * HOUR, delta=600)
        stays = map(json.loads, node.ctl("--json", "stays", "201").stdout.splitlines())
        self.assertEqual([len(stay["outages"]) for stay in stays], [0, 1, 0])
        meter(node, "201", 2, "minutes,per=month")
        self.assertEqual(node.ctl("check-out", "201").stderr, "")

    def test_a_check_out_exits_with_4_if_a_limit_has_deleted_calls_of_its_stay(self):
        node = self.timed_node("pbx", "[log]\nerase-history = yes\nkeep-time = 2d")
        node.ctl("check-out", "201")
        meter(node, "201", 40, "minutes,per=month")

        def is_erased():
            self.clock.elapse(DAY)
            node.ctl("count", "hits", check=False)
            return '"minutes":40' not in node.ctl("--json", "stays", "201", check=False).stdout

        eventually(is_erased, 120, "the call is erased")
        for command in BILLS[:2]:
            done = node.ctl(*command.split(), check=False)
            self.assertEqual(done.returncode, 4)
            self.assertIn("the stay has ended, but its bill is incomplete", done.stderr)
        meter(node, "201", 2, "minutes,per=month")
        self.assertIn("2 to bill\n", node.ctl("check-out", "201").stdout)
