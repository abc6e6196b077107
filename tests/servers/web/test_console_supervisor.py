"""Tests the console's history, activity and actions in a real browser, against a node that has run for two days."""

from support.browser import HOSTILE, PHONE
from support.console import ENTER, MONDAY, TAB, SupervisorTest
from support.harness import call, eventually
from support.http_api import wait_serving
from support.limit_callers import LimitCall, in_use
from support.shifted_clock import DAY, HOUR

LEFT, HOME, END = "\ue012", "\ue011", "\ue010"
CALLER = "030 1234567"


class Supervisor(SupervisorTest):
    def dial_out(self):
        return self.dial("outbound", f"of={CALLER}", "max=2", "per=month")["TALLY_STATUS"]

    def lose_next_response(self):
        self.window.run("""const send = fetch;
            window.fetch = (url, options) => send(url, options).then(response => {
                if (options.method !== "POST")
                    return response;
                window.fetch = send;
                throw new Error("lost");
            });""")

    def test_five_tasks_need_no_shell(self):
        self.hold_trunk(1, MONDAY + 10 * HOUR, 600)
        self.hold_trunk(3, MONDAY + DAY + 14 * HOUR + 600, 1200)
        self.clock.set(MONDAY + 2 * DAY + 11 * HOUR)
        self.server.stop()  # The node forgets the idle trunk.
        self.server.start()
        wait_serving(self.port)
        self.assertEqual([self.dial_out() for _ in range(3)], ["FINAL", "FINAL", "DENIED"])
        self.assertEqual([self.vote("song-1", 101), self.vote("song-2", 102), self.vote("act-1", 103, "act")],
                         ["FINAL"] * 3)
        self.assertEqual(self.dial("tickets", "by=41")["TALLY_NUMBER"], "41")
        self.visit("quotas")
        self.top_up_a_quota()
        self.end_a_vote()
        self.reset_the_tickets()
        self.see_what_changed()
        self.see_that_the_trunk_was_full_yesterday()

    def top_up_a_quota(self):
        self.click('[aria-label="Top up 49301234567 in outbound per month"]')
        self.window.press("1" + TAB + "paid for more")
        self.wait_text("#correction-text", "has used 2 of 2 per month. Afterwards it has used 1 of 2 per month.")
        self.check_both_layouts("top-up")
        self.window.press(ENTER)
        self.wait_text("li", "1 of 2")
        self.check_both_layouts("quotas")
        self.assertEqual([self.dial_out(), self.dial_out()], ["FINAL", "DENIED"])

    def end_a_vote(self):
        self.click('[href="#votes"]')
        self.click('[aria-label="Close Vote for song-*"]')
        self.wait_text("#close-vote", "Closing is permanent")
        for name, error in (("Song", "not the name of this vote"), ("act", "another vote")):
            self.fill("#vote-name", name + ENTER)
            self.wait_text("#close-vote .error", error)
        self.check_both_layouts("close-vote")
        self.fill("#vote-name", "song" + ENTER)
        self.wait("li .tag", lambda texts: texts == ["Open", "Closed"])
        self.check_both_layouts("votes")
        self.assertEqual([self.vote("song-1", 104), self.vote("act-1", 104, "act")], ["DENIED", "FINAL"])
        self.click('[aria-label="Results of song"]')
        self.wait_text("#vote-state", "Closed")
        self.check_both_layouts("closed-vote")
        self.click("#vote-totals")
        self.wait_text("#counters-closed", "The vote song is closed.")

    def reset_the_tickets(self):
        self.fill("#counters-view input", ENTER)
        self.click('[aria-label="Set tickets"]')
        self.wait_text("#correction-text", "The total is 41. The next caller gets number 1. Numbers will repeat")
        self.window.press(ENTER)
        self.wait_text("#notice", "tickets is now 0")
        self.check_both_layouts("counters-set")
        self.assertEqual(self.dial("tickets")["TALLY_NUMBER"], "1")

    def see_what_changed(self):
        self.click('[href="#activity"]')
        self.wait(".change", lambda texts: [text.split() for text in texts] == [
            "Corrected by -41 anna".split(), ["Closed"], "Topped up by 1 anna: paid for more".split()])
        self.wait_text(".summary", "Times are in the time zone UTC")
        self.wait_text(".summary", "The log has nothing before Mar 8, 2027")
        self.check_both_layouts("activity")
        self.window.act('[name="what"] [value="all"]', "click")
        self.fill('[name="search"]', "+49 30 1234567" + ENTER)
        self.wait_keys(*["outbound"] * 4)

    def see_that_the_trunk_was_full_yesterday(self):
        self.click('[href="#limits"]')
        self.wait_text("#limits-view li", "trunk")  # This text moves the link.
        self.click('[href="#history?kind=limit"]')
        self.wait_text("h2", "History of a limit")
        self.fill('#history-view [name="name"]', "trunk" + ENTER)
        self.click('[data-range="week"]')
        self.wait_text("#history-headline", "Full for 20 minutes in the last 7 days (incomplete data)")
        self.check_both_layouts("history-week")
        self.window.press(2 * TAB + END)
        self.wait_text("#history-readout", "Wed, Mar 10 Peak 0, 0 calls")
        self.window.press(HOME)
        self.wait_text("#history-readout", "Thu, Mar 4 No data")
        self.window.press(END + LEFT)
        self.wait_text("#history-readout", "Tue, Mar 9 Peak 3 of 3, full for 20 minutes, 3 calls")
        self.assertEqual([len(self.texts(f"#history-plot .{part}")) for part in ("gap", "bar", "full")], [5, 3, 1])
        rows = [line.split(",") for line in self.download("#history-download").decode("ascii").splitlines()]
        self.assertEqual([row[:4] + row[6:] for row in rows[:1] + rows[4:]], [
            ["start", "calls", "peak", "max", "remark"], ["2027-03-07", "", "", "", "no data"],
            ["2027-03-08", "1", "1", "3", "incomplete"], ["2027-03-09", "3", "3", "3", ""],
            ["2027-03-10", "0", "0", "", ""]])

        self.click("#history-readout a")
        self.wait("#history-headline", lambda texts: texts == ["Full for 20 minutes on Tue, Mar 9"])
        self.click("#history-view summary")
        self.assertEqual([row.split()[3:8] for row in self.texts("#history-view tbody tr") if "\t3\t" in row],
                         [["2:00", "PM", "3", "3", "3"]])
        self.check_both_layouts("history-day")

    def test_an_outage_is_hatched_and_its_slots_are_not_shown_as_measured(self):
        self.hold_trunk(3, MONDAY + 10 * HOUR, 600)
        self.clock.set(MONDAY + DAY + 8 * HOUR + 1800)
        for _ in range(3):
            self.addCleanup(LimitCall(self.server, "trunk=3").end)
        self.server.kill()
        self.clock.set(MONDAY + DAY + 18 * HOUR + 1800)
        self.server.start()
        wait_serving(self.port)
        eventually(lambda: in_use(self.server, "trunk") == 0, 60, "the slots are free")
        report = self.ask(200, "GET", "/v1/reports/trunk?since=1d", secret="secret-of-anna").json
        (outage,), (before, after) = report["warnings"], report["covered"]
        self.assertEqual((outage["type"], outage["since_ms"], outage["until_ms"]),
                         ("node_down", before["until_ms"], after["since_ms"]))
        self.assert_described()

        self.visit("history?kind=limit&name=trunk")
        self.wait_text("#history-headline", "Full for an unknown time in the last 24 hours (incomplete data)")
        self.wait_text("#history-view .summary", "The node was not running from about Mar 9, 2027, 8:")
        self.assertEqual([len(self.texts(f"#history-plot .{part}")) for part in ("gap", "full")], [11, 2])
        rows = self.download("#history-download").decode("ascii").splitlines()
        self.assertEqual(rows[14:16], ["2027-03-09 08:00,3,3,3,,,incomplete and approximate",
                                       "2027-03-09 09:00,,,,,,no data"])
        self.click('[data-range="week"]')
        self.wait_text("#history-headline", "Full for at least 10 minutes in the last 7 days")
        self.click('[href="#activity"]')
        self.wait("#activity-view .summary", lambda texts: "was not running" in texts[0] and "lacks" not in texts[0])

    def test_a_top_up_without_a_period_changes_no_other_total(self):
        def totals():
            return [(each["of"], each["period"], each["amount"])
                    for each in self.ask(200, "GET", "/v1/quotas?name=prepaid").json["quotas"]]

        self.dial("prepaid", "of=201", "by=2", "max=2")
        self.dial("prepaid", "of=2010", "max=2")
        self.visit("quotas")
        self.click('[aria-label="Top up 201 in prepaid"]')
        self.lose_next_response()
        self.window.press("2" + ENTER)
        self.wait_text("#correction .error", "retry")
        self.window.press(ENTER)
        self.wait_text("#notice", "201 in prepaid has now used 0 of 2")
        self.wait_text("li", "0 of 2")  # The row and its button are replaced after the notice appears.

        self.dial("prepaid", "of=201", "by=2", "max=2")
        self.click('[aria-label="Top up 201 in prepaid"]')
        self.dial("prepaid", "of=201", "by=3", "max=5", "per=day")
        self.window.press("1" + ENTER)
        self.wait_text("#notice", "201 in prepaid has now used 1 of 2")
        self.assertCountEqual(totals(), [("201", "none", 1), ("201", "per=day", 3), ("2010", "none", 1)])

    def test_a_top_up_of_a_rolling_window_says_when_it_expires(self):
        self.dial("attempts", "of=201", "max=3", "for=24h", "rolling=yes")
        self.visit("quotas")
        self.wait_text("li", "Falls ")
        self.click('[aria-label="Top up 201 in attempts in 1 day"]')
        self.wait_text("#correction-text", "The top-up expires with the oldest count")

    def credit(self, caller):
        """Returns the total that the prepaid recipe reads before it dials."""
        return call(self.server, "get", ["prepaid", "of=agi_callerid"],
                    env={"agi_callerid": caller}).variables["TALLY_TOTAL"]

    def test_a_new_phone_gets_its_first_prepaid_minutes(self):
        self.assertEqual(self.credit("2010"), "0")
        self.visit("quotas")
        self.click("#top-up-new")  # Not even the quota exists yet.
        self.window.press("prepaid" + TAB + "2010" + TAB + "Never" + TAB + TAB + ENTER)
        self.wait_text("#correction-text", "2010 is new in prepaid")
        self.window.press("60" + ENTER)
        self.wait_text("#warning", "This created the quota")
        call(self.server, "prepaid", ["5"], env={"agi_callerid": "2010"})
        self.assertEqual(self.credit("2010"), "-55")
        self.click("#close-warning")

        for typed, key, caller, found in (("030 1234567", "49301234567", "+49301234567", "Nothing matches"),
                                          ("+49 40 7654321", "49407654321", "0407654321", "Nothing matches"),
                                          ("201", "201", "201", "1 quota")):
            self.fill("#quotas-view input", typed + ENTER)
            self.wait_text(".summary", found)
            self.click("#top-up-new")
            self.window.press(ENTER)
            self.wait_text("#correction-text", f"{key} is new in prepaid")
            self.window.press("30" + ENTER)
            self.wait_text("#notice", f"{key} in prepaid now has 30 left.")
            self.assertEqual(self.credit(caller), "-30")
        self.assertEqual(self.window.run("return document.activeElement.id"), "top-up-new")

        self.window.press(ENTER)
        self.fill("#new-key-of", "+44 020 7946 0000" + ENTER)
        self.wait_text("#correction-text", "has a 0 after its country code")
        self.click("#correction .cancel")
        self.click("#top-up-new")
        self.fill("#new-key-of", "0049 30 1234567" + ENTER)
        self.wait_text("#correction-text", "49301234567 in prepaid has 30 left.")

    def test_a_new_key_is_topped_up_in_the_chosen_period_even_if_that_has_no_totals_now(self):
        def count(*options):
            return self.dial("outbound", f"of={CALLER}", *options)["TALLY_NUMBER"]

        self.dial("outbound", "of=201", "per=day")
        self.dial("outbound", "of=201", "per=month")
        self.dial("outbound", "of=202", "for=90m")
        self.clock.set(MONDAY + DAY)
        self.visit("quotas", PHONE)
        self.fill("#quotas-view input", CALLER + ENTER)
        self.wait_text(".summary", "Nothing matches")
        self.check_both_layouts("no-quota")
        self.window.press(TAB + ENTER + TAB + "Per day")
        self.check_both_layouts("new-key")
        self.window.press(TAB + TAB + ENTER)
        self.wait_text("#correction-text", "49301234567 is new in outbound")
        self.window.press("5")
        self.check_both_layouts("top-up-new")
        self.window.press(ENTER)
        self.wait_text("#notice", "now has 5 extra today.")
        self.assertEqual([count("per=day"), count("per=month")], ["-4", "1"])

    def test_a_token_that_may_not_read_tops_up_the_duration_that_it_names(self):
        for period in "for=90m", "for=24h":
            self.dial("prepaid", "of=201", period)
        self.visit("quotas", secret="secret-of-cleo")
        self.wait_text(".summary", "may not read quotas")  # Loading hides the search form, which moves the button.
        self.click("#top-up-new")
        self.window.press("202" + TAB + "For" + TAB + "90m")
        self.check_both_layouts("new-key-duration")
        self.window.press(ENTER)
        self.wait_text("#correction-text", "may not read the total of 202 in prepaid")
        self.window.press("60" + ENTER)
        self.wait_text("#notice", "202 in prepaid now has 60 extra in 90 minutes.")
        self.assertEqual([self.dial("prepaid", "of=202", period)["TALLY_NUMBER"] for period in ("for=90m", "for=24h")],
                         ["-59", "1"])

    def test_a_top_up_in_a_duration_that_no_call_has_used_is_pointed_out_and_undone(self):
        def choose(key, duration):
            self.click("#top-up-new")
            self.fill("#new-key-duration", duration)
            self.fill("#new-key-of", key + ENTER)

        self.dial("outbound", "of=201", "for=24h")
        self.visit("quotas")
        self.wait_text(".summary", "1 quota")
        self.click("#top-up-new")
        self.window.press("202" + TAB + "For" + TAB + "24m" + ENTER)
        self.wait_text("#correction-text", "202 is new in outbound")
        self.window.press("9" + ENTER)
        self.wait_text("#warning", "calls have counted this quota with for=1d, not for=24m.")
        self.check_both_layouts("top-up-warning")
        self.click("#undo")
        self.wait_text("#notice", "Undone: 202 in outbound has now used 0")
        self.wait_text(".summary", "2 quotas")
        choose("201", "24 hours")
        self.wait_text("#correction-text", "201 in outbound has used 1 ")
        self.window.press("5" + ENTER)
        self.wait_text("#notice", "now has 4 extra")
        self.assertEqual(self.dial("outbound", "of=201", "for=24h")["TALLY_NUMBER"], "-3")
        self.click('[href="#activity"]')
        self.wait("#activity-view .actions", lambda texts: texts == ["Undo", "Undo", "Undone"])

    def test_a_period_that_the_node_doubts_is_topped_up_only_after_a_confirmation(self):
        self.ask(200, "POST", "/v1/corrections/prepaid", {"of": "201", "per": "month", "by": -9},
                 secret="secret-of-anna", key="a-mistake")
        self.visit("quotas")
        self.wait_text(".summary", "1 quota")
        for confirms in False, True:
            self.click("#top-up-new")
            self.window.press("202" + TAB + "Never" + TAB + TAB + ENTER)
            self.wait_text("#correction-text", "202 is new in prepaid")
            self.assertEqual(self.texts("#correction .check"), [])
            self.window.press("60" + ENTER)
            self.wait_text("#correction .error", "Check the quota's name and period")
            self.assertEqual(self.credit("202"), "0")
            self.click("#correction-force")
            self.check_both_layouts("top-up-anyway")
            self.click("#correction .primary" if confirms else "#correction .cancel")
            self.wait_closed()
        call(self.server, "prepaid", ["5"], env={"agi_callerid": "202"})
        self.assertEqual(self.credit("202"), "-55")

    def test_a_counter_is_not_set_with_another_consequence_than_was_shown(self):
        self.dial("tickets", "by=5")
        self.visit("counters")
        self.click('[aria-label="Set tickets"]')
        self.window.press("7")
        self.wait_text("#correction-text", "The numbers in between are skipped.")
        self.dial("tickets", "by=4")
        self.window.press(ENTER)
        self.wait_text("#correction .error", "Nothing was changed")
        self.wait_text("#correction-text", "The total is 9. The next caller gets number 8. Numbers will repeat")
        self.assertEqual(self.dial("tickets")["TALLY_NUMBER"], "10")
        self.window.press(ENTER)
        self.wait_text("#notice", "tickets is now 7")

    def test_a_counter_is_not_set_from_the_total_of_a_node_that_is_catching_up(self):
        self.dial("tickets", "by=5")
        self.visit("counters")
        self.click('[aria-label="Set tickets"]')
        self.window.run("""const send = fetch;
            window.fetch = async (url, options) => {
                const response = await send(url, options);
                return !String(url).includes("names=") ? response
                    : Response.json({...await response.json(), catching_up: true});
            };""")
        self.window.press(ENTER)
        self.wait_text("#correction .error", "catching up")
        self.assertEqual(self.dial("tickets")["TALLY_NUMBER"], "6")

    def test_a_vote_without_voters_is_closed_by_its_counters(self):
        for name in ("poll-1", "poll-2", "polls"):
            self.dial(name)
        self.visit("counters", PHONE)
        self.click('[aria-label="Compare poll-*"]')
        self.click("#close-counters")
        self.wait_text("#confirm-text", "Closing is permanent. poll-1, poll-2 will never count")
        self.wait_text("#confirm-text", "A candidate that has had no call yet stays open.")
        self.click("#confirm-submit")
        self.wait_text("#counters-closed", "The votes poll-1, poll-2 are closed.")
        self.assertEqual([self.dial(name)["TALLY_STATUS"] for name in ("poll-1", "poll-2", "polls")],
                         ["DENIED", "DENIED", "FINAL"])

    def test_a_lost_response_does_not_correct_twice_and_reasons_stay_text(self):
        self.dial("tickets", "by=10")
        self.put("agent/=2+2", "=1+1")
        self.visit("counters", PHONE)
        self.lose_next_response()
        self.click('[aria-label="Set tickets"]')
        self.window.press("4" + TAB + HOSTILE + ENTER)
        self.wait_text("#correction .error", "retry, which cannot apply it twice")
        self.assertEqual(self.dial("tickets")["TALLY_NUMBER"], "5")
        self.window.press("x")  # The fields are locked.
        self.window.press(ENTER)
        self.wait_text("#notice", "tickets is now 5")
        self.assertEqual(self.dial("tickets", "tag=@SUM(A1)")["TALLY_NUMBER"], "6")

        self.click('[href="#activity"]')
        self.wait(".change bdi", lambda texts: texts == [f"anna: {HOSTILE}", "=1+1"])
        self.window.act('[name="what"] [value="all"]', "click")
        self.wait_text(".summary", "5 events")
        rows = [line.split("\t") for line in self.download("#activity-download").decode("utf-16").splitlines()[1:]]
        self.assertEqual([row[-2] for row in rows[:4]], ['"\'@SUM(A1)"', '""', f'"anna: {HOSTILE}"', '"\'=1+1"'])
        self.assertEqual(rows[3][5], '"\'=2+2"')

        self.click('[href="#counters"]')
        self.click('[aria-label="Set tickets"]')
        self.window.press(TAB + "ü" * 40 + ENTER)
        self.wait_text("#warning", "tickets is now 0.\nThe end of the reason was cut off")

    def test_charts_of_counters_and_quotas_are_read_once_and_follow_the_rights(self):
        for period in ("per=day", "per=month"):
            for key, amount in (("201", 2), ("202", 5)):
                self.dial("outbound", f"of={key}", f"by={amount}", "max=9", period)
        self.clock.set(MONDAY + 40 * DAY)
        self.dial("tickets", "by=7")
        self.vote("song-1", 101)
        self.visit("history?kind=quota&name=outbound&range=day&" +
                   f"since={1000 * MONDAY}&until={1000 * (MONDAY + DAY)}")
        self.wait_text("#history-headline", "7 counted on Mon, Mar 8")  # The two periods count the same calls.
        self.check_both_layouts("history-quota")
        self.dial("outbound", "of=202", "by=3", "max=9", "per=day")
        self.fill('#history-view [name="of"]', "202" + ENTER)
        self.wait_text("#history-headline", "3 counted in the last 24 hours")

        self.window.open(f"http://127.0.0.1:{self.port}/#token=secret-of-ben")
        self.wait_text("#identity", "ben at")
        self.click('[href="#counters"]')
        self.wait_keys("tickets", "song-1")
        self.assertEqual((self.texts("li a"), self.texts("li button")), (["tickets"], ["Compare"]))
        self.click("#counters-view li a")
        self.click('[data-range="month"]')
        self.wait_text("#history-headline", "7 counted in the last 30 days")
        self.assertEqual(len(self.texts("#history-plot > div")), 30)
        # The status is polled twice more, but the log is not read again.
        self.window.run("performance.clearResourceTimings()")
        names = "return performance.getEntriesByType('resource').map(entry => entry.name.split('/v1/')[1])"
        eventually(lambda: len(self.window.run(names)) >= 2, 20, "the status is polled")
        self.assertEqual(set(self.window.run(names)), {"status?"})
        self.window.open(f"http://127.0.0.1:{self.port}/#history?kind=quota&name=outbound")
        self.wait_text(".error", "may not see the history of outbound")
