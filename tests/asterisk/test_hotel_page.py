"""Follows the hotel's steps of billing.md with a real Asterisk, from the shipped tally.conf to a month's bill."""

import re
import ssl
from pathlib import Path

from support.asterisk.documented_pbx import DocumentedPbxTest, asterisk_problems
from support.asterisk.pbx import read, write
from support.asterisk.rules_office import LISTED, LOCKED, NO_MINUTES
from support.asterisk.softphones import OK
from support.documents import text_of
from support.harness import eventually
from support.http_api import request
from support.installed_scripts import printed_blocks
from support.page import Walk, blocks_of
from support.phones import describe

PAGE, HOTEL = "deploy/docs/billing.md", "A hotel or guest house"
MOBILE, LONDON, PREMIUM = "01715550100", "00442079460001", "09001234567"
BERLIN, BERLIN_WITH_CODE = "0305550100", "0049305550100"


class HotelPage(DocumentedPbxTest):
    def office_step(self, heading):
        return Walk(PAGE, self.shell, heading)

    def set_up_pbx(self, page):
        self.printed = printed_blocks(self.shell.run(self.office_step("1. Set up the routes").next().text))
        self.assertRegex(self.shell.run("tallyctl config show"), r"(?s)\ncountry = 49\b.*\nkeep-time = unlimited\b")
        self.prefixes = page.take("sh", "Bar expensive numbers")
        self.dialplan = page.take("dialplan", "Write the dialplan")
        self.assertIn(self.printed[0], self.dialplan)
        self.write_dialplan(self.dialplan)
        context, section = (page.take("text", "Connect the phones") for _ in range(2))
        write(self.etc, pjsip=read(self.etc, "pjsip.conf").replace("context = from-internal\n", context) + section)
        self.assertEqual(asterisk_problems(*page.follow("Connect the phones")), [])

    def reload(self, dialplan):
        self.write_dialplan(dialplan)
        self.assertEqual(asterisk_problems(self.shell.run("asterisk -rx 'dialplan reload'; tallyctl doctor")), [])

    def assertCarrierGets(self, phone, dialed, number):
        self.talk(phone, dialed)
        self.assertEqual(self.office["trunk1"].received[-1].number, number)

    def open_console(self, page):
        printed, = page.follow("Give the front desk the console")
        port, secret = int(re.search(r"https://127\.0\.0\.1:(\d+)/", printed)[1]), re.search(r"tally_\w+", printed)[0]
        tls = ssl.create_default_context(cafile=Path(self.node_.conf).with_name("api.pem"))

        def prepaid_room():
            try:
                return request(port, "GET", "/v1/phone?phone=203", secret=secret, tls=tls)
            except OSError:
                return None
        room = eventually(prepaid_room, 30, "the console's API responds").json
        self.assertEqual((room["label"], room["top_up"]["name"]), ("Room 203", "prepaid"))

    def test_the_checklist_bills_two_stays_and_a_month(self):
        page = Walk(PAGE, self.shell, HOTEL)
        self.set_up_pbx(page)

        self.talk("201", BERLIN)
        self.assertEqual(self.refusal("201", PREMIUM), LISTED)
        self.assertEqual(self.refusal("203", BERLIN), NO_MINUTES)
        self.wait_ended("203")
        page.follow("Place test calls")
        self.assertNotIn("tallyctl:", *page.follow("Prepare the rooms"))
        self.open_console(page)

        self.office_step("3. Set the prices").follow("3. Set the prices")
        self.assertNotRegex(self.shell.run("tallyctl doctor"), r"(?m)^warn +prices ")

        pay = "tallyctl credit 203 --minutes 30"
        self.shell.run(f"{pay}; {pay} --take-back")
        self.assertEqual(self.refusal("203", BERLIN), NO_MINUTES)
        self.shell.run(pay)
        self.shell.run("tallyctl lock 202")
        self.assertEqual(self.refusal("202", BERLIN), LOCKED)
        self.assertCarrierGets("202", "112", "112")
        self.talk("202", "9", "front-desk")
        self.shell.run("tallyctl unlock 202")
        self.talk("front-desk", "202", "202")
        self.assertCarrierGets("201", BERLIN_WITH_CODE, BERLIN_WITH_CODE)
        for phone, number in ("201", BERLIN), ("201", LONDON), ("202", BERLIN), ("203", LONDON):
            self.talk(phone, number)

        self.assertRegex(self.shell.run("tallyctl check-out 201"), r"(?s)0 prepaid, 3 to bill.*charge +0.54 EUR")
        self.assertRegex(self.shell.run("tallyctl check-out 203"), r"(?s)1 prepaid, 0 to bill.*a credit of 29")
        bill = self.shell.run("tallyctl bill --of 201 --stay last --prices")
        self.assertEqual(re.findall(r"(?m)^call .* (0\d+) .* ([\d.]+) +EUR\b", bill),
                         [(BERLIN_WITH_CODE, "0.02"), (BERLIN, "0.02"), (LONDON, "0.50")])
        self.assertEqual(self.shell.run("tallyctl bill --of 203 --stay last").count(LONDON), 1)
        self.end_month()
        bill = self.shell.run(self.office_step("5. Bill the month").next().text)
        self.assertRegex(bill, r"(?s)phone +202 +1 +0 +1 +Room 202 +0.02 +EUR.*already billed 4 of the 5 minutes")
        page.pass_over("A digit for an outside line")
        self.assertIsNone(page.next())

    def test_a_room_becomes_prepaid_and_a_check_out_is_repeated(self):
        self.set_up_pbx(Walk(PAGE, self.shell, HOTEL))
        self.talk("202", BERLIN)
        self.reload(self.dialplan.replace("TALLY_PREPAID=203", "TALLY_PREPAID=203,202"))
        self.assertEqual(describe(self.node_, "202")["top_up"]["name"], "minutes")
        self.assertEqual(self.refusal("202", BERLIN), NO_MINUTES)
        self.wait_ended("202")
        self.assertEqual(describe(self.node_, "202")["top_up"]["name"], "prepaid")

        self.talk("201", LONDON)
        self.assertIn("abroad: 1 to bill", self.shell.run("tallyctl check-out 201"))
        call = self.office["201"].call(BERLIN)
        self.assertEqual(call.result(), OK)
        eventually(lambda: describe(self.node_, "201")["calls"], 30, "the node knows of the call")
        self.assertRegex(self.shell.run("tallyctl check-out 201"), r"(?s)^(?=.*tallyctl:).*abroad: 1 to bill")
        call.hang_up()
        self.wait_ended("201")
        self.assertIn("national: 1 to bill", self.shell.run("tallyctl check-out 201"))

    def test_the_typed_prefixes_bar_premium_numbers_without_the_barred_route(self):
        self.set_up_pbx(Walk(PAGE, self.shell, HOTEL))
        self.shell.run(self.prefixes)
        self.reload(self.dialplan.replace("TALLY_BARRED_ROUTES=premium", "TALLY_BARRED_ROUTES=\nTALLY_BARRED=barred"))
        self.assertEqual(self.refusal("201", PREMIUM), LISTED)

    def test_the_other_routes_work_with_and_without_a_digit_for_an_outside_line(self):
        self.set_up_pbx(Walk(PAGE, self.shell, HOTEL))
        variables, direct, rest = re.split(r"(?m)^(?=\[(?:hotel|emergency-trunk)\])", self.dialplan)
        local, local_with_digit = re.findall(r"`(exten => .*?)`", text_of(PAGE))
        outside = blocks_of(PAGE)[-1].text
        self.assertIn(self.printed[0] + self.printed[1], outside)
        self.shell.run("tallyctl lock 202 --force")

        for digit, context, hotel in ("", "hotel", direct + local), ("0", "hotel-outside", outside + local_with_digit):
            with self.subTest(context):
                write(self.etc, pjsip=read(self.etc, "pjsip.conf").replace("context=hotel", f"context={context}"))
                self.shell.run("asterisk -rx 'module reload res_pjsip.so'")
                self.reload(f"{variables}{hotel}\n{rest}")
                for number in "110", "112":
                    for dialed in {number, digit + number}:
                        self.assertCarrierGets("202", dialed, number)
                self.talk("202", "9", "front-desk")
                self.assertEqual(self.refusal("202", digit + "116117"), LOCKED)
                for number in PREMIUM, "0049" + PREMIUM[1:]:
                    self.assertEqual(self.refusal("201", digit + number), LISTED)
                for number in "08001234567", "116117":
                    self.assertCarrierGets("203", digit + number, number)
                for number in BERLIN_WITH_CODE, MOBILE, LONDON, "115":
                    self.assertCarrierGets("201", digit + number, number)
                self.assertCarrierGets("201", digit + "23125", "03023125")
                self.assertEqual(re.findall(r"(?m)^route +(.*) to bill", self.shell.run("tallyctl check-out 201")),
                                 ["abroad: 1", "mobile: 1", "national: 2", "service: 1"])
