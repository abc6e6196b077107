"""@check with admit= returns a call's meters, and counts the call toward the caps."""

from support.call_reports import report
from support.guards import request
from support.harness import ServerTest
from support.phones import causes, request_ruling

MINUTES = "minutes,of=201,per=month"


class Admission(ServerTest):
    def setUp(self):
        super().setUp()
        self.server = self.node().start()

    def check(self, *options, phone="201", **settings):
        arguments = (*options, f"phone={phone}", "route=national", "dialed=030", "admit=60", "slot=m1", "bill=national",
                     "charge=1")
        return request_ruling(self.server, "@check", arguments, {"MONTHLY_CALLS": "9", **settings})

    def calls(self):
        return int(request(self.server, "get,outbound,of=201,per=month,meter=counted")["TALLY_TOTAL"])

    def test_the_meter_has_the_time_that_running_calls_have_left(self):
        report(self.server, "c1", 120, MINUTES)
        request(self.server, f"@left,:meter,{MINUTES},unit=60,id=c2,max=10,:call,elapsed=61000")
        results = self.check("meters=talk_&minutes_month", MONTHLY_MINUTES="10", BILL_NUMBERS="yes")
        self.assertEqual(results["_TALLY_METER_minutes_month"],
                         ",60,360,,minutes~of=201~per=month,!soft-max=10,~max=10,030,[national]")
        self.assertEqual([results[name] for name in ("_TALLY_METERS", "TALLY_STATUS", "TALLY_COUNTED")],
                         ["minutes_month&talk_", "FINAL", "1"])
        self.assertEqual(self.calls(), 1)

    def test_a_huge_maximum_gives_the_longest_cut_off(self):
        meter = self.check(MONTHLY_MINUTES="999999999")["_TALLY_METER_minutes_month"]
        self.assertEqual(meter.split(",")[2], "1999980")

    def test_a_call_without_minutes_is_refused_and_not_counted(self):
        report(self.server, "c1", 120, MINUTES)
        self.assertEqual(self.check(MONTHLY_MINUTES="2"), {"TALLY_RULING": "no-minutes"})
        self.assertEqual((causes(self.server, "201"), self.calls()), (["no-minutes"], 0))

    def test_a_call_without_a_phone_has_no_maximum_and_no_credit(self):
        meter = self.check(phone="no-phone", MONTHLY_MINUTES="2")["_TALLY_METER_minutes_month"]
        self.assertEqual(meter, ",60,0,,minutes~of=no-phone~per=month,,,,[national]")
        self.assertEqual(self.check(phone="no-phone", PREPAID="no-phone")["TALLY_RULING"], "no-credit")

    def test_a_failover_and_a_free_route_get_no_meter_and_are_not_counted(self):
        for results in (self.check("admit=0", "charge=0", MONTHLY_MINUTES="2"),
                        self.check(MONTHLY_MINUTES="2", FREE_ROUTES="national")):
            self.assertEqual((results["TALLY_STATUS"], results.get("_TALLY_METERS")), ("FINAL", None))
        self.assertEqual(self.calls(), 0)

    def test_a_slot_that_asterisk_would_evaluate_is_an_error(self):
        self.assertEqual(request(self.server, "@check,phone=201,admit=60,slot=a)}${B")["TALLY_STATUS"], "ERROR")
