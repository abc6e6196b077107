"""Lists and locks phones in a real browser, and sets their allowances."""

from support.console import ENTER
from support.fraud_budget import SETUP, CappedCall
from support.harness import eventually
from support.hotel_console import CAPPED, HotelConsoleTest
from support.limit_callers import LimitCall
from support.phones import describe, dial_out, lock, locked


class PhoneSettings(HotelConsoleTest):
    def test_the_front_desk_lists_and_locks_phones_but_lifts_no_fraud_lock(self):
        rooms = [str(room) for room in range(301, 353)]
        for room in rooms:
            self.dial("minutes", f"of={room}", "per=month", "soft-max=500")
        self.talk(1)
        self.visit("phones", secret="secret-of-desk")
        self.wait_keys(*rooms[:50])
        self.click("#phones-view .more")
        self.wait_keys(*rooms)
        self.click('#phones-view [href="#phone?of=302"]')
        self.click("#phone-lock")
        self.confirm("Emergency calls still connect")
        self.assertEqual(dial_out(self.server, "302", CAPPED), "locked")
        self.go("phones")
        self.wait_text("#phones-view .danger", "Locked")
        self.check_both_layouts("phones")
        self.window.act('#phones-view [value="locked"]', "click")
        self.wait_keys("302")
        self.fill("#phones-view input", "35")
        self.wait_keys("335", "350", "351", "352", "35")

        lock(self.server, "302")
        self.go("overview")
        self.wait_text("#locks", "After too many calls")
        self.click("#locks a")
        self.wait_text("#phone-summary", "for toll fraud")
        self.check_both_layouts("two-locks")
        self.click("#phone-unlock")
        self.confirm("may not lift that lock")
        self.wait_rows("#phone-verdict button", "Add credit", "Lock", "Check out")
        self.assertEqual((dial_out(self.server, "302", CAPPED), list(locked(self.server))), ("locked", ["302"]))

    def test_the_alert_of_calls_without_a_phone_shows_their_minutes_and_is_cleared_like_a_lock(self):
        self.assertFalse(CappedCall(self.server, "no-phone", SETUP | {"FRAUD_MINUTES": "2"}).talk(2))
        self.visit("overview")
        self.wait_text("#locks", "Calls without a phone have spent")
        self.click("#locks a")
        self.wait_text("#phone-view", "2 of 2 minutes used")
        self.click("#phone-unlock")
        self.confirm("clears this alert")
        eventually(lambda: describe(self.server, "no-phone")["lock"] is None, 20, "the alert is cleared")
        self.assertTrue(CappedCall(self.server, "no-phone", SETUP | {"FRAUD_MINUTES": "2"}).is_up)

    def test_an_allowance_is_set_and_removed_and_the_page_says_when_it_is_not_in_force(self):
        self.talk(500)
        self.visit("phone?of=302")
        self.click("#phone-allowance")
        self.window.press("2.000" + ENTER)
        self.wait_text("#allowance .error", "without separators")
        self.check_both_layouts("allowance")
        self.fill("#allowance-number", "2000" + ENTER)
        self.wait_text("#phone-rules", "Set by anna")
        for page in "quotas", "overview":
            self.go(page)
            self.wait_rows(f"#{page}-view li:has(progress) .usage", "302 500 of 2,000")
        self.go("phone?of=302")
        for kind, ruling in ("unlimited", "allowed"), ("default", "no-minutes"):
            self.click("#phone-allowance")
            self.window.act(f'#allowance [value="{kind}"]', "click")
            self.click("#allowance .primary")
            self.wait_closed()
            self.assertEqual(dial_out(self.server, "302", CAPPED), ruling)
        self.click("#phone-allowance")
        self.window.act('#allowance [value="outbound"]', "click")
        self.fill("#allowance-number", "0" + ENTER)
        for place in "#warning", "#phone-notices":
            self.wait_text(place, "TALLY_MONTHLY_CALLS")
        self.wait_text("#phone-rules", "0, not in force")
        self.check_both_layouts("not-in-force")
        self.go("activity")
        self.wait_rows("li :is(.change, button)", "Allowance set to 0 calls per month by anna",
                       "Allowance of minutes set to the default by anna", "Allowance set to unlimited minutes by anna",
                       "Allowance set to 2,000 minutes per month by anna")
        self.assertIn("unlimited minutes by anna", self.download("#activity-download").decode("utf-16"))

    def test_an_unknown_phone_gets_a_setting_only_after_a_question(self):
        self.visit("phone?of=401")
        self.click("#phone-lock")
        self.click("#confirm-submit")
        self.wait_text("#confirm-submit", "Lock anyway")
        self.check_both_layouts("unknown-phone")
        self.assertIsNone(describe(self.server, "401")["manual_lock"])
        self.confirm("")
        self.wait_text("#phone-notices", "not known yet")
        lock(self.server, "401")
        self.go("phone?of=402")
        self.wait_text("#phone-summary", "No calls recorded")
        self.click("#phone-allowance")
        self.window.press("60" + ENTER)
        self.wait_text("#allowance .primary", "Set anyway")
        self.window.press(ENTER)
        self.wait_text("#phone-notices", "not known yet")
        self.go("phone?of=401")
        self.click("#phone-unlock")
        self.confirm("also locked for toll fraud")
        self.go("activity")
        self.wait(".change", lambda texts: {"Locked by anna", "Unlocked by anna", "Fraud lock lifted by anna"} <=
                  {" ".join(text.split()) for text in texts})

    def test_only_the_limits_of_the_rules_are_hidden(self):
        for quota in "outbound", "minutes", "prepaid":
            self.dial(quota, "of=302", "per=month")
            self.addCleanup(LimitCall(self.server, f"{quota}-calls=1", "of=302").end)
        self.visit("limits")
        self.wait_rows("#limits-view li small", "outbound-calls")
