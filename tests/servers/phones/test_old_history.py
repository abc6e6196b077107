"""A task reads only the time that it concerns, and has the same result as if it had read the whole log."""

import json
import os
import resource
import subprocess
from pathlib import Path

from support.harness import BIN, Node, ServerTest, free_port, run
from support.http_api import api_settings, request, token, wait_serving
from support.itemized_calls import meter
from support.made_history import make_history
from support.shifted_clock import DAY
from support.timed_nodes import TimedTest, iso


def rows(result):
    return [json.loads(line) for line in result.stdout.splitlines()]


class MadeHotel(ServerTest):
    """It has about 25 segments."""

    def setUp(self):
        super().setUp()
        self.port = free_port()
        self.server = Node(os.path.join(self.folder, "hotel"),
                           scripts=api_settings(self.port, token("desk", read="*", history="*")))
        self.nodes.append(self.server)
        self.server.env = dict(os.environ, TZ="UTC0")
        self.months = make_history(self.server.state, "hotel", 330, 200)
        self.server.start()
        wait_serving(self.port)

    def ctl(self, *words):
        return run(os.path.join(BIN, "tallyctl"), "-c", self.server.conf, "--json", *words, env=self.server.env)

    def get(self, path):
        response = request(self.port, "GET", f"/v1/{path}", secret="secret-of-desk")
        self.assertEqual(response.code, 200, response.text)
        return response.json

    def damage_end(self, index):
        """A reader that follows the chain through this retained segment loses all history before it."""
        path = sorted(Path(self.server.state, "log").glob("*.old"))[index]
        with path.open("r+b") as segment:
            segment.seek(len(path.read_bytes().rstrip(b"\0")) - 10)
            segment.write(b"damaged")

    def test_bills_and_stays_need_only_the_segments_of_their_time(self):
        stays = self.get("phone/stays?phone=101")["stays"]
        self.damage_end(-9)
        self.assertLess(len(rows(run(os.path.join(BIN, "tallyctl"), "-c", self.server.conf, "--json", "stays", "101",
                                     check=False))), len(stays) - 20)

        month, minutes = list(self.months.items())[1]
        result, response = self.ctl("bill", "--month", month), self.get(f"bill?month={month}")
        self.assertEqual((rows(result)[-1]["minutes"], response["total"]["minutes"]), (minutes, minutes))
        self.assertEqual((response["checked_out"]["minutes"], response.get("warnings")), (minutes, None))
        self.assertEqual(result.stderr, f"tallyctl: check-outs have already billed {minutes} of the {minutes} "
                                        "minutes to bill\n")
        for stay in stays[3], stays[-15], stays[-2], stays[-1]:
            self.assertEqual(self.get(f"statements/minutes?of=101&stay={stay['id']}")["stay"], stay)
            total = rows(self.ctl("bill", "--of", "101", "--stay", stay["id"]))[-1]
            self.assertEqual(total["minutes"], stay["minutes"])
        for count in 1, 2, 6:
            since = iso(stays[count]["until_ms"] // 1000 + 1)
            self.assertEqual(self.get(f"phone/stays?phone=101&since={since}")["stays"], stays[:count])
            self.assertEqual(rows(self.ctl("stays", "101", "--since", since)), stays[:count])

    def test_activity_finds_an_older_value_on_request_and_bills_need_few_descriptors(self):
        self.ctl("phone", "101", "--label", "Second label")
        path = "events?name=phone-labels&since=31d&previous=true"
        (near,), (far,) = (self.get(each)["events"] for each in (f"{path}&previous_since=31d", path))
        self.assertEqual((near.get("previous"), near.get("previous_unknown")), (None, True))
        self.assertEqual((far.get("previous"), far.get("previous_unknown")), ({"text": "First label"}, None))

        self.server.stop()  # Without the stored notes, the search for check-outs opens all later segments.
        words = [os.path.join(BIN, "tallyctl"), "-c", self.server.conf, "bill", "--until", list(self.months)[5]]
        usual, limited = (subprocess.run(words, capture_output=True, check=False, preexec_fn=prepare) for prepare in (
            None, lambda: resource.setrlimit(resource.RLIMIT_NOFILE, (24, 24))))
        self.assertEqual((limited.returncode, limited.stdout, limited.stderr), (0, usual.stdout, usual.stderr))


class UnusualHistory(TimedTest):
    def setUp(self):
        super().setUp()
        self.server = self.timed_node("pbx")

    def talk(self, minutes):
        meter(self.server, "201", minutes, "minutes,per=month", route="national")

    def pass_days(self, days, segments=1):
        for _ in range(segments):
            self.clock.set(self.clock.now() + days * DAY // segments)
            self.server.log_other_traffic(4000)
            self.server.ctl("checkpoint")

    def test_an_old_month_has_the_calls_of_a_clock_that_was_set_back_into_it(self):
        november = self.clock.now()
        self.talk(1)
        self.pass_days(200, 8)
        later = self.clock.now()
        self.clock.set(november + DAY)
        self.pass_days(1)
        self.talk(2)
        self.clock.set(later)
        self.pass_days(40, 5)
        self.assertEqual(rows(self.server.ctl("--json", "bill", "--month", "2037-11"))[-1]["minutes"], 3)

    def test_a_long_stay_is_whole_even_if_a_check_out_was_undone_months_later(self):
        self.server.ctl("check-out", "201")
        self.talk(1)
        self.pass_days(100, 4)
        during = iso(self.clock.now())
        self.talk(2)
        self.server.ctl("check-out", "201")
        self.pass_days(100, 5)
        self.server.ctl("check-out", "201", "--undo")
        for minutes in 4, 8, 16:
            self.talk(minutes)
            self.server.ctl("check-out", "201")
            self.pass_days(20)
        self.assertEqual(rows(self.server.ctl("--json", "bill", "--of", "201", "--stay", during))[-1]["minutes"], 7)
