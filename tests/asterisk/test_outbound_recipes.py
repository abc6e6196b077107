"""The recipes for outbound routes keep the bounds that deploy/docs/recipes.md states, also for parallel calls."""

import collections
import json
import re

from support.asterisk.dialplans import route_with
from support.asterisk.one_asterisk import AsteriskTest
from support.stopped_clock import StoppedClock

HOUR, DAY = 3600, 86400


class OutboundRecipes(AsteriskTest):
    def use_route(self, text, carrier=" same => n,Hangup()\n", more=""):
        """Routes numbers that begin with 0 through a recipe, to a stand-in for the carrier."""
        route = route_with("_0X.", text).replace("PJSIP/${EXTEN}@trunk1", "Local/${EXTEN}@carrier/n")
        self.use(f"[tally]\n{route}[carrier]\nexten => _0X.,1,NoOp(arrived from ${{CALLERID(num)}})\n{carrier}{more}")

    def arrivals(self, number, calls=1, **env):
        """Places parallel calls, and returns the caller IDs of those that reached the carrier."""
        offset = len(self.log())
        self.rig("call", number, calls, calls, **env)
        return re.findall(r'"arrived from (\w*)"', self.log()[offset:])

    def test_the_carrier_sees_at_most_five_calls_a_second_although_one_is_delayed(self):
        self.use_route("trunk1-rate", """ same => n,GotoIf($["${DELAYED}" = "1"]?record)
 same => n,Set(GLOBAL(DELAYED)=1)
 same => n,Wait(0.15)
 same => n(record),NoOp(arrived at ${STRFTIME(,,%s%3q)})
""")
        self.assertEqual(len(self.arrivals("0301", 8)), 8)
        events = map(json.loads, self.node_.ctl("--json", "log", "--kind", "quota").stdout.splitlines())
        admitted = [event["time_ms"] for event in events]
        arrived = sorted(map(int, re.findall(r'"arrived at (\d+)"', self.log())))
        self.assertGreaterEqual(min(later - earlier for earlier, later in zip(admitted, admitted[1:])), 250)
        delays = [end - start for start, end in zip(admitted, arrived, strict=True)]
        # The manual promises no more on a machine whose delays exceed the margin.
        beyond_margin = max(0, max(delays) - min(delays) - 250)
        self.assertGreaterEqual(min(sixth - first for first, sixth in zip(arrived, arrived[5:])), 1000 - beyond_margin)

    def test_a_number_is_dialed_once_in_24_hours_and_never_while_tally_is_down(self):
        self.node_.stop()
        clock = StoppedClock(self.node_, 1_800_000_000)
        self.node_.start()
        self.use_route("count,attempts")
        self.assertEqual([len(self.arrivals(number, 4)) for number in ("0301234567", "0301234568")], [1, 1])
        clock.set(clock.now + DAY - 1)
        self.assertEqual(self.arrivals("0301234567"), [])
        clock.set(clock.now + 2)
        self.assertEqual(len(self.arrivals("0301234567", 4)), 1)
        self.node_.stop()
        self.assertEqual(self.arrivals("0301234569"), [])

    def test_a_fixed_window_of_seven_days_admits_thirteen_attempts_in_one_day(self):
        self.node_.stop()
        clock = StoppedClock(self.node_, 1_800_000_000)
        self.node_.start()

        def admitted(attempts):
            return sum(self.node_.ctl("count", "weekly", "--of", "0301234567", "--max", "7", "--for", "7d",
                                      check=False).returncode == 0 for _ in range(attempts))
        admitted(1)
        clock.set(clock.now + 7 * DAY - HOUR)
        self.assertEqual(admitted(8), 6)
        clock.set(clock.now + 2 * HOUR)
        self.assertEqual(admitted(8), 7)

    def test_caller_ids_are_used_equally_and_the_first_while_tally_is_down(self):
        self.use_route("count,rotation")
        self.assertEqual(collections.Counter(self.arrivals("0301", 12)),
                         {"12125550101": 4, "12125550102": 4, "12125550103": 4})
        self.node_.stop()
        self.assertEqual(self.arrivals("0301"), ["12125550101"])
