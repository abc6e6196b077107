"""The buttons Add credit, Top up allowance and Remove on a phone's page, in a real browser."""

from support.console import ENTER
from support.harness import eventually
from support.hotel_console import PREPAID, HotelConsoleTest
from support.phones import describe, dial_out

MAIN_BUTTON = "#phone-verdict .primary:not([hidden])"


class PhoneButtons(HotelConsoleTest):
    def show(self, phone):
        self.go(f"phone?of={phone}")
        self.wait(f'#phone[data-of="{phone}"]:not([hidden])', bool)

    def test_the_main_button_is_the_one_that_lets_the_phone_call_again(self):
        self.pay(510)
        self.talk(500, PREPAID)
        self.visit("phone?of=302", secret="secret-of-reception")
        for label, title in ("Top up allowance", "Top up the allowance of 302"), ("Add credit", "Add credit to 302"):
            self.wait_rows(MAIN_BUTTON, label)
            self.click(MAIN_BUTTON)
            self.wait_text("#correction h2", title)
            self.window.press("60" + ENTER)
            self.wait_closed()
            self.talk(10, PREPAID)
        self.wait_rows(MAIN_BUTTON)
        self.assertEqual(self.totals(), {"minutes": 460, "prepaid": -50})
        self.check_both_layouts("phone-buttons")

    def test_a_doubtful_entry_needs_a_confirmation(self):
        self.talk(1, {"MONTHLY_MINUTES": "unlimited"})
        dial_out(self.server, "Suite", {"PREPAID": "Suite"})
        self.visit("phone?of=302")
        for phone, button, amount, question in (("302", "#phone-top-up", "5", "had no monthly maximum of minutes"),
                                                ("320", "#phone-top-up", "5", "knows no phone 320"),
                                                ("suite", "#phone-credit", "5", "Did you mean Suite?"),
                                                ("Suite", "#phone-credit", "-5", "so this leaves a debt")):
            self.show(phone)
            before = describe(self.server, phone)["balances"]
            self.click(button)
            self.wait_text("#correction h2", phone)
            self.window.press(amount + ENTER)
            self.wait_text("#correction .question", question)
            self.wait_text("#correction .primary", "anyway")
            self.assertEqual(describe(self.server, phone)["balances"], before)
            self.click("#correction .cancel")
        self.show("302")
        self.click("#phone-credit")
        self.window.press("5" + ENTER)
        self.wait_text("#correction .question", "was not prepaid")
        self.window.press("0")
        self.wait_rows("#correction .primary", "Add credit")
        self.window.press(ENTER)
        self.wait_rows("#correction .primary", "Add credit anyway")
        self.window.press(ENTER)
        self.wait_closed()
        self.assertEqual(self.totals(), {"minutes": 1, "prepaid": -50})

    def test_quotas_asks_the_same_questions_about_a_phone_of_the_rules(self):
        self.talk(1, {"MONTHLY_MINUTES": "unlimited", "PREPAID": "303"})
        self.pay(5)
        self.visit("quotas", secret="secret-of-reception")
        for total, amount, question in (("minutes per month", "5", "had no monthly maximum of minutes"),
                                        ("prepaid", "-6", "so this leaves a debt"),
                                        ("prepaid", "5", "was not prepaid")):
            self.click(f'[aria-label="Top up 302 in {total}"]')
            self.window.press(amount + ENTER)
            self.wait_text("#correction .question", question)
            self.click("#correction .cancel")
        self.click("#top-up-new")
        self.fill("#new-key-name", "prepaid")
        self.window.act("#new-key-period [value=none]", "click")
        self.fill("#new-key-of", "302" + ENTER)
        self.wait("#correction", bool)
        self.window.press("7" + ENTER)
        self.wait_text("#correction .question", "was not prepaid")
        self.assertEqual(self.totals(), {"minutes": 1, "prepaid": -5})
        self.window.press(ENTER)
        self.wait_closed()
        self.assertEqual(self.totals(), {"minutes": 1, "prepaid": -12})

    def test_undoing_a_payment_leaves_no_debt_unawares(self):
        undo = '[aria-label="Undo 302 in prepaid"]'
        self.server.ctl("phone", "302", "--label", "Room")
        self.visit("phone?of=302", secret="secret-of-reception")
        self.click("#phone-credit")
        self.window.press("25")
        self.wait_rows("#correction-text", "302 has no credit. Afterwards, 302 has 25 minutes of credit.")
        self.check_both_layouts("add-credit")
        self.window.press(ENTER)
        self.wait_text("#notice", "302 has 25 minutes of credit.")
        self.talk(4, PREPAID)
        self.click("#undo")
        self.wait_rows("#confirm-details", "302 has only 21 minutes of credit, so this leaves a debt of 4 minutes.")
        self.check_both_layouts("undo-payment")
        self.click("#confirm .cancel")

        self.server.ctl("check-out", "302")
        self.pay(30)
        self.go("activity")
        self.wait(undo, lambda buttons: len(buttons) == 2)  # The payments have one, but not the check-out.
        self.window.run("[...document.querySelectorAll(arguments[0])].at(-1).click()", undo)
        self.wait_text("#warning", "302 has been checked out since")
        self.assertEqual(self.totals(), {"prepaid": -30})

    def test_a_take_back_asks_if_a_colleague_has_taken_the_credit_since_its_preview(self):
        self.pay(30)
        self.visit("phone?of=302", secret="secret-of-reception")
        self.window.run("""const send = fetch;
            window.fetch = async (url, options) => {
                if (url.includes("phone/balances") && !options.body.includes("preview")) {
                    window.fetch = send;
                    await new Promise(resolve => window.resume = resolve);
                }
                return send(url, options);
            };""")
        self.click("#phone-credit")
        self.window.press("-30" + ENTER)
        eventually(lambda: self.window.run("return Boolean(window.resume)"), 20, "the preview has passed")
        self.server.ctl("credit", "302", "--minutes", "20", "--take-back")
        self.window.run("window.resume()")
        self.wait_text("#correction .question", "leaves a debt of 20 minutes")
        self.assertEqual(self.totals(), {"prepaid": -10})

    def test_a_token_for_prepaid_tops_up_a_monthly_quota_of_that_name(self):
        self.dial("prepaid", "of=302", "per=month", "max=3", "by=3")
        self.visit("phone?of=302", secret="secret-of-desk")
        self.wait_rows(MAIN_BUTTON, "Top up allowance")
        self.click(MAIN_BUTTON)
        self.wait("#correction", bool)
        self.window.press("2" + ENTER)
        self.wait_closed()
        self.assertEqual(self.totals(), {"prepaid": 1})

    def test_undoing_a_removal_says_what_returns(self):
        self.talk(7)
        self.server.ctl("phone", "302", "--remove", "--label", "Bo Ek")
        self.visit("phone?of=302")
        self.wait_rows("#phone-undo-check-out", "Undo removal")
        self.click("#phone-undo-check-out")
        self.wait_text("#confirm-title", "Undo the removal of 302")
        self.confirm("label, lock and allowances return")
        self.server.ctl("check-out", "302")
        self.wait_rows("#phone-undo-check-out", "Undo check-out")

    def test_a_phone_is_handed_over_and_then_removed(self):
        self.talk(7)
        self.server.ctl("phone", "302", "--label", "Ann Lee", "--minutes", "100")
        self.visit("phone?of=302")
        self.click("#phone-remove")
        self.wait("#removal-bill dd", lambda texts: texts == ["7"])
        self.wait_text("#removal-bill", "The monthly bill includes this")
        self.wait_text("#removal-text", "totals, allowances, and label “Ann Lee”")
        self.check_both_layouts("removal")
        self.talk(2)
        self.fill("#removal-label", "Bo Ek" + ENTER)
        self.wait_text("#removal .error", "stay has changed")
        self.wait("#removal-bill dd", lambda texts: texts == ["9"])
        self.click("#removal .primary")
        self.wait_text("#notice", "Handed 302 (Ann Lee) over to Bo Ek")
        self.wait_text("#phone-label", "Bo Ek")
        self.wait_text("#phone-current", "9 minutes")
        self.assertEqual(self.texts("#phone-bill"), [])
        self.assertEqual(describe(self.server, "302")["allowances"], [])

        self.pay(5)
        self.click("#phone-remove")
        self.wait_text("#removal-obstacle", "credit to refund")
        self.click("#removal .primary")
        self.wait_text("#removal .error", "credit to refund")
        self.click("#removal .cancel")
        self.server.ctl("check-out", "302")
        self.talk(3)
        self.click("#phone-remove")
        self.wait_text("#removal-obstacle", "3 minutes to bill since its last check-out")
        self.click("#removal .primary")
        self.wait_text("#notice", "Removed 302")
        self.assertEqual(describe(self.server, "302")["state"], "unknown")
