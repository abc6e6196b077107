"""What a node tells the guard of a single call."""

import os
import signal

from support.guards import GuardedCall, allowed, request, results_of, used
from support.harness import ServerTest, avoid_midnight, call

UNLIMITED = 2000000


class TimeLeft(ServerTest):
    def setUp(self):
        super().setUp()
        avoid_midnight()
        self.tally = self.node(fastagi="answer-time = 3s").start()

    def lock(self, phone):
        request(self.tally, f"count,toll-fraud,of={phone},max=1,for=3650d")

    def test_one_command_sets_the_deadline_and_the_next_request(self):
        request(self.tally, "count,minutes,of=201,per=month,by=497")
        words = "lock=,:meter,minutes,of=201,per=month,unit=60,max=500,longest=,id=m1,later=1,,:call,elapsed=27004"
        command, = call(self.tally, "@left", words.split(",")).commands
        self.assertEqual(results_of([command]), {"TALLY_END": "179500", "TALLY_NEXT": "57000"})

    def test_a_top_up_extends_a_call_up_to_its_longest_duration(self):
        talking = GuardedCall(self.tally, "prepaid,of=201", "max=0,granted=10,longest=25s", unit=1)
        for expected in 10, 20, 25:
            self.tally.ctl("add", "prepaid", "--of", "201", "--reason", "paid", "--", "-10")
            self.assertEqual(talking.allowed(2), expected)

    def test_the_shortest_of_several_meters_applies(self):
        meters = ":meter,a,of=1,unit=60,id=m1,max=5,:meter,b,unit=1,id=m2,granted={},:meter,c,unit=1,id=m3,granted=0"
        self.assertEqual([allowed(self.tally, meters.format(seconds)) for seconds in (299, 301)], [299, 300])

    def test_the_lock_of_any_of_its_phones_ends_a_call(self):
        self.lock("front desk")
        self.lock("no-phone")
        request(self.tally, "count,toll-fraud,of=201,max=9,for=1h,rolling=yes")
        self.assertEqual(allowed(self.tally, "lock=201&&no-phone&201&front"), UNLIMITED)
        for phones in "front desk", "201&front desk&202", "201,lock=front desk":
            self.assertEqual(allowed(self.tally, f"lock={phones}"), 0)

    def test_an_invalid_meter_keeps_its_grant_and_does_not_lift_a_lock(self):
        arguments = "lock=201,:meter,minutes,for=soon,unit=60,id=m1,max=9,granted=120"
        self.assertEqual(allowed(self.tally, arguments), 120)
        self.tally.wait_log("for=soon: expected a duration")
        self.lock("201")
        self.assertEqual(allowed(self.tally, arguments), 0)

    def test_an_invalid_request_is_an_error(self):
        for line in ("@left,elapsed=soon", "@left,lock=1&2&3&4&5&6&7&8&9", "get,a b,meter=running",
                     "get,minutes,per=day,for=1h,meter=counted"):
            self.assertEqual(request(self.tally, line)["TALLY_STATUS"], "ERROR", line)

    def test_without_a_total_the_deadline_stands(self):
        os.kill(self.tally.state_pid(), signal.SIGSTOP)
        self.assertIsNone(GuardedCall(self.tally, "minutes,of=201", "max=9").allowed())
        self.assertIsNone(used(self.tally, "minutes,of=201"))

    def test_a_caller_cannot_turn_a_get_into_an_admission(self):
        name = "x,of=202,meter=running"
        done = request(self.tally, f"get,minutes,tag={name}", env={"agi_calleridname": name})
        self.assertEqual(done["TALLY_STATUS"], "DENIED")
