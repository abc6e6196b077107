"""Resets quotas in a real browser, and undoes that. The requests of a dialplan check each effect."""

from support.console import ENTER, SupervisorTest
from support.harness import call
from support.shifted_clock import DAY


class Resets(SupervisorTest):
    def use(self, *options):
        return self.dial("calls", "of=201", *options)["TALLY_STATUS"]

    def totals(self):
        return self.ask(200, "GET", "/v1/quotas").json["quotas"]

    def bill(self):
        row, = self.ask(200, "GET", "/v1/reports/calls?by=month&month=this", secret="secret-of-anna").json["rows"]
        return row["amount"], row["corrections"]

    def reset(self, text, label="201 in calls"):
        self.click(f'[aria-label="Reset {label}"]')
        self.confirm(text)
        self.assertEqual(self.texts("#warning"), [])
        self.wait_text("#notice", f"Reset {label}.")

    def undo(self):
        self.click("#undo")
        self.wait_text("#notice", "Undone")

    def hold_next_correction(self):
        """Delays the page's next correction until the test calls release() in the page."""
        self.window.run("""const send = fetch;
            window.fetch = (url, options) => options.method !== "POST" ? send(url, options) : new Promise(resolve => {
                window.fetch = send;
                window.release = () => resolve(send(url, options));
                document.body.classList.add("held");
            });""")

    def test_an_undone_reset_restores_the_total_the_maximum_and_the_end_of_each_period(self):
        for period in ("per=month", "for=7d"):
            self.use("by=2", "max=2", period)
        self.use("by=9")
        self.clock.set(self.clock.now() + DAY)
        before = self.totals()
        self.visit("quotas")
        self.reset("has used 9 in total, and used 2 of 2 per month, and used 2 of 2 in 7 days.")
        self.assertEqual(self.totals(), [total | {"amount": 0} for total in before])
        self.undo()
        self.assertEqual(self.totals(), before)
        self.click('[href="#overview"]')
        self.wait("#nearest .usage span", lambda texts: texts == 2 * ["Full: 2 of 2"])
        self.assertEqual(self.use("max=2", "per=month"), "DENIED")

    def test_calls_during_a_reset_and_its_undo_stay_in_the_total_and_on_the_bill(self):
        self.use("by=3", "max=5", "per=month")
        self.visit("quotas")
        self.hold_next_correction()
        self.click('[aria-label="Reset 201 in calls"]')
        self.click("#confirm-submit")
        self.wait(".held", bool)
        self.use("max=5", "per=month")
        self.window.run("release()")
        self.wait_text("li", "1 of 5")
        self.assertEqual(self.bill(), (4, -3))
        self.advance(3 * DAY)
        self.click('[href="#activity"]')
        self.wait_text(".change", "Reset usage of 3")
        self.click('[aria-label="Undo 201 in calls"]')
        self.wait_text("#confirm-text", "Afterwards it has used 4 of 5 per month.")
        self.use("max=5", "per=month")
        self.confirm("Afterwards")
        self.assertEqual((self.use("max=5", "per=month"), self.totals()[0]["amount"]), ("DENIED", 5))
        self.assertEqual(self.bill(), (5, 0))
        self.wait_text(".change", "Restored usage of 3")

    def test_two_simultaneous_resets_give_no_credit_and_a_row_at_zero_can_be_removed(self):
        self.use("by=2", "max=2", "per=month")
        self.visit("quotas")
        self.hold_next_correction()
        self.click('[aria-label="Reset 201 in calls"]')
        self.click("#confirm-submit")
        self.wait(".held", bool)
        self.server.ctl("add", "calls", "-2", "--of", "201", "--reason", "a colleague")
        self.window.run("release()")
        self.wait_text("#confirm .error", "changed meanwhile")
        self.click("#confirm-submit")
        self.wait_text("#notice", "201 in calls is already at 0.")
        self.assertEqual(self.bill(), (2, -2))
        self.wait_text("li", "0 of 2")
        self.reset("removes it from the list")
        self.wait_keys()

    def test_undo_does_not_charge_the_next_period(self):
        self.use("by=2", "max=2", "per=day")
        self.visit("quotas")
        self.reset("has used 2 of 2 per day")
        self.advance(DAY)
        self.click("#undo")
        self.wait_text("#warning", "Nothing was undone: the period has ended.")
        self.assertEqual(self.use("max=2", "per=day"), "FINAL")

    def call_abroad(self, phone="201"):
        """Makes the requests of extensions_tally_freepbx.conf for TALLY_FRAUD_CAP=3,for=1h, ten minutes after the
        previous call."""
        self.clock.set(self.clock.now() + 600)
        if int(call(self.server, "get", ["toll-fraud", f"of={phone}", "for=3650d"]).variables["TALLY_TOTAL"]) > 0:
            return "locked"
        if self.dial("toll-fraud", f"of={phone}", "max=3", "for=1h", "rolling=yes")["TALLY_STATUS"] != "DENIED":
            return "dialed"
        self.dial("toll-fraud", f"of={phone}", "max=1", "for=3650d")
        return "locks"

    def test_reset_unlocks_an_extension_and_clears_the_calls_that_caused_the_lock(self):
        until_locked = 3 * ["dialed"] + ["locks", "locked"]
        self.assertEqual([self.call_abroad("202") for _ in range(5)], until_locked)
        self.assertEqual([self.call_abroad() for _ in range(5)], until_locked)
        self.assertEqual([total["period"] for total in self.totals() if "last_ends_ms" in total], ["for=1h"])
        self.assert_described()
        self.visit("quotas")
        self.reset("rolling window", "201 in toll-fraud")
        self.undo()
        self.assertEqual(self.call_abroad(), "locked")

        self.server.ctl("forget", "toll-fraud", "--of", "201")
        self.assertEqual([self.call_abroad() for _ in range(4)], until_locked[:4])
        self.reset("rolling window", "201 in toll-fraud")
        self.wait_keys("202")
        # The earlier calls would expire one by one during these.
        self.assertEqual([self.call_abroad() for _ in range(5)], until_locked)

        # A day later, only the lock is left.
        self.clock.set(self.clock.now() + DAY)
        self.fill("#quotas-view input", "201" + ENTER)
        self.reset("has used 1 of 1 in 3,650 days. Its", "201 in toll-fraud")
        self.assertEqual([self.call_abroad() for _ in range(5)], until_locked)
        self.assertEqual(self.call_abroad("202"), "locked")
