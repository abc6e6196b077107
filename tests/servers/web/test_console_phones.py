"""Finds out in a real browser why a phone cannot call, and applies the remedy."""

from urllib.parse import quote

from support import phones
from support.browser import HOSTILE
from support.console import ENTER, MONDAY, SupervisorTest
from support.harness import call
from support.limit_callers import LimitCall
from support.shifted_clock import DAY, HOUR


class Phones(SupervisorTest):
    def pay(self, phone, minutes, reason="paid"):
        self.server.ctl("add", "prepaid", str(-minutes), "--of", phone, "--per", "none", "--reason", reason)

    def talk(self, phone, minutes, number=""):
        self.dial("prepaid", f"of={phone}", f"by={minutes}", f"call-details={60 * minutes - 5}/{number}/1804500000.7")

    def credit(self, phone):
        return -int(call(self.server, "get", ["prepaid", f"of={phone}"]).variables["TALLY_TOTAL"])

    def wait_sums(self, parent, *sums):
        self.wait(f"{parent} tfoot", lambda texts: [" ".join(text.split()) for text in texts] == list(sums))

    def test_a_locked_phone_leads_the_first_page_and_is_unlocked(self):
        phones.lock(self.server, "204")
        for phone in range(211, 216):
            self.dial("minutes", f"of={phone}", "by=5", "max=5", "per=month")
        self.pay("204", 30)
        for limit in ["trunk=3"], ["prepaid-calls=1", "of=204"]:
            self.addCleanup(LimitCall(self.server, *limit).end)
        self.visit("overview")
        self.wait_text("#locks", "1 phone is locked")
        self.wait_text("#trunks", "Today")
        self.assertEqual(self.texts("#trunks .key"), ["trunk"])
        self.check_both_layouts("locked")
        self.click("#locks a")
        self.wait_text("#phone-summary", "Locked since Mar 8, 2027, 9:0")
        self.wait_text("#phone-calls li", "Since Mar 8")
        self.click("#phone-unlock")
        self.server.ctl("unlock", "204")
        self.clock.set(MONDAY + 10 * HOUR)
        phones.lock(self.server, "204")
        self.click("#confirm-submit")
        self.wait_text("#confirm .error", "locked again")
        self.click("#confirm .cancel")
        self.wait_text("#phone-summary", "Locked since Mar 8, 2027, 10:0")
        self.click("#phone-unlock")
        self.confirm("change its password and remove its call forwards")
        self.assertEqual((phones.locked(self.server), self.credit("204")), ({}, 30))

    def test_refused_phones_are_marked_and_found_even_without_a_total(self):
        self.pay("301", 30)
        self.talk("305", 25)
        self.dial("minutes", "of=208", "by=273", "soft-max=500", "per=month")
        phones.lock(self.server, "204")
        phones.refuse_time(self.server, "208", "minutes", "per=month", "max=200")
        for phone in "305", "338":
            phones.refuse_time(self.server, phone, "prepaid", "max=0")
        self.visit("quotas")
        self.wait("li .usage", lambda texts: [" ".join(text.split()) for text in texts] == [
            "204 Locked", "208 Full: 273 of 200", "305 Owes 25", "338 No credit", "301 30 left"])
        self.check_both_layouts("refused")
        self.click('[href="#overview"]')
        self.fill("#phone-search input", "33")
        self.wait("#phone-results .key", lambda texts: texts == ["338", "33"])
        self.click("#phone-results a")
        self.wait_text("#phone-summary", "No credit")
        self.wait_text("#phone-refusals", "at this node (test), since Mar 8")
        self.click("#phone-credit")
        self.window.press("60" + ENTER)
        self.wait_text("#phone-summary", "60")
        self.assertEqual(self.credit("338"), 60)
        self.click('[href="#quotas"]')
        self.wait("li .danger .key", lambda texts: texts == ["204", "208", "305"])

        self.click('[href="#overview"]')
        self.fill("#phone-search input", "400" + ENTER)  # The node has never heard of this phone.
        self.wait_text("#phone-summary", "No calls recorded")
        self.click("#phone-credit")
        self.window.press("60" + ENTER)
        self.wait_text("#correction .question", "The node knows no phone 400")

    def test_a_check_out_shows_only_this_stay_and_never_resets_an_unseen_balance(self):
        self.pay("302", 30)
        self.talk("302", 4, "0305550111")
        self.visit("phone?of=302")
        self.click("#phone-check-out")
        self.wait_sums("#confirm", "Total 1 call 4", "Total 30 0")
        self.wait_text("#confirm-text", "credit of 26")
        self.wait_text("#confirm dl", "26 minutes")
        self.check_both_layouts("check-out")
        self.talk("302", 2)
        self.click("#confirm-submit")
        self.wait_text("#confirm .error", "the balance has changed")
        self.wait_sums("#confirm", "Total 2 calls 6", "Total 30 0")
        self.confirm("credit of 24")
        self.wait_sums("#statement", "Total 2 calls 6", "Total 30 0")
        self.wait_text("#statement dl", "Credit at check-out\n24 minutes")
        self.assertEqual(self.credit("302"), 0)

        # The second stay spans two months and ends at exactly 0.
        for paid, used in (10, 10), (20, 7):
            self.pay("302", paid)
            self.advance(25 * DAY)
            self.talk("302", used)
            self.wait("#phone-balances .usage span", lambda texts, left=paid - used: texts == [f"{left} left"])
            self.click("#phone-check-out")
            self.wait_sums("#confirm", f"Total 1 call {used}", f"Total {paid} 0")
            self.confirm("The next stay begins now" if paid == used else "a credit of 13 minutes")
        self.click("#undo")
        self.wait_text("#phone-balances", "13 left")
        self.click("#phone-check-out")
        self.wait_sums("#confirm", "Total 1 call 7", "Total 20 0")

    def test_a_statement_covers_a_month_or_days_and_keeps_text_as_text(self):
        phone = "=a/b&c"
        self.pay(phone, 30, HOSTILE)
        for day in 1, 2, 3:
            self.clock.set(MONDAY + day * DAY + 23 * HOUR)
            self.talk(phone, day, f"030555010{day}")
        self.visit("quotas")
        self.click("#quotas-view li a")
        self.wait_sums("#statement", "Total 3 calls 6", "Total 30 0")
        self.wait_text("#statement", HOSTILE)
        self.wait_text("#statement .banner", "The log has nothing before Mar 8")
        self.check_both_layouts("phone")
        self.window.act('[name="range"] [value="days"]', "click")
        self.window.run("const form = document.querySelector('#statement form');"
                        "form.first.value = form.last.value = '2027-03-10'; form.requestSubmit()")
        self.wait_sums("#statement", "Total 1 call 2")
        row = self.download("#statement-download").decode("utf-16").splitlines()[1].split("\t")
        self.assertEqual(row[1:8],
                         ['"call"', f'"\'{phone}"', '"none"', "115", '"\'0305550102"', '"\'1804500000.7"', "2"])
        self.window.devtools("Emulation.setEmulatedMedia", media="print")
        # A call's time is the button that corrects it, and is printed as plain text.
        self.assertEqual(self.texts("h2, h3, button, nav"),
                         [f"Statement of {phone}, prepaid", "Mar 10, 2027, 11:00 PM"])
        self.window.devtools("Emulation.setEmulatedMedia", media="")

        self.window.open(f"http://127.0.0.1:{self.port}/#token=secret-of-dora")
        self.wait_text("#identity", "dora at")
        self.window.open(f"http://127.0.0.1:{self.port}/#phone?of={quote(phone)}")
        self.wait_text("#phone-balances", "24 left")
        self.assertEqual(self.texts("#phone button, #statement"), [])
