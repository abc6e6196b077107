"""What the node knows about a request reaches the HTTP client, and bulk writes do not make other requests fail."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from support.harness import avoid_midnight, call, eventually, free_port
from support.http_api import ApiTest, api_settings, request, token, wait_serving
from support.limit_callers import LimitCall
from support.stopped_clock import StoppedClock


def messages(response):
    return " ".join(warning["message"] for warning in response.json.get("warnings", ()))


@pytest.mark.sanitized
class Remarks(ApiTest):
    def test_a_deletion_says_whether_it_found_anything_and_why_not(self):
        avoid_midnight()
        node = self.start(token("writer", write="*"))
        call(node, "count", ["tickets"])
        call(node, "count", ["hotline", "of=201", "max=1", "per=month"])
        self.ask(200, "PUT", "/v1/notes/blacklist/+49305550100", "value=spam")
        for path, cause in (("quotas/hotline", "quota with keys"), ("quotas/tickets", "counter"),
                            ("notes/blacklist", "note with keys")):
            response = self.ask(200, "DELETE", f"/v1/{path}")
            self.assertIs(response.json["found"], False)
            self.assertIn(f"belongs to a {cause}", messages(response))
        self.assertIn("reset quota tickets (nothing found)", node.log())
        for path in "quotas/hotline/201", "notes/blacklist/+49%2030%205550100":
            self.assertEqual([self.ask(200, "DELETE", f"/v1/{path}").json for _ in range(2)],
                             [{"status": "FINAL", "value": None, "found": found} for found in (True, False)])
        self.ask(200, "PUT", "/v1/notes/blacklist/201", "value=spam")
        self.assertNotIn("found", self.ask(200, "DELETE", "/v1/notes/blacklist/201", secret="secret-of-writer").json)
        call(node, "count", ["visits"])
        for path in "quotas/visits", "quotas/hotline", "notes/blacklist":
            self.assertEqual(self.ask(200, "DELETE", f"/v1/{path}", secret="secret-of-writer").json,
                             {"status": "FINAL", "value": None})
        self.assertIn("visits: ignored: the name belongs", node.ctl("status", check=False).stdout)
        self.assertIn("taken literally", messages(self.ask(200, "PUT", "/v1/notes/agent/1", {"value": "${EXTEN}"},
                                                           secret="secret-of-writer")))
        self.assert_described()

    def test_counts_reads_and_batches_get_only_their_own_warnings(self):
        avoid_midnight()
        self.start()
        self.assertEqual(messages(self.ask(200, "POST", "/v1/counters/sms", key="1")), "")
        both = self.ask(200, "POST", "/v1/counters/sms?per=day", key="2")
        self.assertEqual(len(both.json["warnings"]), 1)
        self.assertIn("both a counter and a quota", messages(both))
        self.assertIn("both a counter and a quota", messages(self.ask(200, "GET", "/v1/counters/sms")))
        batch = {"notes": [{"of": "1", "value": "a"}, {"of": "2", "value": "${EXTEN}"}]}
        self.assertIn("taken literally", messages(self.ask(200, "POST", "/v1/notes/agent", batch)))
        self.assertEqual(messages(self.ask(200, "PUT", "/v1/notes/agent/3", "value=b")), "")
        self.assert_described()

    def test_withheld_callers_share_no_quota_and_no_note(self):
        avoid_midnight()
        node = self.start()

        def count(code, key, **who):
            return self.ask(code, "POST", "/v1/counters/hotline", {"max": 1, "per": "day", **who}, key=key)
        for key, number in enumerate(("anonymous", "", "sip:anonymous@anonymous.invalid", "Restricted")):
            self.assertEqual(count(400, str(key), caller=number).json["type"], "caller_withheld")
        self.ask(400, "PUT", "/v1/notes/agent", {"caller": "anonymous", "value": "201"})
        self.ask(400, "PUT", "/v1/notes/agent", {"caller": "0900*", "value": "201"})
        count(400, "both", caller="201", of="202")
        self.assertEqual(node.ctl("log", "--all", "--json").stdout, "")
        count(200, "a", caller="+49 30 5550100")
        count(409, "b", of="+49305550100")
        self.assertEqual(self.ask(200, "GET", "/v1/counters/hotline?caller=%2B49305550100").json["total"], 1)
        self.assertIn('in "caller"', messages(count(200, "c", of="anonymous")))
        count(409, "d", of="anonymous")
        self.assert_described()


class Usage(ApiTest):
    def test_idle_limits_are_listed_with_the_denials_since_midnight(self):
        self.port, self.tls, self.responses = free_port(), None, []
        node = self.node(workers=1, scripts=api_settings(self.port, token("some", read="faxes")))
        clock = StoppedClock(node, 20000 * 86400 - 60)
        node.start()
        wait_serving(self.port)

        def usage(kind):
            return [(row["name"], row["max"], row.get("in_use"), row["denied_today"])
                    for row in self.ask(200, "GET", "/v1/usage").json[kind]]
        holder = LimitCall(node, "trunk=1")
        for _ in range(3):
            self.assertFalse(LimitCall(node, "trunk=1").holds)
            call(node, "count", ["faxes", "max=1", "per=month"])
        self.assertEqual(usage("limits") + usage("quotas"), [("trunk", 1, 1, 3), ("faxes", 1, None, 2)])
        holder.end()
        eventually(lambda: usage("limits") == [("trunk", 1, 0, 3)], 20, "the limit is idle")
        clock.set(clock.now + 120)
        self.assertEqual(usage("limits") + usage("quotas"), [("trunk", 1, 0, 0), ("faxes", 1, None, 0)])
        call(node, "count", ["faxes", "max=1", "per=month"])
        self.assertEqual(usage("quotas"), [("faxes", 1, None, 1)])
        self.assertEqual(self.ask(200, "GET", "/v1/usage", secret="secret-of-some").json["limits"], [])
        self.assert_described()


class Batches(ApiTest):
    def test_parallel_batches_wait_and_every_lookup_is_answered(self):
        node = self.start()
        self.ask(200, "PUT", "/v1/notes/blacklist/201", "value=spam")

        def upload(batch):
            notes = [{"of": f"key-{batch}-{i}", "value": "1"} for i in range(500)]
            return request(self.port, "POST", "/v1/notes/dnc", {"notes": notes}).code
        with ThreadPoolExecutor(40) as pool:
            uploads = [pool.submit(upload, batch) for batch in range(40)]
            while not all(each.done() for each in uploads):
                self.ask(200, "GET", "/v1/notes/blacklist/201")
        self.assertEqual({each.result() for each in uploads}, {200})
        self.assertEqual(len(node.ctl("notes", "dnc").stdout.splitlines()), 20000)
