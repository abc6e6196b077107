"""Runs the commands of deploy/docs/phones.md in order."""

import re
import time
from pathlib import Path

from support.front_desk import FrontDesk
from support.itemized_calls import meter
from support.page_examples import manual_page, run_examples


class PhonesPage(FrontDesk):
    def test_every_command_succeeds_without_a_warning_and_prints_what_the_page_shows(self):
        self.dial("201", 7, MONTHLY_MINUTES="500", MONTHLY_CALLS="100")
        self.check_out("201")
        self.correct("201", "prepaid", -13, "paid")
        meter(self.server, "201", 4, "minutes,per=month", "prepaid", route="abroad")
        for minutes, route in (8, "abroad"), (30, "national"):
            meter(self.server, "201", minutes, "minutes,per=month", route=route)
        self.server.ctl("phone", "202", "--label", "Bne Okafor")
        self.correct("202", "prepaid", -3, "paid")
        self.dial("202", 3, MONTHLY_MINUTES="500", PREPAID="202")
        for route, price in ("national", "0.10"), ("abroad", "0.50"):
            self.server.ctl("price", route, price, "EUR")
        page, rooms = manual_page("phones.md"), Path(self.folder, "rooms.csv")
        rooms.write_text(re.search(r"(?s)```csv\n(.*?)```", page)[1], encoding="utf-8")
        page = page.replace("--since 2026-01-30", f"--since {time.strftime('%F')}")
        results = run_examples(self, self.server, page.replace(rooms.name, str(rooms)))
        self.assertEqual({done.stderr for done in results}, {""})
        self.assertRegex("".join(done.stdout for done in results), "(?s)Locked by.*38 to bill.*undone.*Room 202")
        self.assertRegex(self.server.ctl("bill", "--labels").stdout, r"202 .* Ben Okafor")
        self.assertNotIn("202", self.server.ctl("phones").stdout)
