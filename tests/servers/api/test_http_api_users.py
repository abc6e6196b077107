"""A client that acts for several people names each in the header Tally-User, and the node records TOKEN/USER."""

import re

import pytest

from support.http_api import ApiTest, objects_in, token


@pytest.mark.sanitized
class Users(ApiTest):
    def setUp(self):
        super().setUp()
        self.start(token("pbx", read="*", write="*", history="*", correct="*"))

    def ask_as(self, user, code, *args, **options):
        headers = {"Tally-User": user} if user else {}
        return self.ask(code, *args, secret="secret-of-pbx", headers=headers, **options).json

    def test_locks_allowances_corrections_check_outs_and_the_journal_name_the_user(self):
        self.ask_as("anna", 200, "PUT", "/v1/phone/lock?phone=201&force=true")
        self.ask_as("ben", 200, "PUT", "/v1/phone/allowances/minutes?phone=201&max=5&force=true")
        self.ask_as("cleo", 200, "POST", "/v1/corrections/prepaid?of=201&by=-9&per=none&force=true&reason=paid",
                    key="1")
        phone = self.ask_as("anna", 200, "GET", "/v1/phone?phone=201")
        self.assertEqual([phone["manual_lock"]["by"], phone["allowances"][0]["by"]], ["pbx/anna", "pbx/ben"])
        self.ask_as("dora", 200, "POST", "/v1/phone/check-out?phone=201", key="2")
        self.ask_as("eve", 200, "POST", "/v1/notes/barred", {"notes": [{"of": "1", "value": "1"}]})
        self.assertIn("pbx/cleo: paid", str(self.ask_as("anna", 200, "GET", "/v1/events")))
        self.assertIn("pbx/dora", str(self.ask_as("anna", 200, "GET", "/v1/phone/stays?phone=201")))
        self.ask_as("anna", 200, "GET", "/v1/today")
        self.assertEqual(re.findall(r"api: info: token (\S+) from", self.server.log()),
                         ["pbx/anna", "pbx/ben", "pbx/cleo", "pbx/dora", "pbx/eve"])

    def test_the_description_offers_the_header_wherever_the_name_is_stored_or_returned(self):
        header = {"$ref": "#/components/parameters/Tally-User"}
        paths = self.ask(200, "GET", "/v1/openapi.json").json["paths"]
        offered = {each.get("operationId") for each in objects_in(paths) if header in each.get("parameters", ())}
        self.assertEqual(offered, {"getToken", "correct", "lockPhone", "unlockPhone", "setAllowance", "clearAllowance",
                                   "changeBalance", "checkOut", "undoCheckOut", "removePhone", "setPrice",
                                   "undoPrice", "correctLabel", "putNote", "deleteNote", "putNotes", "putNoteOfKey",
                                   "deleteNoteOfKey", "resetQuota", "resetQuotaOfKey", "closeVote", "addCall",
                                   "correctCall", "undoCall"})

    def test_the_name_is_one_word_of_limited_length_and_comes_only_from_the_header(self):
        names = [self.ask_as(user, 200, "GET", "/v1/token")["name"] for user in ("", "J\xf6rg M: undo", "x" * 200)]
        self.assertEqual(names, ["pbx", "pbx/J_rg_M__undo", "pbx/" + "x" * 28])
        for user in "", "anna":
            self.ask_as(user, 400, "PUT", "/v1/phone/lock?phone=201&force=true&token_user=ben")
