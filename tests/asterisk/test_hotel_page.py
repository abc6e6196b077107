"""Follows deploy/docs/hotel.md with a real Asterisk, from the shipped tally.conf to the first month's bill."""

import re
import ssl
from pathlib import Path

from support.asterisk.documented_pbx import DocumentedPbxTest, asterisk_problems
from support.asterisk.pbx import read, write
from support.asterisk.rules_office import LISTED, LOCKED, NO_MINUTES
from support.documents import text_of
from support.harness import eventually
from support.http_api import request
from support.page import Walk

MOBILE, LONDON = "01715550100", "00442079460001"


class HotelPage(DocumentedPbxTest):
    def assertCommandsOf(self, page, commands):
        """These commands need a whole machine, so tests/package runs them from the other page."""
        lines = [line.strip() for line in text_of("deploy", "docs", page).splitlines()]
        self.assertEqual([command for command in commands.splitlines() if command not in lines], [])

    def set_up_pbx(self, page):
        self.assertCommandsOf("install.md", page.take("sh", "1. Install Tally"))
        page.follow("2. Configure Tally")
        self.assertRegex(self.shell.run("tallyctl config show"), r"(?s)\ncountry = 49\b.*\nkeep-time = 70d\b")
        page.follow("3. Bar expensive numbers")
        self.write_dialplan(page.take("dialplan", "4. Write the dialplan"))
        context, section = (page.take("text", "5. Connect the phones") for _ in range(2))
        write(self.etc, pjsip=read(self.etc, "pjsip.conf").replace("context = from-internal\n", context) + section)
        self.assertEqual(asterisk_problems(*page.follow("5. Connect the phones")), [])

    def open_console(self, page):
        printed, = page.follow("8. Give the front desk the console")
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
        page = Walk("deploy/docs/hotel.md", self.shell)
        self.set_up_pbx(page)

        self.talk("201", MOBILE)
        self.assertEqual(self.refusal("201", "09001234567"), LISTED)
        self.assertEqual(self.refusal("203", MOBILE), NO_MINUTES)
        self.wait_ended("203")
        page.follow("6. Place test calls")
        self.assertNotIn("tallyctl:", *page.follow("7. Prepare the rooms"))
        self.open_console(page)
        self.assertCommandsOf("backup.md", page.take("sh", "9. Back up every night"))

        self.shell.run(page.take("sh", "10. Check a guest in"))
        lock, unlock = page.take("sh", "10. Check a guest in").splitlines()
        self.shell.run(lock)
        self.assertEqual(self.refusal("202", MOBILE), LOCKED)
        self.talk("202", "112")
        self.talk("202", "9", "front-desk")
        self.shell.run(unlock)
        self.talk("front-desk", "202", "202")
        for phone, number in ("201", MOBILE), ("201", MOBILE), ("201", LONDON), ("202", MOBILE), ("203", LONDON):
            self.talk(phone, number)

        _, statement, _ = page.follow("11. Check a guest out")
        self.assertEqual(re.findall(r"(?m)^minutes +call .* (0\d+) .* (\w+)$", statement),
                         [(MOBILE, "national"), (MOBILE, "national"), (LONDON, "abroad")])
        self.end_month()
        page.follow("12. Bill the month")
        self.assertRegex(Path(self.shell.folder, "bill.csv").read_text(encoding="utf-16"), r"202.*national.*Room 202")
        self.assertIsNone(page.next())
