"""The pages of a hotel's front desk show what its token may use, and do not mislead about locks, times or amounts."""

import re
from collections import Counter

from support.browser import PHONE
from support.hotel_console import CAPPED, PREPAID, HotelConsoleTest
from support.http_api import token, wait_serving
from support.limit_callers import LimitCall
from support.phones import dial_out
from support.shifted_clock import DAY

FRAUD = CAPPED | {"FRAUD_CAP": "1,for=1h"}
DESK_TABS = "Overview", "Phones", "Bill", "Lists", "Quotas", "Activity"


class DeskPages(HotelConsoleTest):
    tokens = (token("lists", read="blacklist night", write="blacklist night") +
              token("labels", read="phone-labels", write="phone-labels") +
              token("trunk", read="outbound", history="outbound"))

    def lock_for_fraud(self):
        self.assertEqual([dial_out(self.server, "302", FRAUD) for _ in range(2)], ["allowed", "locked"])

    def switch_to(self, name):
        self.click("#sign-out")
        self.sign_in(f"secret-of-{name}")

    def test_a_fraud_lock_is_in_the_activity_and_its_page_says_who_can_lift_it(self):
        self.lock_for_fraud()
        self.visit("phone?of=302", secret="secret-of-reception")
        self.wait_text("#phone-lock-advice", "does not expire")
        self.wait_text("#phone-lock-advice", "Ask your administrator")
        self.wait_text("#phone-balances", "toll-fraud")
        self.assertNotIn("falls", self.texts("#phone-balances")[0])
        self.check_both_layouts("fraud-lock")
        self.switch_to("anna")
        self.go("phone?of=302")
        self.wait_text("#phone-lock-advice", "click Unlock")
        self.click("#phone-unlock")
        self.confirm("change its password")
        self.wait("#phone-lock-advice", lambda texts: not texts)
        self.go("activity")
        self.wait_rows(".change", "Fraud lock lifted by anna", "Reset", "Locked for toll fraud")
        self.assertIn("Locked for toll fraud", self.download("#activity-download").decode("utf-16"))
        self.check_both_layouts("fraud-activity")
        self.assertEqual(self.ask(200, "GET", "/v1/events?changes=true", secret="secret-of-kiosk").json["events"], [])

    def test_a_verdict_has_the_format_and_the_time_zone_of_the_other_times(self):
        self.lock_for_fraud()
        self.server.ctl("lock", "303", "--force")
        self.window.devtools("Emulation.setTimezoneOverride", timezoneId="Asia/Tokyo")
        self.addCleanup(self.window.devtools, "Emulation.setTimezoneOverride", timezoneId="")
        self.visit("phones")
        for page, selector, text in (("phones", "#phones-view", "Locked by"),
                                     ("phone?of=302", "#phone-verdict", "fraud")):
            self.go(page)
            self.wait_text(selector, text)
            times = re.findall(r"\d+:\d\d\s?\w*", "".join(self.texts(f"{selector} :is(li, h3), #phone-refusals")))
            self.assertGreater(len(times), 1)
            for time in times:
                self.assertRegex(time, r"^9:0\d\sAM$")

    def test_tabs_and_panels_without_a_right_are_hidden(self):
        self.talk(1, PREPAID | {"PREPAID": "301"})
        self.dial("tickets")
        self.visit("overview", PHONE, "secret-of-reception")
        self.wait_rows("nav a", *DESK_TABS)
        self.wait_rows("#overview-view :is(.panel, .title) > h3", "Fullest quotas", "Denied today at this node")
        self.assertEqual(self.window.run("return new Set([...document.querySelectorAll('nav a')]"
                                         ".filter(each => each.offsetParent).map(each => each.offsetTop)).size"), 1)
        self.check_both_layouts("desk-overview")
        self.switch_to("cleo")
        self.wait_rows("nav a", "Overview", "Phones", "Quotas")
        self.switch_to("labels")
        self.wait_rows("nav a", "Overview", "Phones", "Lists")

    def test_an_empty_list_and_an_expired_switch_keep_their_tabs_if_counters_have_their_names(self):
        self.dial("blacklist")
        self.dial("night")
        self.put("night", "on", **{"for": "1m"})
        self.clock.set(self.clock.now() + 120)
        self.assertEqual(self.notes("night"), {})
        self.visit("overview", secret="secret-of-lists")
        self.wait_rows("nav a", "Overview", "Counters", "Votes", "Lists", "Switches")

    def test_denied_today_counts_each_call_that_the_rules_refuse_once(self):
        rules = CAPPED | {"BARRED": "barred", "FRAUD_CAP": "2,for=1h"}
        self.server.ctl("remember", "barred=yes", "--of", "0900*")
        self.server.ctl("lock", "202", "--force")
        results = [*(dial_out(self.server, "201", rules, number="09001234567") for _ in range(5)),
                   *(dial_out(self.server, "202", rules) for _ in range(4)),
                   *(dial_out(self.server, "203", rules) for _ in range(5)),
                   *(dial_out(self.server, "204", CAPPED | {"MONTHLY_CALLS": "1"}) for _ in range(3))]
        self.assertEqual(Counter(results), {"barred": 5, "locked": 7, "no-calls": 2, "allowed": 3})
        self.visit("overview", secret="secret-of-reception")
        self.wait_rows("#denied .usage",
                       "barred 5 denied", "Manual locks 4 denied", "toll-fraud 3 denied", "outbound 2 denied")
        self.check_both_layouts("denied")
        self.assertEqual(self.ask(200, "GET", "/v1/usage", secret="secret-of-kiosk").json["rules"], [])
        self.advance(DAY)
        self.wait_text("#denied > .hint", "None")

    def test_a_tab_stays_if_a_site_uses_a_name_of_the_rules_for_another_kind(self):
        self.dial("minutes")
        self.put("prepaid", "on")
        self.addCleanup(LimitCall(self.server, "outbound=10").end)
        self.visit("overview", secret="secret-of-reception")
        self.wait("nav a", lambda texts: len(texts) == 10)

    def test_a_counter_at_0_keeps_its_tab_if_a_quota_has_its_name(self):
        self.dial("outbound")
        self.server.ctl("set", "outbound", "0", "--reason", "new day")
        self.visit("phones", secret="secret-of-reception")
        self.assertIn("Counters", self.texts("nav a"))

    def test_an_idle_limit_is_shown_after_a_restart_if_a_quota_has_its_name(self):
        LimitCall(self.server, "outbound=10").end()
        self.server.stop()
        self.server.start()
        wait_serving(self.port)
        self.visit("overview", secret="secret-of-trunk")
        self.wait_text("#trunks", "Today: 1 call")
        self.assertIn("Limits", self.texts("nav a"))

    def test_the_last_stay_is_still_there_when_the_clerk_returns(self):
        self.talk(7)
        self.talk(1, phone="303")
        self.visit("phone?of=302", secret="secret-of-reception")
        self.check_out("To bill 7 minutes")
        self.wait_rows("#phone-bill dl div", "To bill 7 minutes")
        self.go("phone?of=303")
        self.wait_text("#statement", "Statement of 303")
        self.assertEqual(self.texts("#phone-bill"), [])
        self.talk(2)
        self.go("phone?of=302")
        self.wait_rows("#statement dl div", "To bill 2 minutes")
        self.wait_rows("#phone-bill dl div", "To bill 7 minutes")
        self.check_both_layouts("returned")
        self.click("#phone-bill a")
        self.wait_rows("#statement dl div", "To bill 7 minutes")

    def test_a_check_out_and_its_undo_are_not_shown_as_credit(self):
        self.talk(69)
        self.pay(30)
        self.talk(5, PREPAID)
        self.server.ctl("add", "minutes", "-4", "--of", "302", "--per", "month", "--reason", "refund")
        self.server.ctl("check-out", "302")
        self.server.ctl("check-out", "302", "--undo")
        self.server.ctl("check-out", "302")
        self.visit("bill?name=minutes&month=2027-03")
        self.wait_rows("#bill tr", "Phone or caller Used Corrections Credit added Credit removed Check-outs",
                       "302 74 -74 4 0 -70", "Total 74 -74 4 0 -70")
        self.check_both_layouts("report-with-check-outs")
        self.assertEqual(self.download("#bill-download").decode("utf-16").split()[-3:], ["4", "0", "-70"])
        self.click("#bill tbody a")
        self.wait_rows("#statement caption", "Calls", "Payments and other corrections", "Check-outs")
        self.wait_rows("#statement tfoot", "Total 2 calls 74", "Total 4 0", "Total -70")
        self.check_both_layouts("statement-with-check-outs")
        self.go("bill?name=prepaid&month=2027-03")
        self.wait_rows("#bill tbody tr", "302 5 -5 30 0 +25")

        def sums(options):
            row, = self.ask(200, "GET", f"/v1/reports/minutes?month=this&{options}",
                            secret="secret-of-anna").json["rows"]
            return row["credit_added"], row["credit_removed"], row.get("check_outs")
        self.assertEqual(sums("kind=quota"), (144, 70, None))
        self.assertEqual(sums("kind=quota&sum=true&check_outs=true"), (4, 0, -70))
        self.assertIn("kind=quota", self.ask(400, "GET", "/v1/reports/minutes?check_outs=true",
                                             secret="secret-of-anna").json["detail"])
