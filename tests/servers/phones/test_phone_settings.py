"""Manual locks, stored allowances, and the list of phones."""

import json
import os
import pwd
import re
import time

import pytest

from support.front_desk import FrontDesk, wait_for_terms
from support.guards import allowed, results_of
from support.harness import Call, Caller, ServerTest, answer_of, call, eventually
from support.http_api import token
from support.limit_callers import LimitCall
from support.phones import describe, lock, locked, refuse_time
from support.shifted_clock import DAY, ShiftedClock


def check(node, *args, **settings):
    """Returns the variables that @check sets."""
    result = Call()
    with Caller(node, "@check", args) as caller:
        for command in iter(caller.command, None):
            result.heard(command)
            values = [settings.get(name, "") for name in re.findall(r"\{TALLY_(\w+)\}\|", command)]
            caller.reply(f"200 result=1 ({'|'.join(values)}|)" if values else answer_of(command))
    return results_of(result.commands)


@pytest.mark.sanitized
class Settings(FrontDesk):
    tokens = token("desk", read="TALLY_lock", write="TALLY_lock", history="TALLY_lock") + token("other", read="other")

    def changes(self, **options):
        events = self.http("GET", "events?kind=note&fold=true&previous=true", **options)["events"]
        self.assertEqual([each for each in events if each.keys() & {"text", "previous", "run"}], [])
        return [(each["phone_change"]["action"], each["phone_change"]["by"]) for each in reversed(events)]

    def test_a_manual_lock_refuses_and_ends_calls_without_a_fraud_cap(self):
        self.dial("Lobby")
        self.assertEqual(self.server.ctl("lock", "Lobby").stderr, "")
        self.dial("LOBBY", outcome="locked", BARRED="barred")
        self.assertEqual(check(self.server, "phone=202", "others=Lobby", PREPAID="9"), {"TALLY_RULING": "locked"})
        self.assertEqual([allowed(self.server, each) for each in ("lock=,manual=202&Lobby", "lock=Lobby")], [0, 0])
        self.assertEqual((locked(self.server), self.http("GET", "refusals")["refusals"]), ({}, []))
        self.assertIn("phones --locked", self.server.ctl("locks").stdout)
        self.assertRegex(shown := self.server.ctl("phone", "Lobby").stdout, "(?s)Locked by .*Locked manually")
        self.assertNotIn("fraud", shown)
        self.server.ctl("unlock", "Lobby")
        self.dial("Lobby")
        user = pwd.getpwuid(os.geteuid()).pw_name
        self.assertEqual(self.changes(), [("lock", user), ("unlock", user)])

    def test_every_rule_enforces_a_fraud_lock_but_only_a_meter_or_a_fraud_cap_starts_a_guard(self):
        lock(self.server, "209")
        for settings, locks in (({"FRAUD_CAP": "9,for=1h"}, "201&202"), ({"MONTHLY_CALLS": "9"}, None),
                                ({"PREPAID": "201", "FREE_ROUTES": "local"}, None),
                                ({"MONTHLY_MINUTES": "unlimited"}, "201&202")):
            ruling = check(self.server, "phone=201", "others=202", "route=local", **settings)
            self.assertEqual(ruling.get("_TALLY_LOCK"), locks)
            self.assertEqual(check(self.server, "phone=209", **settings), {"TALLY_RULING": "locked"})
        wait_for_terms(self.server, "201", minutes="unlimited")
        self.assertEqual(self.phone("201")["summary"], "Unlimited minutes, 0 used")
        self.assertEqual(self.server.ctl("locks").stderr, "")
        self.assertEqual([allowed(self.server, each) for each in ("lock=209", "lock=,manual=209")], [0, 0])

    def test_an_unlock_lifts_only_the_lock_that_was_shown_and_permitted(self):
        path = "phone/lock?phone=201"
        lock(self.server, "201")
        self.assertEqual([self.http("PUT", path, user="desk")["changed"] for _ in range(2)], [True, False])
        since = self.phone("201", user="desk")["manual_lock"]["since_ms"]
        self.http("DELETE", f"{path}&kind=manual&since_ms={since - 1}", code=409)
        self.http("DELETE", f"{path}&kind=fraud", code=403, user="desk")
        for options in "kind=both", f"since_ms={since}", "kind=fraud&since_ms=x":
            self.http("DELETE", f"{path}&{options}", code=400)
        self.assertIn("another lock", self.http("DELETE", path, user="desk")["warnings"][0]["message"])
        self.http("PUT", path)
        self.http("DELETE", f"{path}&kind=fraud&since_ms={locked(self.server)['201']}")
        self.assertEqual((locked(self.server), self.phone("201")["state"]), ({}, "locked"))
        manual = [("lock", "desk"), ("unlock", "desk"), ("lock", "boss")]
        self.assertEqual((self.changes(user="desk"), self.changes()), (manual, [*manual, ("unlock-fraud", "boss")]))
        self.assertIn('token desk from 127.0.0.1: lock of "201"', self.server.log())
        self.assert_described()

    def test_a_misspelled_phone_gets_a_suggestion(self):
        for phone in "LOBBY-2", "LoBbY", "Lobb", "lobbz", "kitchen":
            self.dial(phone)
        for command, meant in ("lock lobby", "LoBbY"), ("phone kitchn --minutes 5", "kitchen"):
            done = self.server.ctl(*command.split(), check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(f"Did you mean {meant}?", done.stderr)
        self.http("PUT", "phone/lock?phone=299", code=404)
        self.http("PUT", "phone/lock?phone=No-Phone&force=true", code=400)
        self.assertIn("not known yet", self.server.ctl("lock", "299", "--force").stderr)
        self.dial("299", outcome="locked")
        self.assertEqual(self.phone("299")["notices"], [])

    def test_a_call_that_began_in_an_outage_gets_its_allowance_once_the_node_is_back(self):
        def left(phone, terms, call="fraud={},route=national"):
            meter = f":meter,minutes,of={phone},per=month,unit=60,id=c{phone}{terms}"
            return allowed(self.server, f"lock={phone},{call.format(phone)},{meter}")

        for phone, minutes in ("201", "30"), ("202", "12"), ("203", "unlimited"), ("204", "default"):
            self.dial(phone, 10, MONTHLY_MINUTES="10")
            self.server.ctl("phone", phone, "--minutes", minutes)
        self.assertEqual([left("201", ",max=10"), left("202", ""), left("204", ",max=10")], [1200, 120, 60])
        self.assertEqual(left("203", ",max=10"), left("204", ""))
        self.assertEqual(left("201", ",max=11", "fraud={},budget=480"), 60, "an admitted call keeps its maximum")

    def test_an_allowance_replaces_only_the_maximum(self):
        rules = {"MONTHLY_MINUTES": "500,201=10", "MONTHLY_CALLS": "1"}
        self.dial("201", 10, **rules)
        self.server.ctl("phone", "201", "--minutes", "30")
        self.dial("201", outcome="no-calls", **rules)
        self.http("PUT", "phone/allowances/outbound?phone=201", {"max": "unlimited"})
        self.dial("201", **rules)
        shown = self.phone("201")
        self.assertEqual((shown["summary"], shown["terms"]["minutes"]), ("19 minutes left", 10))
        self.server.ctl("phone", "201", "--minutes", "default")
        self.assertEqual(self.phone("201")["state"], "no-minutes")
        self.dial("201", outcome="no-minutes", **rules)

        self.dial("202", MONTHLY_MINUTES="201=10")
        self.dial("202", BARRED="barred")
        done = self.server.ctl("phone", "202", "--minutes", "0")
        self.assertRegex(done.stderr, "allowance of minutes is not in force.*TALLY_MONTHLY_MINUTES=unlimited.*dialplan")
        self.dial("202", BARRED="barred")
        self.assertEqual([(each["about"], each["in_force"]) for each in self.phone("202")["notices"]],
                         [("minutes", False)])
        self.assertEqual(self.totals("202"), {"minutes": 1})
        for invalid in "-1", "1000000000", "1.5", "many", "":
            self.http("PUT", "phone/allowances/minutes?phone=201", {"max": invalid}, code=400)
            self.assertEqual(self.server.ctl("phone", "201", f"--calls={invalid}", check=False).returncode, 2)
        self.http("PUT", "phone/allowances/prepaid?phone=201&max=1", code=400)
        self.assertEqual([action for action, _ in self.changes()],
                         ["allowance", "allowance", "default-allowance", "allowance"])
        self.assert_described()

    def test_a_call_whose_rules_have_not_changed_writes_no_note(self):
        for minutes in 500, 600:
            for route in "local", "national", "local":
                check(self.server, "phone=201", f"route={route}", MONTHLY_MINUTES=str(minutes), FREE_ROUTES="local",
                      FRAUD_CAP="9,for=1h,route=national")
                wait_for_terms(self.server, "201", minutes=minutes)
                self.server.ctl("phone", "201", "--minutes", "7")
        call(self.server, "count", ["hits"])  # The only worker sends its writes in order.
        self.assertEqual(len(self.server.ctl("--json", "log", "--notes", "TALLY_terms").stdout.splitlines()), 2)

    def test_the_list_has_each_phone_once_in_pages_of_any_size(self):
        for phone in "20", "201", "Lobby":
            self.dial(phone, BARRED="barred")
        self.correct("2011", "prepaid", -5, "paid")
        self.correct("caller", "faxes", 1, "sent")
        refuse_time(self.server, "refused", "talk", "max=0")
        lock(self.server, "201")
        for phone in "Lobby", "vacant":
            self.server.ctl("lock", phone, "--force")
        for only, expected in (("", "20 201 2011 Lobby caller refused vacant"), ("rules", "20 201 2011 Lobby vacant"),
                               ("locked", "201 Lobby vacant")):
            for limit in 1, 2, 100:
                found, page = [], {"more": True, "last": ""}
                while page["more"]:
                    page = self.http("GET", f"phones?only={only}&limit={limit}&after={page['last']}")
                    found += [each["phone"] for each in page["phones"]]
                self.assertEqual(found, expected.split())
        rows = map(json.loads, self.server.ctl("--json", "phones", "--locked").stdout.splitlines())
        self.assertEqual([row["phone"] for row in rows], found)
        self.assertEqual([each["phone"] for each in self.http("GET", "phones?search=lobby")["phones"]], ["Lobby"])
        self.assertEqual(self.http("GET", "phones", user="other")["phones"], [])
        self.assertEqual(self.phone("Lobby", user="other") | {"phone": "9"}, self.phone("9", user="other"))
        for options in "only=some", "search=2&after=2", "after=" + "x" * 200:
            self.http("GET", f"phones?{options}", code=400)
        self.assert_described()

    def test_generic_routes_and_exports_omit_the_notes_but_an_operator_can_erase_them(self):
        self.dial("201")
        self.server.ctl("lock", "201")
        for name in "A", "z":
            self.server.ctl("remember", f"{name}=1", "--of", "201")
        for path in "notes", "notes?of=201", "lists":
            self.assertEqual([each["name"] for each in self.http("GET", path)[path[:5]]], ["A", "z"])
        for method in "GET", "DELETE":
            self.http(method, "notes/TALLY_lock/201", code=400)
        self.http("POST", "keys", {"name": "TALLY_lock", "keys": ["201"]}, code=400)
        self.assertNotIn("TALLY_", self.server.ctl("notes", "--format", "csv").stdout)
        self.dial("202")
        for command in "notes", "notes *", "log --notes", "log --notes * --limit 2", "export --kind note":
            lines = self.server.ctl("--json", *command.split()).stdout.splitlines()
            self.assertEqual([json.loads(line)["name"] for line in lines], ["A", "z"], command)
        for command in "notes TALLY_*", "notes TALLY_lock", "log --notes TALLY_* --of 201", "log --all":
            self.assertIn("TALLY_lock", self.server.ctl(*command.split()).stdout)
        self.server.ctl("forget", "TALLY_lock", "--of", "201")
        self.dial("201")

    def test_a_sites_own_limit_is_not_internal_whatever_its_name(self):
        self.dial("201", MONTHLY_CALLS="100")
        self.addCleanup(LimitCall(self.server, "outbound-calls=1", "of=201").end)
        self.assertEqual([each.get("internal") for each in self.http("GET", "usage")["limits"]], [None])


@pytest.mark.sanitized
class Refusals(ServerTest):
    def test_with_erase_history_a_dialed_number_lasts_no_longer_than_keep_time(self):
        node = self.node(workers=1, log="erase-history = yes\nkeep-time = 10d")
        clock = ShiftedClock(node, int(time.time()))
        node.start()
        for number in "0305550101", "0305550102":
            refuse_time(node, "301", "prepaid", "max=0", f"call-details=0/{number}/")
            clock.set(clock.now() + 6 * DAY)
        eventually(lambda: [each["number"] for each in describe(node, "301")["refusals"]] == ["0305550102"], 60,
                   "only the older number is erased")
