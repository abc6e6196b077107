"""Follows the office's steps of billing.md with a real Asterisk, from the shipped tally.conf to a bill in money."""

import re
from pathlib import Path

from support.asterisk.dialplans import as_route
from support.asterisk.documented_pbx import DocumentedPbxTest, asterisk_problems
from support.asterisk.pbx import read, write
from support.installed_scripts import printed_blocks
from support.page import Walk

MOBILE, BERLIN, LONDON = "01715550100", "0305550100", "00442079460001"
SET_UP, IMPORT = "1. Set up the routes", "2. Import the names"


class OfficePage(DocumentedPbxTest):
    def set_up_routes(self, page):
        emergency, _, trunk, route, variables, include, overload = printed_blocks(
            self.shell.run(page.take("sh", SET_UP)))
        self.write_dialplan(f"[from-internal]\n{emergency}{as_route('_0X.', route)}{trunk}{variables}{include}")
        write(self.etc, pjsip=read(self.etc, "pjsip.conf") + overload)
        self.assertEqual(asterisk_problems(self.shell.run(page.take("sh", SET_UP))), [])
        self.talk("201", MOBILE)
        page.follow(SET_UP)

    def test_the_checklist_bills_a_month_in_which_an_employee_leaves(self):
        page = Walk("deploy/docs/billing.md", self.shell).set_aside("A hotel or guest house")
        self.set_up_routes(page)
        Path(self.shell.folder, "staff.csv").write_text(page.take("csv", IMPORT), encoding="utf-8")
        page.follow(IMPORT)
        page.follow("3. Set the prices")
        self.assertRegex(self.shell.run("tallyctl doctor"), r"(?m)^ok +prices ")

        self.talk("202", LONDON)
        self.assertRegex(*page.follow("4. Hand a phone over"), r"(?s)^(?=.*Ben Okafor).*this month .*0\.50 EUR")
        self.talk("202", BERLIN)
        self.end_month()
        _, calls = page.follow("5. Bill the month")
        self.assertEqual(re.findall(r"(?m)^call .* ([\d.]+) +EUR\b", calls), ["0.50", "0.02"])
        self.assertRegex(Path(self.shell.folder, "bill.csv").read_text(encoding="utf-16"), r"201.*Anna Weber")
        self.assertIsNone(page.next())
