"""A statement's calls can be corrected and added by a token that has the right."""

import re

from support.corrected_calls import billed
from support.hotel_console import HotelConsoleTest
from support.http_api import token

CALL = "#statement button.call-time"


class Corrections(HotelConsoleTest):
    tokens = token("billing", read="*", history="*", write="TALLY_call", correct="prepaid")

    def save(self, **fields):
        for name, value in {"reason": "complaint", **fields}.items():
            self.fill(f"#call [name={name}]", value)
        self.click("#call .primary")

    def test_a_paid_call_is_shortened_refunded_waived_and_restored(self):
        self.pay(40)
        self.count_call(10, quotas=("minutes", "prepaid"))
        self.visit("phone?of=302&name=minutes&month=2027-03", secret="secret-of-billing")
        self.click(CALL)
        self.check_both_layouts("correct-call")
        self.save(duration="5")
        self.wait_text("#call .error", "minutes and seconds")
        self.save(duration="3:30")
        self.confirm("has paid for this call")
        self.wait_text("#statement .calls", "Length corrected")
        self.assertEqual(self.totals()["prepaid"], -36)
        self.click(CALL)
        self.click("#call [name=waive]")
        self.save()
        self.confirm("has paid for this call")
        self.wait_text("#statement .calls", "Waived")
        self.click(CALL)
        self.click("#call [name=undo]")
        self.confirm("pays for this call again")
        self.assertEqual((billed(self.server), self.totals()["prepaid"]), ([("302", 0, None)], -30))

    def test_an_overlapping_call_is_added_after_a_question_and_then_moved(self):
        self.count_call(10)
        self.talk(1, phone="303")
        self.visit("phone?of=302&name=minutes&month=2027-03", secret="secret-of-billing")
        self.click("#statement-add")
        self.window.run("document.querySelector('#call [name=answered]').value = '2027-03-08T08:59:00'")
        self.save(duration="2:05", route="abroad")
        self.wait("#call .question", lambda texts: re.fullmatch(r"It overlaps .* keep only that one\.", "".join(texts)))
        self.click("#call .primary")
        self.wait_text("#statement .calls", "Added")
        self.click(CALL)
        self.save(phone="303")
        self.wait_rows("#statement tfoot", "Total 1 call 10")
        self.assertEqual(billed(self.server), [("302", 10, None), ("303", 3, "added moved"), ("303", 1, None)])

    def test_the_desk_is_offered_no_correction(self):
        self.count_call(10)
        self.visit("phone?of=302&name=minutes&month=2027-03", secret="secret-of-reception")
        self.wait_rows("#statement tfoot", "Total 1 call 10")
        self.assertEqual(self.texts(f"{CALL}, #statement-add"), [])
