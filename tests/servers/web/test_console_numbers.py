"""Tests the console's results of votes, its bill and its summary of the day in a real browser."""

import json

from support.console import ENTER, MONDAY, SupervisorTest
from support.http_api import wait_serving
from support.limit_callers import LimitCall
from support.shifted_clock import DAY, HOUR


class Numbers(SupervisorTest):
    def test_a_vote_shows_its_own_results_whatever_its_counters_are_called(self):
        for vote, choices in (("week1", 4 * ["yes"] + ["no"]), ("week2", ["yes", "no", "no", "maybe"])):
            for voter, choice in enumerate(choices):
                self.vote(choice, 100 + voter, vote)
        self.server.ctl("close", "week1")
        self.visit("votes")
        self.click('[aria-label="Results of Vote for maybe, no, yes"]')
        self.wait("#vote-view li", lambda texts: [" ".join(text.split()) for text in texts] == [
            "no 2 50.0% Lifetime total: 3", "maybe 1 25.0%", "yes 1 25.0% Lifetime total: 5"])
        self.vote("maybe", 200, "week2")
        self.wait_keys("maybe", "no", "yes")
        self.check_both_layouts("results")
        self.server.ctl("close", "week2", "--forget")
        self.wait_text("#vote-view .summary", "Its counters still have their lifetime totals")
        self.wait_keys()

    def test_a_bill_has_the_numbers_of_tallyctl_and_says_what_is_missing(self):
        self.dial("tickets")  # The log begins in March.
        self.clock.set(MONDAY + 25 * DAY)
        for period in ("per=day", "per=month"):
            for key, amount in (("201", 30), ("=202", 12)):
                self.dial("minutes", f"of={key}", f"by={amount}", period)
        self.server.ctl("add", "minutes", "-5", "--of", "201", "--per", "month", "--reason", "refund")
        self.clock.set(MONDAY + 55 * DAY)
        self.dial("minutes", "of=201", "by=99", "per=month")
        self.visit("quotas")
        self.wait_keys("201")
        self.click("#open-bill")
        self.click("#bill-kinds :last-child")
        self.wait("#bill tr", lambda texts: [text.split() for text in texts[1:]] == [
            ["=202", "12", "0", "0", "0"], ["201", "30", "-5", "5", "0"], ["Total", "42", "-5", "5", "0"]])
        self.assertEqual((self.texts("#bill h3"), self.texts("#bill-gaps")), (["minutes, April 2027"], []))
        self.check_both_layouts("bill")
        printed = self.server.ctl("--json", "report", "minutes", "--per", "month", "--by", "month", "--month",
                                  "2027-04", check=False)
        rows = [line.split("\t") for line in self.download("#bill-download").decode("utf-16").splitlines()[1:]]
        self.assertCountEqual([(row[1].strip("\"'"), int(row[3]), int(row[4])) for row in rows],
                              [(row["of"], row["amount"], row["corrections"])
                               for row in map(json.loads, printed.stdout.splitlines())])
        self.assertEqual(rows[0][1], '"\'=202"')
        self.window.act('[name="month"] [value="2027-05"]', "click")
        self.wait_text("#bill h3", "May 2027 (so far)")
        self.window.act('[name="month"] [value="2027-03"]', "click")
        self.wait_text("#bill-gaps", "The log has nothing before Mar 8, 2027")
        self.window.act('[name="month"] [value="2027-01"]', "click")
        self.wait("#bill-gaps", lambda texts: texts == ["The log has nothing from this time."])
        self.fill('#bill-view [name="name"]', "typo" + ENTER)
        self.wait_text("#bill-view .summary", "no usage of typo in January 2027")

    def test_a_limit_with_keys_says_that_one_was_full(self):
        self.addCleanup(LimitCall(self.server, "lines=1", "of=201").end)
        LimitCall(self.server, "lines=1", "of=201").end()
        self.visit("overview")
        self.wait_text("#trunks", "Today: 1 call, peak 1 over all keys, 1 denied because a key was full")

    def test_the_first_page_shows_the_day_after_a_restart_and_current_values_without_history(self):
        self.dial("tickets", "by=500")
        self.hold_trunk(3, MONDAY + DAY + 10 * HOUR, 1200)
        self.dial("tickets", "by=2")
        self.dial("hotline", "by=7")
        for key, used in (("201", 1), ("202", 2)):
            self.dial("outbound", f"of={key}", f"by={used}", "max=2", "per=day")
        self.server.stop()
        self.server.start()
        wait_serving(self.port)
        self.dial("outbound", "of=202", "max=2", "per=day")
        self.visit("overview")
        self.wait_text("#trunks", "Today: 3 calls, peak 3, full for 20 minutes")
        self.wait("#busiest li", lambda texts: [text.split() for text in texts] == [["hotline", "7"], ["tickets", "2"]])
        self.wait("#nearest .key, #denied .key", lambda texts: texts == ["202", "201", "outbound"])
        self.assertEqual(len(self.texts(".hours .full")), 1)
        self.check_both_layouts("today")
        self.window.open(f"http://127.0.0.1:{self.port}/#token=secret-of-dora")
        self.wait_text("#today-remarks", "These are the current values")
        self.wait("#busiest .key, #nearest .key", lambda texts: texts == ["202", "201", "tickets", "hotline"])
