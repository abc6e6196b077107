"""A confirmed action does what its dialog said, once, whatever colleagues do meanwhile. Runs in a real browser."""

from support.console import ENTER, TAB, SupervisorTest
from support.harness import call, eventually
from support.shifted_clock import DAY

ANNA = "secret-of-anna"


class Undo(SupervisorTest):
    def credit(self):
        return -int(call(self.server, "get", ["prepaid", "of=302"]).variables["TALLY_TOTAL"])

    def correct(self, by, reason, key):
        self.ask(200, "POST", "/v1/corrections/prepaid", {"of": "302", "per": "none", "by": by, "reason": reason},
                 secret=ANNA, key=key)

    def undo_as_a_colleague(self):
        """Sends the request of Activity's Undo for the latest correction."""
        event = self.ask(200, "GET", "/v1/events?changes=true", secret=ANNA).json["events"][0]
        self.correct(-event["amount"], f"undo of {event['id'][:8]}", f"console:undo:{event['id']}")

    def top_up(self, reason):
        self.click('[aria-label="Top up 302 in prepaid"]')
        self.window.press("60" + TAB + reason + ENTER)
        self.wait_text("li", "150 left")

    def search_activity(self, text):
        self.click('[href="#activity"]')
        self.fill('[name="search"]', text + ENTER)
        self.wait(".change", lambda texts: len(texts) == 1 and text in texts[0])

    def test_a_message_and_activity_undo_a_top_up_only_once(self):
        self.correct(-90, "paid", "first")
        self.visit("quotas")
        self.top_up("receipt 1041")
        self.undo_as_a_colleague()
        self.click("#undo")
        self.wait_text("#notice", "undone already")
        self.wait_text("li", "90 left")
        self.top_up("receipt 1042")
        self.click("#undo")
        self.wait_text("#notice", "Undone")
        self.search_activity("receipt 1042")
        self.assertEqual((self.texts("#activity-view .actions"), self.credit()), (["Undone"], 90))

    def test_a_reason_that_begins_with_undo_makes_no_reversal(self):
        self.correct(-10, "undo the damage", "1")
        self.visit("activity")
        self.wait_text(".change", "Added credit of 10")

    def test_an_undo_with_a_random_or_expired_key_is_found_in_the_log(self):
        self.correct(-60, "receipt 1", "1")
        self.correct(60, "undo", "console:1-2-3-4")  # as version 0.5.0 logged it
        self.correct(-60, "receipt 2", "2")
        self.visit("activity")
        self.search_activity("receipt 1")
        self.click('[aria-label="Undo 302 in prepaid"]')
        self.wait_text("#activity-view .actions", "Undone")
        self.search_activity("receipt 2")
        self.click('[aria-label="Undo 302 in prepaid"]')
        self.wait_text("#confirm-text", "has 60 minutes of credit")
        self.undo_as_a_colleague()
        self.advance(32 * DAY)
        self.confirm("has 60 minutes of credit")
        self.assertEqual(self.credit(), 0)

    def test_an_undo_asks_again_after_a_colleague_has_corrected_the_total(self):
        self.correct(-150, "paid", "1")
        self.visit("activity")
        self.click('[aria-label="Undo 302 in prepaid"]')
        self.wait_text("#confirm-text", "has 150 minutes of credit")
        self.server.ctl("add", "prepaid", "100", "--of", "302", "--reason", "wrong room")
        self.click("#confirm-submit")
        self.wait_text("#confirm .error", "someone else has corrected")
        self.assertEqual(self.credit(), 50)
        self.wait_text("#confirm-details", "leaves a debt of 100 minutes")
        self.dial("prepaid", "of=302", "by=5")
        self.confirm("has 50 minutes of credit")
        self.assertEqual(self.credit(), -105)

    def test_a_reset_does_not_overwrite_a_colleagues_charge(self):
        self.dial("prepaid", "of=302", "by=20")
        self.visit("quotas")
        self.click('[aria-label="Reset 302 in prepaid"]')
        script = "return performance.getEntriesByType('resource').filter(each => /revisions/.test(each.name)).length"
        eventually(lambda: self.window.run(script) == 2, 20, "the dialog has read the totals")
        self.server.ctl("add", "prepaid", "7", "--of", "302", "--reason", "a fax")
        self.click("#confirm-submit")
        self.wait_text("#confirm .error", "corrected meanwhile")
        self.assertEqual(self.credit(), -27)
        self.confirm("has used 27")
        self.undo_as_a_colleague()
        self.click("#undo")
        self.wait_text("#notice", "undone already")
        self.assertEqual(self.credit(), -27)

    def begin_import(self, lines, replace=False):
        self.visit("lists")
        self.click("#import")
        self.fill("#import-name", "blacklist")
        if replace:
            self.click("#import-replace")
        self.window.run("const field = document.querySelector('#import-text'); field.value = arguments[0];"
                        "field.dispatchEvent(new Event('input'))", "\n".join(lines))
        self.wait("#import-submit:enabled", bool)

    def test_an_import_is_taken_back_except_for_later_changes(self):
        self.put("blacklist/0305550101", "replaced", **{"for": "9d"})
        for key, value in ("0305550102", "deleted"), ("0305550103", "guest"):
            self.put(f"blacklist/{key}", value)
        expiry = self.notes("blacklist")["49305550101"]["ends_ms"]
        self.begin_import([f"+49 30 555010{i};guest" for i in (1, 3, 4, 5, 6)], replace=True)
        self.put("blacklist/0305550104", "after the preview")
        before = self.values("blacklist")
        self.click("#import-submit")
        self.wait_text("#warning", "Imported 4 notes into blacklist, and deleted 1.")
        self.put("blacklist/0305550105", "after the import")
        self.click("#undo")
        self.wait_text("#warning", "3 changes of the import.\nKept 1 note that had changed since: ")
        self.assertEqual(self.values("blacklist"), before | {"49305550105": "after the import"})
        self.assertEqual(self.notes("blacklist")["49305550101"]["ends_ms"], expiry)

    def test_an_import_that_stopped_partway_is_taken_back(self):
        self.begin_import(f"+4930{5550000 + i};guest" for i in range(600))
        self.window.run("""const send = fetch;
            window.fetch = (url, options) => send(url, options).then(response => {
                if (!url.includes("notes/"))
                    return response;
                window.fetch = send;
                throw new Error("lost");
            });""")
        self.click("#import-submit")
        self.wait_text("#importer .error", "does not respond")
        self.click("#importer .cancel")
        self.click("#undo")
        self.wait_text("#notice", "Took back 500 changes", 60)
        self.assertEqual(self.values("blacklist"), {})

    def test_activity_deletes_added_notes_and_restores_replaced_ones(self):
        self.put("list/a", "old")
        self.put("night", "on")
        self.ask(200, "POST", "/v1/notes/list", {"notes": [{"of": key, "value": "new"} for key in "abcde"]},
                 headers={"Tally-Operation": "1"})
        self.visit("activity")
        self.click(".run summary")
        self.click('[aria-label="Undo all in list"]')
        self.wait_text("#confirm-text", "deletes 4 notes")
        self.put("list/b", "newer")
        self.confirm("restores 1 note (a)")
        self.assertEqual(self.values("list"), {"a": "old", "b": "newer"})

    def test_activity_keeps_a_note_that_was_added_right_after_an_import(self):
        self.ask(200, "POST", "/v1/notes/list", {"notes": [{"of": key, "value": "new"} for key in "abcdefgh"]},
                 headers={"Tally-Operation": "1"})
        self.put("list/typed", "by hand")
        self.visit("activity")
        self.click(".run summary")
        self.click('[aria-label="Undo all in list"]')
        self.confirm("deletes 8 notes (a, b, c, …, f, g, h).")
        self.assertEqual(self.values("list"), {"typed": "by hand"})
