"""Storing a key that no caller's number can match raises a warning."""

from support.harness import call
from support.http_api import ApiTest

WARNING = "no caller's number can match this key"
WITHHELD = ["anonymous", "Restricted", "+266696687", "0000000000", "sip:anonymous@anonymous.invalid"]
UNMATCHABLE = [*WITHHELD, "_0900X.", "0305550100-0305550199", "4.93012E+11", "#N/A", "+44 020 7946 0104"]
ORDINARY = ["+49 30 5550100", "+44 (0)20 7946 0104", "0900*", "201", "0", "00", "*98", "sales", "voucher-48151",
            "PJSIP/201", "192.168.1.11", "2026-11-23"]


class UnmatchableKeys(ApiTest):
    def test_tallyctl_warns_when_it_stores_such_a_key_but_not_when_it_deletes_one(self):
        node = self.start()
        for key in UNMATCHABLE + ORDINARY:
            stored = node.ctl("remember", "blacklist=spam", "--of", key)
            self.assertEqual(stored.stderr.count(WARNING), int(key in UNMATCHABLE), key)
        for key in WITHHELD:
            heard = call(node, "recall", ["blacklist", "of=agi_callerid"], env={"agi_callerid": key})
            self.assertEqual(heard.variables["blacklist"], "", key)
        self.assertIn(WARNING, node.ctl("add", "prepaid", "-60", "--of", "anonymous", "--reason", "payment").stderr)
        for words in ("remember", "blacklist="), ("forget", "blacklist"), ("set", "prepaid", "0"):
            self.assertNotIn(WARNING, node.ctl(*words, "--of", "anonymous").stderr)

    def test_the_http_api_warns_without_logging_the_key(self):
        node = self.start()
        for key in UNMATCHABLE + ORDINARY:
            response = self.ask(200, "PUT", "/v1/notes/blacklist", {"of": key, "value": "spam"})
            messages = [warning["message"] for warning in response.json.get("warnings", ())]
            self.assertEqual(WARNING in "".join(messages), key in UNMATCHABLE, key)
        warnings = [line for line in node.log().splitlines() if WARNING in line]
        self.assertTrue(warnings)
        self.assertEqual([key for key in UNMATCHABLE if key in "".join(warnings)], [])
