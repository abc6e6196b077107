"""Runs the commands of deploy/docs/reports.md and replica/REPORTS.md."""

import re
from pathlib import Path

from support.corrected_calls import billed, calls
from support.documents import text_of
from support.harness import TALLYCTL, call, run
from support.itemized_calls import meter
from support.limit_callers import LimitCall
from support.page_examples import manual_page, run_examples
from support.recorded_gaps import gaps
from support.shifted_clock import DAY, HOUR
from support.timed_nodes import NOVEMBER, TimedTest, wait_in_sync


def section(text, title):
    """Returns the text under a heading, with that of its subheadings."""
    level = re.search(rf"(?m)^(#+) {title}$", text)
    return re.split(rf"(?m)^#{{1,{len(level[1])}}} ", text[level.end():])[0]


REPORTS, RULES = manual_page("reports.md"), text_of("replica", "REPORTS.md")
OWN_TESTS = "Prices", "Your own quotas", "List and dismiss gaps", "Correct a call"


class BillingPages(TimedTest):
    def setUp(self):
        super().setUp()
        self.pbx = self.timed_node("pbx", "[log]\nkeep-time = 70d")

    def follow_gaps_page(self, node, title, *replacements):
        """Returns the output of one section's commands."""
        text = section(REPORTS + RULES, title)
        for old, new in ("2026-", "2037-"), ("/var/lib/tally", node.state), *replacements:
            text = text.replace(old, new)
        return "".join(done.stdout for done in run_examples(self, node, text))

    def test_reports(self):
        pbx = self.pbx
        pbx.ctl("credit", "201", "--minutes", "4", "--force")
        for minutes, call_id, quotas in ((4, "[abroad]1793728800.17", ("minutes,per=month", "prepaid")),
                                         (8, "[abroad]1793815200.52", ("minutes,per=month",)),
                                         (30, "[national]1793901600.96", ("minutes,per=month",))):
            for quota in quotas:
                call(pbx, "count", (*quota.split(","), "of=201", f"by={minutes}",
                                    f"call-details={60 * minutes}//{call_id}"))
        meter(pbx, "202", 22, "minutes,per=month", route="national")
        meter(pbx, "202", 3, "minutes,per=month")
        call(pbx, "count", ("outbound", "of=201", "per=month"))
        self.clock.set(NOVEMBER + 30 * DAY + HOUR)
        LimitCall(pbx, "trunk1=30").end()
        text = REPORTS.replace("--format excel", "--format csv")
        for title in OWN_TESTS:
            text = text.replace(section(text, title), "\n")
        results = run_examples(self, pbx, text)
        self.assertEqual({done.stderr for done in results}, {""})

    def test_corrections(self):
        self.pbx.ctl("phone", "202", "--label", "Sales")
        meter(self.pbx, "201", 4, "minutes,per=month")
        text = section(REPORTS, "Correct a call").replace("KEY", calls(self.pbx)[0]["key"])
        run_examples(self, self.pbx, text.replace("2026-11-23", "2037-11-01"))
        self.assertEqual(billed(self.pbx), [("201", 3, "added"), ("201", 4, None)])

    def test_waiving_a_night_leaves_the_other_calls(self):
        for hour, phone, minutes in (1, "203", 1), (3, "203", 2), (4, "203", 3), (4, "201", 4), (7, "203", 5):
            self.clock.set(NOVEMBER + 19 * DAY + hour * HOUR)
            meter(self.pbx, phone, minutes, "minutes,per=month", route="abroad")
        script, = re.findall(r"(?s)```sh\n(.*?)```", section(REPORTS, "Correct a call"))
        tallyctl = Path(self.folder, "tallyctl")
        tallyctl.write_text(f'#!/bin/sh\nexec {TALLYCTL} -c {self.pbx.conf} "$@"\n', encoding="utf-8")
        tallyctl.chmod(0o755)
        run("sh", "-c", f"PATH={self.folder}:$PATH\n{script.replace('2026-', '2037-')}", env=self.pbx.env)
        self.assertEqual(billed(self.pbx), [("201", 4, None), ("203", 1, None), ("203", 0, "waived"),
                                            ("203", 0, "waived"), ("203", 5, None)])

    def test_prices(self):
        meter(self.pbx, "201", 4, "minutes,per=month", "prepaid", route="abroad")
        for minutes, route in (8, "abroad"), (30, "national"):
            self.clock.elapse(HOUR)
            meter(self.pbx, "201", minutes, "minutes,per=month", route=route)
        site_prices = section(manual_page("merging.md"), "Prices of a site")
        run_examples(self, self.pbx, section(REPORTS, "Prices") + site_prices)
        self.assertIn("6.60 EUR", self.pbx.ctl("check-out", "201").stdout)

    def test_billing_reference(self):
        pbx = self.pbx
        meter(pbx, "401", 1, "minutes,per=month")
        pbx.ctl("check-out", "401")
        pbx.ctl("add", "card", "-30", "--of", "401", "--per", "none", "--reason", "paid")
        meter(pbx, "401", 7, "card", "minutes,per=month")
        results = run_examples(self, pbx, section(RULES, "Which calls credit pays for") +
                               section(RULES, "Where a first stay begins") + section(REPORTS, "Your own quotas"))
        self.assertIn("20 used, 5 prepaid, 15 to bill", "".join(done.stdout for done in results))

    def test_the_gap_of_a_join(self):
        branch = self.timed_node("branch")
        meter(branch, "301", 12, "minutes,per=month")
        branch.join_cluster_of(self.pbx, "--add")
        wait_in_sync(self.pbx, branch)
        self.assertEqual(self.pbx.ctl("bill", "--month", "2037-11", check=False).returncode, 4)
        self.assertRegex(self.follow_gaps_page(branch, "After a join"), r"phone +301 +12 +0 +12")

    def test_the_gap_of_a_restore_and_its_dismissal(self):
        pbx = self.pbx
        meter(pbx, "201", 5, "minutes,per=month")
        self.clock.set(NOVEMBER + 9 * DAY + 4 * HOUR)
        backup = pbx.back_up("--history", "yes")
        self.clock.set(NOVEMBER + 9 * DAY + 15 * HOUR)
        meter(pbx, "201", 12, "minutes,per=month")
        pbx.kill()
        self.clock.elapse(HOUR)
        pbx.restore(backup, keep_old=True)
        pbx.start()
        self.assertRegex(self.follow_gaps_page(pbx, "After a restore"), r"total +201 +per=month +12 ")
        self.assertEqual(pbx.ctl("bill", check=False).returncode, 4)
        gap, = gaps(pbx, "restore")
        self.follow_gaps_page(pbx, "List and dismiss gaps", ("3f9a1c2e", gap["id"]))
        pbx.ctl("bill")
