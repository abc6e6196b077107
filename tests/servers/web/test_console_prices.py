"""The console sets and undoes prices, and shows exact charges in check-outs, statements, Bill and the downloads."""

from decimal import Decimal

from support.browser import DESKTOP, PHONE
from support.console import ENTER, TAB
from support.front_desk import wait_for_terms
from support.hotel_console import CAPPED, HotelConsoleTest
from support.http_api import token
from support.phones import dial_out

BILL = "bill?month=2027-03"
DESK_RIGHTS = {"history": "minutes prepaid", "write": "minutes prepaid"}
MONEY = r"(?i)price|charges|\bEUR\b|currency"


class PricesTest(HotelConsoleTest):
    tokens = (token("clerk", read="minutes prepaid route-prices", **DESK_RIGHTS) +
              token("older", read="minutes prepaid", **DESK_RIGHTS))

    def price(self, route, price, **options):
        self.clock.set(self.clock.now() + 60)
        self.ask(200, "PUT", "/v1/prices", {"route": route, "price": price, **options}, secret="secret-of-anna")

    def prices(self):
        listing = self.ask(200, "GET", "/v1/prices", secret="secret-of-anna").json
        return [(each["site"], each["route"], each["price"]) for each in listing["prices"]]

    def switch_to(self, name):
        self.click("#sign-out")
        self.sign_in(f"secret-of-{name}")


class Dialog(PricesTest):
    def enter(self, route, price, currency=None):
        self.wait("#prices:not(.loading)", bool)
        self.fill("#prices [name=route]", route)
        if currency:
            self.fill("#prices [name=currency]", currency)
        self.fill("#prices [name=price]", price + ENTER)

    def test_a_price_is_set_changed_and_undone(self):
        self.count_call(3, "abroad")
        self.count_call(2)
        self.visit(BILL)
        self.click("#open-prices")
        self.wait_rows("#prices .usage", "abroad No price", "no-route No price")
        self.click('[aria-label="Set the price of abroad"]')
        self.window.press("0,50" + TAB + "eur" + ENTER)
        self.wait_rows("#prices .usage", "abroad 0.50 EUR", "no-route No price")
        self.enter("no-route", "1.500")
        self.wait("#prices .error", bool)
        self.enter("no-route", "0,50 €")
        self.wait_text("#prices .error", "Enter the price without €")
        self.enter("no-route", "0")
        self.wait_rows("#bill tfoot .charge", "1.50 EUR")

        self.enter("abraod", "5")
        self.wait_text("#prices .question",
                       "No call has used the route abraod in the last 62 days. Calls have used abroad.")
        self.check_both_layouts("prices")
        self.enter("abroad", "5")
        self.wait_rows("#prices .primary", "Only from now on")
        self.window.press(ENTER)
        self.wait_text("#prices-status", "from now on")
        self.count_call(1, "abroad")
        self.click("#prices .cancel")
        self.click("#bill-view .refresh")
        self.wait_rows("#bill tfoot .charge", "6.50 EUR")

        self.click("#open-prices")
        self.click('[aria-label="Undo the price of abroad"]')
        self.wait_text("#confirm-text", "will cost 0.50\xa0EUR a minute. That also changes bills")
        self.check_both_layouts("undo-price")
        self.window.run("""const send = fetch;
            window.fetch = (url, options) => send(url, options).then(response => {
                if (options.method !== "DELETE")
                    return response;
                window.fetch = send;
                throw new Error("lost");
            });""")
        self.click("#confirm-submit")
        self.wait_text("#confirm .error", "does not respond")
        self.click("#confirm-submit")  # The retry must not delete the first price too.
        self.wait("#confirm .error", lambda texts: "does not respond" not in texts[0])
        self.click("#confirm .cancel")
        self.wait_rows("#prices .usage", "abroad 0.50 EUR", "no-route 0 EUR")
        self.wait_rows("#bill tfoot .charge", "2.00 EUR")
        self.assertEqual(self.prices(), [(None, "abroad", "0.50"), (None, "no-route", "0")])

    def test_a_price_that_is_typed_over_is_corrected_and_past_prices_are_listed(self):
        self.count_call(2, "service")
        self.visit(BILL)
        self.click("#open-prices")
        for route, price in ("mobile", "1"), ("service", "20"):  # No call has used mobile.
            self.enter(route, price, "EUR")
            self.wait_text("#prices-status", f"{route.title()} costs")
        self.enter("service", "0.20")
        self.wait_text("#prices .question", "Does 0.20\xa0EUR correct it")
        self.check_both_layouts("replaced-price")
        self.click("#prices-correct")
        self.wait_rows("#bill tfoot .charge", "0.40 EUR")

        self.price("service", "3")
        self.count_call(1, "service")
        self.price("service", "0.50")
        self.click("#prices .cancel")
        self.click("#open-prices")
        self.wait_rows("#prices .usage", "mobile 1 EUR", "service 0.20 EUR", "service 3 EUR", "service 0.50 EUR")
        self.assertRegex("|".join(self.texts("#prices li small")), r"^At any time\|Until .*\|From .* until .*\|Since ")
        self.click('[aria-label^="Correct the price of service from"]')
        self.window.press("0.30" + ENTER)
        self.wait_text("#prices .question", "also changes bills")
        self.check_both_layouts("corrected-price")
        self.window.press(ENTER)
        self.wait_rows("#bill tfoot .charge", "0.70 EUR")

    def test_a_route_is_not_broken_at_phone_size(self):
        self.server.ctl("price", "international", "0.125", "EUR")
        self.visit(BILL, PHONE)
        self.click("#open-prices")
        self.wait_rows("#prices .usage", "international 0.125 EUR")
        self.assertEqual(self.window.run("""
            const range = new Range();
            range.selectNodeContents(document.querySelector("#prices .key"));
            return range.getClientRects().length"""), 1)
        self.check_layout("long-route")

    def test_a_changed_price_reaches_the_open_stay_and_the_open_check_out(self):
        self.server.ctl("check-out", "302")
        self.count_call(2, "service")
        self.price("service", "20 EUR")
        self.visit("phone?of=302", secret="secret-of-clerk")
        self.wait_text("#phone-current", "(40\xa0EUR)")
        self.price("service", "2", since="1970-01-01T00:00:00Z", force=True)
        self.wait_text("#phone-current", "(4\xa0EUR)")
        self.click("#phone-check-out")
        self.wait_text("#confirm .settlement", " 4\xa0EUR")
        self.price("service", "0.20", since="1970-01-01T00:00:00Z", force=True)
        self.click("#confirm-submit")
        self.wait_text("#confirm .error", "the charge has changed")
        self.wait_text("#confirm .settlement", "0.40")
        self.confirm("The next stay begins now")
        self.wait_text("#phone-bill .settlement", "0.40")

    def test_one_site_is_priced_and_a_general_price_names_the_site_that_it_does_not_reach(self):
        self.assertEqual(dial_out(self.server, "201", CAPPED | {"SITE": "b-"}, 0), "allowed")
        wait_for_terms(self.server, "b-201")
        for phone in "302", "b-201":
            self.count_call(2, "abroad", phone)
        self.visit(BILL)
        self.click("#open-prices")
        self.wait_text("#prices select", "Only b-")
        self.window.act('#prices option[value="b-"]', "click")
        self.enter("abroad", "0.70", "CHF")
        self.wait_rows("#prices li", "abroad 0.70 CHF At any time, only at the site b- Correct Undo",
                       "abroad No price Set")
        self.window.act('#prices option[value=""]', "click")
        self.enter("abroad", "0.50", "EUR")
        self.wait_text("#prices .question", "b-")
        self.check_both_layouts("site-prices")
        self.assertEqual(self.prices(), [("b-", "abroad", "0.70")])
        self.window.press(ENTER)
        self.wait_rows("#bill td.charge", "1.00 EUR", "1.40 CHF", "1.40 CHF + 1.00 EUR")
        self.click("#prices .cancel")
        self.fill("#bill-filter", "b-")
        self.wait_rows("#bill tfoot .charge", "1.40 CHF")

    def test_the_list_cannot_be_changed_directly(self):
        self.price("abroad", "0.50 EUR")
        before = self.values("route-prices")
        self.visit("lists")
        self.click('[aria-label="Edit abroad in route-prices"]')
        self.fill("#note-value", "0.60 EUR")
        self.click("#editor .primary")
        self.wait_text("dialog .error", "This list is reserved")
        self.assertEqual(self.values("route-prices"), before)


class Charges(PricesTest):
    def test_money_appears_only_once_a_price_is_set_and_the_token_may_see_it(self):
        def pages():
            self.go(BILL)
            self.click("#bill-view .refresh")
            self.wait("#bill-view:not(.loading) #bill", bool)
            text = self.texts("#console")[0] + self.download("#bill-download").decode("utf-16")
            self.go("phone?of=302")
            self.click("#phone-check-out")
            self.wait("#confirm .sheet", bool)
            text += self.texts("#confirm")[0]
            self.click("#confirm .cancel")
            self.wait("#statement .sheet", bool)
            return text + self.texts("#console")[0] + self.download("#statement-download").decode("utf-16")

        self.count_call(3, "abroad")
        self.visit(BILL, secret="secret-of-clerk")
        tabs = self.texts("nav a")
        self.assertNotRegex(pages(), MONEY)
        self.switch_to("older")
        self.assertNotRegex(pages(), MONEY)
        self.price("abroad", "0.50 EUR")
        text = pages()
        self.assertEqual((text.count("Charges are hidden"), "EUR" in text), (3, False))
        self.switch_to("clerk")
        self.assertEqual(self.texts("nav a"), tabs)
        self.assertNotIn("Lists", tabs)
        self.go(BILL)
        self.click("#open-prices")
        self.wait_rows("#prices :is(li, label, button)", "abroad 0.50 EUR At any time", "Close")

    def test_a_check_out_and_its_statements_have_each_calls_charge(self):
        self.pay(30)
        self.count_call(4, "abroad", quotas=("minutes", "prepaid"))
        self.count_call(3, "abroad")
        self.count_call(2, "local")
        self.price("abroad", "0.50 EUR")
        self.visit("phone?of=302", PHONE, "secret-of-clerk")
        self.click("#phone-check-out")
        self.wait_text("#confirm .settlement", "Charge the guest for 5 minutes. The amount is unknown.")
        self.wait_text("#confirm .banner", "local")
        self.wait_rows("#confirm .calls td:last-child", "0", "1.50 EUR", "Unknown", "Unknown")
        self.check_layout("unpriced-check-out")
        self.click("#confirm .cancel")

        self.price("local", "0.029")
        self.price("abroad", "1000.10")
        self.count_call(1, "abroad")
        self.click("#phone-check-out")
        self.wait_rows("#confirm .settlement p", "Charge the guest 1,001.658 EUR for 6 minutes.",
                       "Refund the unused credit of 26 minutes.")
        self.assertEqual(self.broken_numbers(), [])
        self.check_both_layouts("priced-check-out")
        self.confirm("")
        self.wait_text("#phone-bill .settlement", "1,001.658")
        self.check_both_layouts("priced-stay")
        # The stay is in the middle, so that each title differs from the one before.
        for page in "month=2027-03", "stay=last", "first=2027-03-08&last=2027-03-08":
            self.go(f"phone?of=302&name=minutes&{page}")
            self.wait_text("#statement h3", "one stay" if "stay" in page else "302, minutes")
            self.wait_rows("#statement .calls td:last-child",
                           "0", "1.50 EUR", "0.058 EUR", "1,000.10 EUR", "1,001.658 EUR")
            self.wait_rows("#statement :is(dl > :last-child, .routes)", "Charge 1,001.658 EUR",
                           "To bill by route abroad: 4 (1,001.60 EUR) local: 2 (0.058 EUR)")
        titles, *rows = self.download_rows("#statement-download")
        self.assertEqual([row[titles.index("charge")] for row in rows if row[1] != "correction"],
                         ["0", "=150/100", "=58/1000", "=100010/100", "=1001658/1000"])

    def test_bill_adds_exactly_and_names_the_routes_without_a_price(self):
        self.price("local", "0.10 EUR")
        self.price("fax", "0.0001")
        self.price("moon", "999999.9999")
        self.count_call(1, "local", "301")
        self.count_call(2, "local", "302")
        self.count_call(1, "fax", "401")
        self.dial("minutes", "of=402", "per=month", "by=99999999", "call-details=60/1/[moon]1.1")
        for phone in "501", "502":
            self.count_call(4, "mobile", phone)
        self.visit(BILL)
        self.wait_rows("#bill-notice", "No price applies to 8 minutes on the route mobile.")
        self.wait_rows("#bill tfoot .charge", "Unknown")
        self.check_both_layouts("priced-bill")
        titles, *rows = self.download_rows("#bill-download")
        self.assertEqual(titles[-2:], ["charge", "currency"])
        self.assertEqual([row[-2:] for row in rows[:3] + rows[4:5]],
                         [["=10/100", "EUR"], ["=20/100", "EUR"], ["=1/10000", "EUR"], ["", ""]])
        self.assertIn("mobile", rows[4][4])
        for text, total in ("30", Decimal("0.30")), ("40", Decimal("999999.9999") * 99999999 + Decimal("0.0001")):
            self.fill("#bill-filter", text)
            self.wait_rows("#bill tfoot .charge", f"{total:,} EUR")
            self.assertEqual(self.texts("#bill-notice"), [])

    def test_bill_gives_the_part_of_check_outs_and_of_a_former_user(self):
        self.price("abroad", "0.05 EUR")
        self.count_call(30, "abroad")
        self.server.ctl("check-out", "302")
        self.count_call(1, "abroad")
        self.put("phone-labels", "Ada", of="201")
        self.count_call(7, "abroad", "201")
        self.server.ctl("phone", "201", "--remove", "--label", "Bob")
        self.count_call(2, "abroad", "201")
        self.visit(BILL)
        self.wait_rows("#bill tbody tr", "201 Ada 7 0 7 0.35 EUR 0", "201 Bob 2 0 2 0.10 EUR 0",
                       "302 31 0 31 1.55 EUR 30")
        checked_out, = self.texts("#bill-notice")[0].replace("\xa0", " ").splitlines()
        self.assertEqual(checked_out, "Check-outs have already billed 30 of the 40 minutes to bill, or 1.50 EUR. "
                                      "That leaves 10 minutes, or 0.50 EUR.")
        self.check_both_layouts("bill-notices")
        self.assertRegex(self.download("#bill-download").decode("utf-16"), "already billed 30 of the 31 minutes")
        self.fill("#bill-filter", "Ada")
        self.wait_rows("#bill tfoot .charge", "0.35 EUR")
        self.go("phone?of=302&month=2027-03")
        self.wait_text("#statement .banner", "That leaves 1 minute, or 0.05")
        self.go("phone?of=201&stay=last")
        self.wait_rows("#statement-sheet h3", "Statement of 201 (Ada), one stay")
        self.assertNotIn("Bob", self.download("#statement-download").decode("utf-16"))

    def test_each_user_of_a_phone_that_changed_hands_has_an_amount(self):
        self.price("abroad", "0.05 EUR")
        self.put("phone-labels", "Ada Byron", of="302")
        self.visit("phone?of=302")
        for minutes, amount, successor in (7, "0.35", "Bob Maximilian Okafor-Lindqvist"), (4, "0.20", "Cleo"):
            self.count_call(minutes, "abroad")
            self.click("#phone-remove")
            self.wait_rows("#removal-bill dd", str(minutes), f"{amount} EUR")
            self.assertNotRegex(self.texts("#removal")[0], "(?i)charge")
            self.check_both_layouts("removal-amount")
            self.fill("#removal-label", successor + ENTER)
            self.wait_text("#phone-label", successor)
            self.wait_text("#phone-current", "Ada Byron")  # The amounts below the new label are not the new user's.
        self.count_call(2, "abroad")
        users = [("Ada Byron", 7, "0.35"), ("Bob Maximilian Okafor-Lindqvist", 4, "0.20"), ("Cleo", 2, "0.10")]
        self.go(BILL)
        self.wait_rows("#bill tbody tr", *(f"302 {name} {used} 0 {used} {charge} EUR" for name, used, charge in users))
        self.assertEqual(self.texts("#bill-notice"), [])
        self.check_both_layouts("bill-of-three-users")
        self.go("phone?of=302&month=2027-03")
        self.wait_rows("#statement .users tbody tr", *(f"{name} {used} {charge} EUR" for name, used, charge in users))
        self.wait_rows("#statement-sheet h3", "Statement of 302, minutes")
        self.check_both_layouts("statement-of-three-users")
        titles, *rows = self.download_rows("#statement-download")
        self.assertEqual([row[titles.index("label")] for row in rows if "call" in row], [name for name, *_ in users])
        self.go("phone?of=302&stay=last")
        self.wait_text("#statement-sheet", "The phone was removed by anna.")

    def test_a_corrected_label_can_apply_to_the_earlier_calls_at_once_or_later(self):
        self.count_call(7)
        self.visit("phone?of=302")
        self.click("#phone-edit-label")
        self.wait_text("#label", "very first label also applies to its earlier calls")
        self.window.press("Bne" + ENTER)
        self.wait_closed()
        self.put("phone-labels", "Benn", of="302")
        self.count_call(2)
        self.wait_text("#phone-label", "Benn")
        for typed, former in ("", "Bne"), ("Ben", "Benn"):
            self.click("#phone-edit-label")
            self.window.press(typed)
            self.wait_rows("#label-former", former)
            self.assertNotIn("very first label", self.texts("#label")[0])
            self.click("#label-earlier")
            self.check_both_layouts("label-correction")
            self.click("#label .primary")
            self.wait_closed()
            self.wait_text("#phone-label", typed or "Benn")
        self.go(BILL)
        self.wait_rows("#bill tbody tr", "302 Ben 9 0 9")

    def test_a_price_moves_no_column_of_a_download(self):
        def downloads():
            self.go(BILL)
            self.wait_text("#bill tbody", "Room 302")
            bill = self.download_rows("#bill-download")
            self.go("phone?of=302&name=minutes&month=2027-03")
            self.wait_text("#statement .calls", "abroad")
            return bill + self.download_rows("#statement-download")

        self.put("phone-labels", "Room 302", of="302")
        self.count_call(3, "abroad")
        self.visit("overview")
        before = downloads()
        self.price("abroad", "0.50 EUR")
        self.window.open("about:blank")
        self.open(DESKTOP, fragment="overview")
        self.wait_text("#identity", "anna")
        after = downloads()
        self.assertEqual([row[:-2] for row in after], before)
        self.assertEqual({tuple(row[-2:]) for row in after}, {("charge", "currency"), ("=150/100", "EUR")})

    def test_bill_shows_whole_charges_at_phone_size(self):
        self.price("abroad", "0.75 EUR")
        self.put("phone-labels", "Room 302", of="302")
        self.count_call(45, "abroad")
        self.count_call(59, "abroad", "front-desk")
        self.visit(BILL, PHONE)
        self.wait_rows("#bill tfoot .charge", "78.00 EUR")
        self.assertLessEqual(*self.window.run("""return ["#bill tfoot .charge", "#bill-rows"]
            .map(selector => Math.round(document.querySelector(selector).getBoundingClientRect().right))"""))

    def test_amounts_have_the_browsers_decimal_separator(self):
        self.count_call(3, "abroad")
        self.price("abroad", "400.05 EUR")
        self.window.devtools("Emulation.setLocaleOverride", locale="de-DE")
        self.addCleanup(self.window.devtools, "Emulation.setLocaleOverride")
        self.visit(BILL)
        self.wait_rows("#bill tfoot .charge", "1.200,15 EUR")
        self.assertEqual(self.download_rows("#bill-download")[1][-2], "=120015/100")
