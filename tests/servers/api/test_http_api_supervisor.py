"""What the HTTP API offers for a supervisor's work: results of votes, conditional corrections, previous values, runs of
changes, months, and the summary of today."""

import calendar
import json
import os
import signal

import pytest

from support.cluster import Member
from support.harness import call, eventually, free_port
from support.http_api import ApiTest, api_settings, connect, receive, send, token, wait_serving
from support.limit_callers import LimitCall, in_use
from support.shifted_clock import DAY, HOUR, ShiftedClock

MONDAY = calendar.timegm((2027, 3, 8, 0, 0, 0))
TOKENS = (token("anna", read="*", write="*", history="*", correct="*") +
          token("ben", read="trunk tickets", history="trunk tickets song-*") + token("cleo", correct="*"))
ANNA = "secret-of-anna"


class SupervisorTest(ApiTest):
    def setUp(self):
        super().setUp()
        self.port, self.tls, self.responses = free_port(), None, []
        self.server = self.node(workers=1, node="country = 49", scripts=api_settings(self.port, TOKENS))
        self.clock = ShiftedClock(self.server, MONDAY + 9 * HOUR)
        self.server.start()
        wait_serving(self.port)

    def restart(self):
        self.server.stop()
        self.server.start()
        wait_serving(self.port)

    def count(self, *args):
        return call(self.server, "count", args).number

    def get(self, path, secret=ANNA):
        return self.ask(200, "GET", f"/v1/{path}", secret=secret).json

    def correct(self, code, name, key, secret=ANNA, **options):
        return self.ask(code, "POST", f"/v1/corrections/{name}", options, secret=secret, key=key).json

    def write(self, name, values, **options):
        notes = [{"of": key, "value": value} for key, value in values.items()]
        self.ask(200, "POST", f"/v1/notes/{name}", {"notes": notes, **options}, secret=ANNA)

    def revision(self, name="tickets"):
        return self.get(f"counters?names={name}")["revisions"][name]


@pytest.mark.sanitized
class Judgments(SupervisorTest):
    def test_a_vote_has_only_its_own_results_until_it_is_forgotten(self):
        for vote, choices in (("week1", "aaab"), ("week2", "abb")):
            for voter, choice in enumerate(choices):
                self.count(choice, f"once=030555010{voter}", f"vote={vote}")
        self.server.ctl("add", "b", "-1", "--reason", "a test call")
        self.server.ctl("close", "week1", "--forget")
        for name, expected in (("week1", (True, {})), ("week2", (False, {"a": 1, "b": 2}))):
            for vote in (*self.get(f"votes?name={name}")["votes"],
                         json.loads(self.server.ctl("--json", "votes", name).stdout)):
                results = {each["counter"]: each["voters"] for each in vote["results"]}
                self.assertEqual((vote["forgotten"], results), expected)
        self.assert_described()

    def test_a_conditional_correction_tolerates_calls_and_retries_but_no_other_correction(self):
        self.count("tickets", "by=57")
        revision = self.revision()
        self.count("tickets")
        self.assertEqual(self.correct(200, "tickets", "first", by=-57, if_revision=revision)["total"], 1)
        self.count("tickets", "by=99")
        self.assertEqual(self.correct(409, "tickets", "late", by=-57, if_revision=revision)["type"], "value_mismatch")
        revision, spent = self.revision(), revision
        self.server.ctl("add", "tickets", "5", "--reason", "a colleague")
        self.correct(409, "tickets", "second", by=-100, if_revision=revision)
        revision = self.revision()
        self.restart()
        self.assertTrue(self.correct(200, "tickets", "first", by=-57, if_revision=spent)["repeat"])
        self.correct(409, "tickets", "third", by=-105, if_revision=revision)
        self.assertEqual(self.count("tickets"), 106)
        self.count("faxes", "per=day")
        self.correct(400, "faxes", "quota", by=-1, if_revision=revision)
        self.correct(400, "tickets", "malformed", by=-1, if_revision="1")
        self.assert_described()

    def test_only_one_of_simultaneous_conditional_corrections_is_applied(self):
        self.count("tickets", "by=57")
        body, connections = {"by": -57, "if_revision": self.revision()}, [connect(self.port) for _ in range(8)]
        for desk, connection in enumerate(connections):
            self.addCleanup(connection.close)
            send(connection, "POST", "/v1/corrections/tickets", body, secret=ANNA, key=f"desk-{desk}")
        self.assertEqual(sorted(receive(each).code for each in connections), [200] + [409] * 7)
        self.assertEqual(self.count("tickets"), 1)

    def test_a_duration_that_no_call_has_used_is_a_warning_for_tokens_that_may_read(self):
        def warnings(duration, secret=ANNA):
            options = {"of": "202", "for": duration, "by": -1}
            return [each["message"] for each in
                    self.correct(200, "outbound", duration + secret, secret, **options).get("warnings", [])]

        self.count("outbound", "of=201", "for=24h")
        self.count("outbound2", "of=201", "for=24m")
        doubt = ["check the duration: calls have counted this quota with for=1d, not for=24m"]
        self.assertEqual([warnings("24m"), warnings("24 minutes"), warnings("1 day")], [doubt, doubt, []])
        self.assertEqual(warnings("24m", "secret-of-cleo"), [])

    def test_withheld_callers_and_numbers_with_text_have_subkinds(self):
        keys = self.ask(200, "POST", "/v1/keys", {"keys": ["Anonymous", "blocked", "030 5550100 Anna", "anna", "201"]})
        self.assertEqual([(each["kind"], each.get("subkind")) for each in keys.json["keys"]],
                         [("word", "withheld"), ("word", "withheld"), ("text", "number_with_text"), ("word", None),
                          ("code", None)])

    def test_quotas_are_ranked_by_the_used_part_of_their_maximum(self):
        for key, used, maximum in (("a", 5, 100), ("b", 1, 2), ("c", 9, 10), ("d", 1, 50), ("e", 3, 3)):
            self.count("calls", f"of={key}", f"by={used}", f"max={maximum}", "per=day")
        self.count("minutes", "of=f", "by=900")
        page = self.get("quotas?sort=fullest&limit=3")
        self.assertEqual(([each["of"] for each in page["quotas"]], page["more"]), (["e", "c", "b"], False))
        self.assertEqual(len(self.get("quotas?sort=fullest")["quotas"]), 5)
        for path in ("quotas?sort=total", "quotas?sort=fullest&distinct=true", "notes?sort=fullest"):
            self.ask(400, "GET", f"/v1/{path}")
        self.assert_described()


class Cluster(ApiTest):
    def test_a_correction_at_another_node_changes_the_revision(self):
        self.port, self.tls, self.responses = free_port(), None, []
        own = Member(os.path.join(self.folder, "a"), "a", scripts=api_settings(self.port, TOKENS))
        peer = Member(os.path.join(self.folder, "b"), "b")
        for node, other in ((own, peer), (peer, own)):
            self.nodes.append(node)
            node.knows(other).launch()
        wait_serving(self.port)

        def revision_at(total):
            def read():
                return self.ask(200, "GET", "/v1/counters?names=tickets").json
            eventually(lambda: [each["total"] for each in read()["counters"]] == [total], 60, "the change arrives")
            return read()["revisions"]["tickets"]
        eventually(lambda: all(node.ctl("status", check=False).returncode == 0 for node in (own, peer)), 60,
                   "the nodes are connected")
        call(peer, "count", ["tickets"])
        before = revision_at(1)
        call(peer, "count", ["tickets"])
        self.assertEqual(revision_at(2), before)
        peer.ctl("add", "tickets", "5", "--reason", "a colleague")
        self.assertNotEqual(revision_at(7), before)


@pytest.mark.sanitized
class Activity(SupervisorTest):
    def pages(self, query):
        page = self.get(f"events?{query}")
        events = page["events"]
        while page["more"]:
            page = self.get(f"events?{query}&before={page['last']}")
            events += page["events"]
        return events

    def test_a_change_has_the_previous_value_even_from_before_the_range(self):
        self.write("forward", {"a": "1", "b": "1"})
        self.write("forward", {"expired": "1"}, **{"for": "1d"})
        self.write("forward", {"timed": "1"}, **{"for": "60d"})
        for _ in range(20):  # These fill segments.
            self.write("other", {f"key-{i}": 200 * "x" for i in range(250)})
        self.clock.set(MONDAY + 40 * DAY)
        self.write("forward", {"a": "2", "expired": "2", "timed": "", "new": "2"})
        self.write("forward", {"a": ""})
        self.write("forward", {"a": "3"})
        for limit in (1, 500):
            events = self.pages(f"since=1d&previous=true&limit={limit}")
            listed = [(each["of"], each.get("text"), each.get("previous", {}).get("text")) for each in events]
            self.assertCountEqual(listed, [("a", "3", None), ("a", None, "2"), ("new", "2", None), ("timed", None, "1"),
                                           ("expired", "2", None), ("a", "2", "1")])
        timed, = (each["previous"] for each in events if each["of"] == "timed")
        self.assertAlmostEqual(timed["ends_ms"] / 1000, MONDAY + 60 * DAY + 9 * HOUR, delta=600)
        self.assertNotIn("previous", self.ask(200, "GET", "/v1/events?since=1d", secret=ANNA).text)
        self.assert_described()

    def test_folded_pages_and_their_runs_have_each_event_once(self):
        self.count("tickets")
        self.write("short", {"a": "1", "b": "1", "c": "1", "d": "1"})
        for part in range(20):  # These span segments.
            self.write("big", {f"key-{part}-{i}": 200 * "x" for i in range(250)})
        self.write("big", {"key-0-0": ""})
        self.write("five", dict.fromkeys("abcde", "1"))
        self.clock.set(MONDAY + 10 * HOUR)
        self.write("five", dict.fromkeys("abcde", "2"))
        for value in 3 * ("on", "off"):
            self.ask(200, "PUT", "/v1/notes/night", {"value": value}, secret=ANNA)
        every = self.pages("limit=500")
        for limit in (1, 3, 500):
            rows = self.pages(f"fold=true&limit={limit}")
            self.assertEqual([(row["name"], row.get("run", {}).get("changes")) for row in rows],
                             6 * [("night", None)] + [("five", 5), ("five", 5), ("big", 5001)] + 4 * [("short", None)] +
                             [("tickets", None)])
        self.assertEqual(rows[8]["run"]["deletions"], 1)
        expanded = []
        for row in rows:
            run = row.get("run")
            expanded += self.expand(run) if run else [row]
        self.assertEqual(expanded, every)
        self.assert_described()

    def expand(self, run):
        events, page = [], {"last": run["before"]}
        while left := run["changes"] - len(events):
            page = self.get(f"events?kind=note&limit={min(left, 500)}&before={page['last']}")
            events += page["events"]
        return events

    def test_a_month_has_the_rows_of_tallyctl(self):
        for day, amount in ((0, 3), (23, 4), (24, 50)):
            self.clock.set(MONDAY + day * DAY + 12 * HOUR)
            self.count("minutes", "of=201", f"by={amount}", "per=month")
        for month, start, amount in (("2027-03", "2027-03", 7), ("this", "2027-04", 50)):
            printed = json.loads(self.server.ctl("--json", "report", "minutes", "--by", "month", "--month", start,
                                                 check=False).stdout)
            row, = self.get(f"reports/minutes?by=month&month={month}")["rows"]
            self.assertEqual([(each["start"], each["amount"]) for each in (row, printed)], 2 * [(start, amount)])
        self.assertEqual(self.get("reports/minutes?month=2030-01")["rows"], [])
        for query in ("month=2027-13", "month=last&since=1d", "until=1d&month=last"):
            self.ask(400, "GET", f"/v1/reports/minutes?{query}", secret=ANNA)
        self.assert_described()


@pytest.mark.sanitized
class Today(SupervisorTest):
    def hold(self, start, seconds, *limits):
        self.clock.set(start)
        held = [LimitCall(self.server, limit) for limit in limits]
        self.clock.set(start + seconds)
        for each in held:
            each.end()
        eventually(lambda: not any(in_use(self.server, limit.split("=")[0]) for limit in limits), 20,
                   "the slots are free")

    def test_the_summary_survives_a_restart_and_follows_the_rights_of_each_token(self):
        self.count("tickets", "by=500")
        self.hold(MONDAY + 10 * HOUR, 60, "backup=4")
        self.hold(MONDAY + DAY + 8 * HOUR + 3000, 1200, "trunk=2", "trunk=2", "other=9")
        for name, amount in (("song-1", 7), ("tickets", 3)):
            self.count(name, f"by={amount}")
        self.server.ctl("add", "tickets", "-503", "--reason", "reset")
        self.restart()
        today = self.get("today", "secret-of-ben")
        self.assertEqual(today["counters"], [{"name": "tickets", "amount": 3}])
        trunk, = today["limits"]
        self.assertEqual([trunk[member] for member in ("name", "calls", "peak", "max")], ["trunk", 2, 2, 2])
        self.assertAlmostEqual(trunk["full_seconds"], 1200, delta=30)
        self.assertEqual([hour["start_ms"] // 1000 - MONDAY - DAY for hour in trunk["hours"]], [8 * HOUR, 9 * HOUR])
        rows = self.get("reports/trunk?by=hour&since=today")["rows"]
        self.assertEqual(trunk["full_seconds"], sum(row["full_seconds"] for row in rows))
        today = self.get("today")
        self.assertEqual([(each["name"], each["calls"], each["max"]) for each in today["limits"]],
                         [("trunk", 2, 2), ("other", 1, 9), ("backup", 0, 4)])
        self.assertEqual([each["name"] for each in today["counters"]], ["song-1", "tickets"])
        self.ask(403, "GET", "/v1/today", secret="secret-of-cleo")
        self.ask(400, "GET", "/v1/today?since=1d", secret=ANNA)
        self.assert_described()

    def test_all_clients_share_one_reading_of_the_log_until_it_expires(self):
        self.count("tickets")
        launcher, = eventually(lambda: self.server.pids("history launcher"), 20, "the launcher runs")
        os.kill(launcher, signal.SIGSTOP)
        connections = [connect(self.port) for _ in range(10)]
        for connection in connections:
            self.addCleanup(connection.close)
            send(connection, "GET", "/v1/today", secret=ANNA)
        self.get("usage")  # The node has authorized the earlier requests by now.
        os.kill(launcher, signal.SIGCONT)
        first, *others = [receive(each).json for each in connections]
        self.assertEqual(others, 9 * [first])

        self.count("tickets")
        os.kill(launcher, signal.SIGSTOP)
        self.clock.set(first["until_ms"] // 1000)
        self.assertEqual(self.get("today", "secret-of-ben")["counters"], [{"name": "tickets", "amount": 1}])
        os.kill(launcher, signal.SIGCONT)
        self.clock.set(MONDAY + DAY - 14)  # Only the end of the day expires a summary in less than 15 s.
        self.assertEqual(self.get("today")["counters"], [{"name": "tickets", "amount": 2}])
        self.clock.set(MONDAY + DAY)
        self.assertEqual(self.get("today")["counters"], [])
