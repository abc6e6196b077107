"""Calls that no phone has dialed are billed, capped and locked as who-pays.md says."""

import csv
import json

from support.asterisk.callers_office import EMERGENCY, CallersTest
from support.asterisk.metered_office import number_on
from support.harness import eventually
from support.phones import locked

SENDERS = 32  # Further counts of an outage wait in the backlog.


class OnAsterisk(CallersTest):
    def bot_calls(self, number, **fields):
        self.ami.action("Originate", Channel=self.office.bot_channel(), Context="from-internal", Exten=number,
                        Priority=1, Async="yes", **fields)
        return number

    def test_voice_bot_pays_as_its_payer_or_its_account_code_or_has_no_phone(self):
        self.rules()
        self.assertConnects(self.bot_calls(number_on("030"), Account="bot", Variable="TALLY_PAYER=101"), "101")
        self.assertConnects(self.bot_calls(number_on("030")), "no-phone")
        for _ in range(2):
            self.assertConnects(self.bot_calls(number_on("0044"), Account="bot"), "bot")
        self.bot_calls(number_on("0044"), Account="bot")
        self.assertRefused()
        self.assertConnects(self.bot_calls(EMERGENCY, Account="bot"))
        self.assertLedger()
        self.assertEqual(set(locked(self.node_)), {"109", "bot"})

    def dialer_calls(self, channel_id):
        self.ami.action("Originate", Channel=f"Local/{(number := number_on('030'))}@from-internal/n", Account="101",
                        ChannelId=channel_id, Application="WaitDigit", Data=600, Codecs="ulaw", Async="yes")
        return number

    def statement(self, quota, *options):
        return self.node_.ctl("statement", quota, "--of", "101", *options).stdout

    def call_ids(self, quota):
        rows = csv.DictReader(self.statement(quota, "--format", "csv").splitlines())
        return [row["call_id"] for row in rows if row["type"] == "call"]

    def test_call_id_of_a_dialer_is_that_of_the_call_record(self):
        self.rules(TALLY_PREPAID=101)
        self.node_.ctl("add", "prepaid", "-9", "--of", "101", "--per", "none", "--reason", "paid")
        self.office.answered(number := self.dialer_calls("Lead_7@crm.example")).hang_up()
        call_id = "Lead_7@crm.example;2"
        self.ami.wait(lambda: self.ami.find("Cdr", UniqueID=call_id), "the call record")
        self.assertConnects(number, "101")
        self.assertLedger()
        for quota in "minutes", "prepaid":
            self.assertIn(call_id, self.statement(quota).split())
            self.assertEqual(self.call_ids(quota), [call_id])
            self.assertIn(f'"call_id":"{call_id}"', self.statement(quota, "--format", "json").replace(" ", ""))
            excel = self.statement(quota, "--format", "excel").replace("\0", "")  # UTF-16
            self.assertIn(call_id, sum(csv.reader(excel.splitlines(), dialect="excel-tab"), []))
        bill, *_ = map(json.loads, self.node_.ctl("--json", "bill").stdout.splitlines())
        self.assertEqual((bill["of"], bill["minutes"], bill["to_bill"]), ("101", 1, 0))

    def test_call_ids_survive_an_outage_in_senders_and_in_the_backlog(self):
        self.rules()
        self.node_.kill()
        ids = [f"lead-{serial}" for serial in range(SENDERS + 2)]
        for channel_id in ids:
            self.office.answered(self.dialer_calls(f"{channel_id}^x")).hang_up()
        eventually(lambda: any("!tally-backlog!" in line for line in self.office.channels()), 30, "a count waits")
        self.node_.start()
        eventually(lambda: not self.office.calls(), 60, "all counts are sent")
        self.assertCountEqual(self.call_ids("minutes"), [f"{each}x;2" for each in ids])
