"""The request @report counts all meters of a call."""

import time

from support.call_reports import report, report_arguments
from support.guards import request
from support.harness import ServerTest

MINUTES, PREPAID = "minutes,of=201,per=month", "prepaid,of=201"


def total(node, quota):
    return int(request(node, f"get,{quota},meter=counted")["TALLY_TOTAL"])


class Reports(ServerTest):
    def setUp(self):
        super().setUp()
        self.server = self.node().start()

    def test_each_meter_counts_the_started_units_once(self):
        for _ in "12":
            self.assertEqual(report(self.server, "c1", 60.001, MINUTES, PREPAID, "talk"), "FINAL")
        report(self.server, "c2", 0, MINUTES)
        report(self.server, "c3", 4.2, PREPAID, unit=1)
        self.assertEqual([total(self.server, quota) for quota in (MINUTES, PREPAID, "talk")], [3, 7, 2])

    def test_the_statement_has_the_details(self):
        report(self.server, "c1", 125, MINUTES + ",soft-max=500", route="abroad", number="0044201", cdr="17988.42")
        self.assertRegex(self.server.ctl("statement", "minutes", "--of", "201").stdout, "0044201.*17988.42")
        self.assertIn("500", self.server.ctl("quotas", "minutes").stdout)

    def test_a_date_in_the_name_is_that_of_the_hangup(self):
        ago = 3 * 86400
        report(self.server, "c1", 5, "talk-%Y%m%d", ago=ago)
        self.assertEqual(total(self.server, time.strftime("talk-%Y%m%d", time.localtime(time.time() - ago))), 1)

    def test_an_invalid_meter_is_denied_and_the_others_count(self):
        self.assertEqual(report(self.server, "c1", 5, "minutes,of=201,per=year", PREPAID), "DENIED")
        self.assertEqual(total(self.server, PREPAID), 1)

    def test_an_incomplete_report_is_denied(self):
        for arguments in ":call,id=c1,length=5", f":call,id=c1,:meter,{PREPAID},unit=60", f":meter,{PREPAID},unit=60":
            self.assertEqual(request(self.server, f"@report,{arguments}")["TALLY_STATUS"], "DENIED")
        self.assertEqual(total(self.server, PREPAID), 0)

    def test_a_report_that_a_downgraded_include_file_sends_to_count_is_the_same(self):
        arguments = report_arguments("c1", 5, MINUTES, PREPAID)
        for line in f"count,{arguments.rpartition(',:call')[0]}", f"@report,{arguments}":
            self.assertEqual(request(self.server, line)["TALLY_STATUS"], "FINAL")
            self.assertEqual([total(self.server, quota) for quota in (MINUTES, PREPAID)], [1, 1])
