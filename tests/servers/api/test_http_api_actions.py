"""Corrections and the closing of votes over HTTP. Each effect is checked with a call."""

import json
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.full_disk import FullDiskTest
from support.harness import avoid_midnight, call, free_port
from support.http_api import ApiTest, api_settings, request, token, wait_serving

BOSS = "secret-of-boss"
TOKENS = token("boss", read="*", correct="*")


class ActionTest(ApiTest):
    def status(self, *args):
        return call(self.server, "count", args).variables["TALLY_STATUS"]

    def correct(self, code, name, key, **options):
        return self.ask(code, "POST", f"/v1/corrections/{name}", options, secret=BOSS, key=key).json

    def corrections(self):
        events = map(json.loads, self.server.ctl("--json", "log", "--all").stdout.splitlines())
        return [(event["amount"], event["text"]) for event in events if event["op"] == "correct"]

    def votes(self, query="", secret=BOSS):
        return self.ask(200, "GET", f"/v1/votes{query}", secret=secret).json


@pytest.mark.sanitized
class Corrections(ActionTest):
    def setUp(self):
        super().setUp()
        avoid_midnight()  # The quotas are per day or per month.

    def test_a_top_up_admits_the_caller_once_however_often_it_is_retried(self):
        node = self.start(TOKENS)
        quota = ("faxes", "of=+49 30 5550100", "max=2", "per=month")
        self.assertEqual([self.status(*quota) for _ in range(3)], ["FINAL", "FINAL", "DENIED"])
        top_up = {"by": -1, "of": "+49305550100", "reason": "<b>paid</b>"}
        self.assertEqual(self.correct(200, "faxes", "ticket-7", **top_up), {"number": 1, "total": 1, "status": "FINAL"})
        self.assertTrue(self.correct(200, "faxes", "ticket-7", **top_up)["repeat"])
        self.assertEqual(self.correct(422, "faxes", "ticket-7", **{**top_up, "by": -2})["type"], "id_reused")
        self.assertEqual([self.status(*quota) for _ in range(2)], ["FINAL", "DENIED"])
        self.assertEqual(self.corrections(), [(-1, "boss: <b>paid</b>")])
        self.assertIn('token boss from 127.0.0.1: correct faxes of "+49305550100"', node.log())
        self.assert_described()

    def test_a_corrected_counter_continues_from_its_new_total(self):
        node = self.start(TOKENS)
        for _ in range(3):
            self.status("tickets")
        done = self.correct(200, "tickets", "1", by=-3, reason="é" * 40)
        self.assertEqual((done["total"], [warning["type"] for warning in done["warnings"]]), (0, ["ignored"]))
        self.assertEqual(self.corrections(), [(-3, "boss: " + "é" * 29)])
        self.correct(422, "tickets", "1", by=-4)
        self.assertEqual(call(node, "count", ["tickets"]).number, 1)

    def test_per_none_names_the_total_without_a_period(self):
        self.start(TOKENS)
        minutes = ("prepaid", "of=201", "max=1")
        self.correct(200, "prepaid", "1", by=-1, of="201", per="none")
        self.status("prepaid", "of=201", "per=day")
        self.assertEqual([self.status(*minutes) for _ in range(3)], ["FINAL", "FINAL", "DENIED"])
        for _ in range(2):
            self.assertEqual(self.correct(200, "prepaid", "2", by=-1, of="201", per="none")["total"], 0)
        self.assertEqual([self.status(*minutes) for _ in range(2)], ["FINAL", "DENIED"])
        self.assertEqual(self.ask(200, "GET", "/v1/counters/prepaid?of=201&per=day").json["total"], 1)
        self.correct(400, "prepaid", "3", by=-1, per="none")
        self.status("faxes", "of=201", "per=day")
        self.correct(404, "faxes", "1", by=-1, of="201", per="none")

    def test_a_correction_that_would_miss_its_total_changes_nothing(self):
        node = self.start(TOKENS)
        self.status("tickets")
        self.status("faxes", "of=anna", "per=day")
        self.status("faxes", "of=anna", "per=month")
        self.status("all-faxes", "per=day")
        before = node.ctl("log", "--all").stdout
        for code, name, options, cause in (
                (404, "tikets", {}, "has no total"), (404, "fax", {"of": "anna"}, "give its period"),
                (404, "faxes", {}, "give the key"), (404, "faxes", {"per": "day"}, "give the key"),
                (404, "all-faxes", {"of": "anna"}, "without keys"), (404, "tickets", {"per": "day"}, "is a counter"),
                (409, "faxes", {"of": "anna"}, "period"), (400, "tickets", {"by": 0}, "nonzero"),
                (400, "tickets", {"by": 2 ** 31}, "nonzero"), (400, "tickets", {"by": "1.5"}, "nonzero"),
                (400, "tickets", {"max": 1}, "does not take")):
            self.assertIn(cause, self.correct(code, name, "1", **{"by": -1, **options})["detail"])
        self.assertIn("Idempotency-Key", self.correct(400, "tickets", None, by=1)["detail"])
        self.assertEqual(node.ctl("log", "--all").stdout, before)
        self.assertEqual(self.correct(200, "all-faxes", "1", by=-1)["total"], 0)
        self.assertEqual(self.correct(200, "faxes", "1", by=-5, of="anna", per="month")["total"], -4)
        self.assertIn("warnings", self.correct(200, "prepaid", "1", by=-1, of="bob", per="month"))
        self.assertEqual([self.status("prepaid", "of=bob", "per=month", "max=1") for _ in range(3)],
                         ["FINAL", "FINAL", "DENIED"])
        self.assert_described()

    def test_a_period_that_no_call_uses_needs_force(self):
        self.start(TOKENS)
        self.status("out", "of=anna", "per=month", "max=1")
        self.status("office", "per=month")
        for name, options in (("out", {"of": "anna", "per": "day"}), ("out", {"of": "bob", "for": "30d"}),
                              ("office", {"per": "day"})):
            self.assertIn("another period", self.correct(404, name, "1", by=-1, **options)["detail"])
        # A key without a total takes the period that was counted last, so a wrong one would spread.
        self.correct(200, "out", "1", by=-1, of="bob")
        self.assertEqual(self.status("out", "of=bob", "per=month", "max=0"), "FINAL")
        self.correct(200, "out", "2", by=-1, of="anna", per="day", force=True)
        self.assertEqual(self.status("out", "of=anna", "per=day", "max=0"), "FINAL")
        self.assert_described()

    def test_a_denied_call_does_not_reveal_the_period(self):
        self.start(TOKENS)
        quota = ("extra", "of=anna", "per=month", "max=0")
        self.assertEqual(self.status(*quota), "DENIED")
        self.assertIn("give its period", self.correct(404, "extra", "1", by=-1, of="anna")["detail"])
        self.correct(200, "extra", "1", by=-1, of="anna", per="month")
        self.assertEqual(self.status(*quota), "FINAL")

    def test_force_creates_a_quota_without_a_period_but_no_counter(self):
        self.start(TOKENS)
        self.assertIn("per=none", self.correct(404, "prepaid", "1", by=-1, of="201", force=False)["detail"])
        self.correct(400, "prepaid", "1", by=-1, of="201", force="yes")
        self.correct(404, "prepaid", "1", by=-1, force=True)
        for repeat in (None, True):
            self.assertEqual(self.correct(200, "prepaid", "1", by=-1, of="201", force=True).get("repeat"), repeat)
        self.assertEqual([self.status("prepaid", "of=201", "max=0") for _ in range(2)], ["FINAL", "DENIED"])
        self.assert_described()


@pytest.mark.sanitized
class Votes(ActionTest):
    def vote(self, counter, voter, name):
        return self.status(counter, f"once=+49305550{voter:03}", f"vote={name}")

    def test_only_the_right_name_closes_a_vote(self):
        self.start(TOKENS)
        for voter, counter in enumerate(("song-1", "song-2", "song-2")):
            self.vote(counter, voter, "final")
        listed, = self.votes()["votes"]
        self.assertEqual((listed["name"], listed["closed"], listed["voters"], sorted(listed["counters"])),
                         (None, False, 3, ["song-1", "song-2"]))
        self.assertEqual(self.votes("?name=final")["votes"], [{**listed, "name": "final"}])
        self.assertEqual(self.votes("?name=Final")["votes"], [])
        for wrong in ("Final", "song-1", "final?all=true"):
            self.ask(404, "DELETE", f"/v1/votes/{wrong}", secret=BOSS)
        self.ask(400, "DELETE", "/v1/votes/final?forget=true", secret=BOSS)
        self.assertEqual(self.vote("song-1", 3, "final"), "FINAL")
        self.assertNotIn("repeat", self.ask(200, "DELETE", "/v1/votes/final", secret=BOSS).json)
        self.assertTrue(self.ask(200, "DELETE", "/v1/votes/final", secret=BOSS).json["repeat"])
        self.assertEqual(self.vote("song-1", 4, "final"), "DENIED")
        self.assertEqual([(row["name"], row["closed"], row["voters"]) for row in self.votes()["votes"]],
                         [("final", True, 4)])
        self.assertIn("token boss from 127.0.0.1: close final", self.server.log())
        self.assert_described()

    def test_a_counter_without_voters_is_closed_with_all(self):
        self.start(TOKENS)
        self.status("poll-1")
        self.status("poll-2")
        self.ask(200, "DELETE", "/v1/votes/poll-1?all=true", secret=BOSS)
        self.assertEqual([self.status("poll-1"), self.status("poll-2")], ["DENIED", "FINAL"])
        self.assertEqual(self.ask(200, "GET", "/v1/counters").json["counters"],
                         [{"name": "poll-1", "total": 1, "closed": True}, {"name": "poll-2", "total": 2}])
        self.assert_described()

    def test_force_closes_what_nobody_has_voted_for(self):
        self.start(TOKENS)
        self.status("poll-1")
        for path in ("poll-9?all=true&", "final?"):
            self.assertIn("force=true", self.ask(404, "DELETE", f"/v1/votes/{path}force=0", secret=BOSS).json["detail"])
            self.ask(200, "DELETE", f"/v1/votes/{path}force=true", secret=BOSS)
        self.assertEqual([self.status("poll-9"), self.vote("song-1", 1, "final")], ["DENIED", "DENIED"])
        self.assertTrue(self.ask(200, "DELETE", "/v1/votes/poll-9?all=true&force=true", secret=BOSS).json["repeat"])
        self.assertIn("token boss from 127.0.0.1: close poll-9\n", self.server.log())
        self.assert_described()

    def test_a_token_sees_only_the_names_that_it_may_read(self):
        node = self.start(TOKENS + token("some", read="song-1"))
        for voter, (counter, name) in enumerate((("song-1", "final"), ("song-2", "final"), ("board", "secret"))):
            self.vote(counter, voter, name)
        node.ctl("close", "final", "secret")
        self.assertEqual([(row["name"], row["closed"], row["voters"], row["counters"])
                          for row in self.votes(secret="secret-of-some")["votes"]], [(None, True, 1, ["song-1"])])

    def test_the_pages_have_every_voter_once(self):
        node = self.start(TOKENS)
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda n: self.ask(200, "POST", f"/v1/counters/poll-{n}", {"once": "+49305550100"}, key="1"),
                          range(520)))
        node.ctl("close", "empty")
        pages = [self.votes()]
        while pages[-1]["more"]:
            pages.append(self.votes("?after=" + pages[-1]["last"]))
        self.assertGreater(len(pages), 1)
        self.assertEqual(sorted((row["name"], row["voters"]) for page in pages for row in page["votes"]),
                         sorted([("empty", 0), *((f"poll-{n}", 1) for n in range(520))]))


class DiskFull(ActionTest, FullDiskTest):
    def test_a_close_that_is_worth_retrying_gets_503(self):
        disk = self.small_disk(12 << 20)
        self.port, self.tls, self.responses = free_port(), None, []
        node = self.node(state=os.path.join(disk, "state"), log="segment-size = 1m", workers=1,
                         scripts=api_settings(self.port, TOKENS)).start()
        wait_serving(self.port)
        node.ctl("count", "tickets")
        self.fill(disk)
        self.count_until_full(node)
        # A close needs less space than a count with a tag, so some may still fit.
        for number in range(100):
            response = request(self.port, "DELETE", f"/v1/votes/vote-{number}?force=true", secret=BOSS)
            if response.code != 200:
                break
        self.assertEqual((response.code, response.json["tally_status"]), (503, "UNAVAILABLE"), response.text)
