"""Makes a supervisor's mistakes in a real browser, and undoes them. A call checks each effect."""

from pathlib import Path

from support.browser import DESKTOP, PHONE
from support.console import ENTER, SupervisorTest
from support.harness import call, eventually
from support.http_api import ADMIN


class Mistakes(SupervisorTest):
    def credit(self):
        return -int(call(self.server, "get", ["prepaid", "of=501"]).variables["TALLY_TOTAL"])

    def recall(self, *args):
        return call(self.server, "recall", args).variables.get(args[0], "")

    def give_credit(self, minutes):
        self.dial("prepaid", "of=501", "by=18")
        self.server.ctl("add", "prepaid", str(-18 - minutes), "--of", "501", "--reason", "payment")

    def test_five_mistakes_are_undone(self):
        self.give_credit(42)
        self.dial("tickets", "by=57")
        self.put("forward/0305550111", "01715550987")
        self.put("forward/0305550222", "202", **{"for": "90d"})
        self.put("night", "off")
        self.clock.set(self.clock.now() + 40 * 86400)
        self.visit("quotas")
        self.top_up_too_much()
        self.reset_the_wrong_counter()
        self.delete_and_replace_the_wrong_notes()
        self.flip_the_wrong_switch()

    def test_restore_finds_a_value_that_is_older_than_the_chosen_period(self):
        self.put("night", "off")
        for week in range(5):
            Path(self.folder, "rows.csv").write_text("".join(f"k{i},{str(week) * 240}\n" for i in range(4000)))
            self.server.ctl("notes", "filler", "--import", f"{self.folder}/rows.csv", "--keys=as-is", "--yes")
            self.server.ctl("checkpoint")
            self.clock.set(self.clock.now() + 40 * 86400)
        self.put("night", "on")
        self.put("holiday", "on")
        self.visit("activity")
        self.wait(".change", lambda texts: texts == ["Set to on"] * 2)
        self.assertEqual(self.texts('[aria-label="Restore holiday"]'), [])  # It is known to be new.
        self.click('[aria-label="Restore night"]')
        self.confirm("“off” again")
        self.assertEqual(self.recall("night"), "off")

    def top_up_too_much(self):
        self.wait_text("li", "42 left")
        self.click('[aria-label="Top up 501 in prepaid"]')
        self.window.press("600")
        self.wait_text("#correction-text", "501 in prepaid has 42 left. Afterwards it has 642 left.")
        self.window.press(ENTER)
        self.wait_text("li", "642 left")
        self.assertEqual(self.credit(), 642)
        self.click('[aria-label="Top up 501 in prepaid"]')
        self.window.act('#correction-direction [value="1"]', "click")
        self.fill("#correction-number", "540")
        self.wait_text("#correction-text", "has 642 left. Afterwards it has 102 left.")
        self.wait_text("#correction .primary", "Take back")
        self.check_both_layouts("take-back")
        self.window.press(ENTER)
        self.wait_text("li", "102 left")
        self.assertEqual(self.credit(), 102)

    def reset_the_wrong_counter(self):
        self.click('[href="#counters"]')
        self.click('[aria-label="Set tickets"]')
        self.window.press(ENTER)
        self.wait_text("#notice", "tickets is now 0")
        self.assertEqual(self.dial("tickets")["TALLY_NUMBER"], "1")
        self.click('[href="#activity"]')
        self.click('[aria-label="Undo tickets"]')
        self.confirm("tickets is 1. Afterwards it is 58.")
        self.assertEqual(self.dial("tickets")["TALLY_NUMBER"], "59")
        self.wait("#activity-view .actions", lambda texts: texts[:2] == ["Undo", "Undone"])

    def delete_and_replace_the_wrong_notes(self):
        expiry = self.notes("forward")["49305550222"]["ends_ms"]
        self.click('[href="#lists"]')
        self.click('[aria-label="Delete 49305550111 in forward"]')
        self.confirm("will be deleted")
        self.wait_keys("49305550222", "night")
        self.click('[aria-label="Edit 49305550222 in forward"]')
        self.fill("#note-value", "999" + ENTER)
        self.wait_closed()
        self.assertEqual([self.recall("forward", f"of=0305550{key}") for key in (111, 222)], ["", "999"])
        self.click('[href="#activity"]')
        self.wait(".change", lambda texts: [text.split() for text in texts[:2]] == [
            "Set to 999 Was 202".split(), "Deleted Was 01715550987".split()])
        self.check_both_layouts("activity-restore")
        self.click('[aria-label="Restore 49305550111 in forward"]')
        self.confirm("“01715550987” again")
        self.wait(".change", lambda texts: texts[0] == "Set to 01715550987")
        self.put("forward/0305550222", "203", **{"for": "1d"})
        self.click('[aria-label="Restore 49305550222 in forward"]')
        self.click("#confirm-submit")
        self.wait_text("#confirm .error", "it has since been set to “203”")
        self.confirm("“202” again")
        self.assertEqual([self.recall("forward", f"of=0305550{key}") for key in (111, 222)], ["01715550987", "202"])
        self.assertEqual(self.notes("forward")["49305550222"]["ends_ms"], expiry)

    def flip_the_wrong_switch(self):
        self.click('[href="#switches"]')
        self.click('[role="switch"]')
        self.wait_text("#notice", "night is now on")
        self.assertEqual(self.recall("night"), "on")
        self.click('[href="#activity"]')
        self.click('[aria-label="Restore night"]')
        self.confirm("“off” again")
        self.assertEqual(self.recall("night"), "off")
        self.assertNotIn("payment", "".join(self.texts(".change")))  # It is 40 days old.
        self.window.act('[name="since"] [value=""]', "click")
        self.wait_text(".change", "payment")

    def test_a_reset_names_the_credit_and_leaves_it_in_the_log(self):
        self.give_credit(37)
        self.dial("calls", "of=502", "by=2", "max=2", "per=month")
        self.visit("quotas", PHONE)
        self.click('[aria-label="Reset 501 in prepaid"]')
        self.wait_text("#confirm-text", "This removes its credit of 37.")
        script = "return performance.getEntriesByType('resource').some(entry => entry.name.includes('search=501'))"
        eventually(lambda: self.window.run(script), 20, "the dialog has read the totals again")
        self.server.ctl("add", "prepaid", "-400", "--of", "501", "--reason", "another payment")
        self.click("#confirm-submit")
        self.wait_text("#confirm .error", "more credit than was shown")
        self.confirm("This removes its credit of 437.")
        self.assertEqual(self.credit(), 0)
        self.wait_keys("502", "501")
        self.click('[aria-label="Reset 502 in calls"]')
        self.confirm("has used 2 of 2 per month")
        self.check_both_layouts("undo")
        self.assertEqual(self.dial("calls", "of=502", "max=2", "per=month")["TALLY_NUMBER"], "1")
        self.click("#undo")
        self.wait_text("#notice", "Undone")
        bill, = self.ask(200, "GET", "/v1/reports/calls?by=month&month=this", secret="secret-of-anna").json["rows"]
        self.assertEqual((bill["amount"], bill["corrections"]), (3, 0))
        self.assertEqual(call(self.server, "get", ["calls", "of=502"]).variables["TALLY_TOTAL"], "3")
        self.assertEqual(self.dial("calls", "of=502", "max=2", "per=month")["TALLY_STATUS"], "DENIED")
        self.click('[href="#activity"]')
        self.wait_text(".change", "Reset credit of 437")
        self.click('[aria-label="Undo 501 in prepaid"]')
        self.confirm("Afterwards, 501 has 437 minutes of credit.")
        self.assertEqual(self.credit(), 437)

    def test_a_token_without_history_undoes_its_last_change_to_a_note(self):
        self.put("forward/0305550111", "201")
        self.visit("notes", secret=ADMIN)  # This is the older link to Lists.
        self.click('[aria-label="Edit 49305550111 in forward"]')
        self.fill("#note-value", "999" + ENTER)
        self.wait_text("li", "999")
        self.click("#undo")
        self.wait_text("li", "201")
        self.click('[aria-label="Delete 49305550111 in forward"]')
        self.confirm("will be deleted")
        self.assertEqual(self.recall("forward", "of=0305550111"), "")
        self.click("#undo")
        self.wait_text("#notice", "Restored")
        self.assertEqual(self.recall("forward", "of=0305550111"), "201")

    def test_a_retry_does_not_undo_the_reset_of_a_colleague(self):
        self.dial("tickets", "by=57")
        self.visit("counters")
        self.click('[aria-label="Set tickets"]')
        self.window.run("""const send = fetch;
            window.fetch = (url, options) => options.method !== "POST" ? send(url, options)
                : (window.fetch = send, Promise.reject(new Error("lost")));""")
        self.window.press(ENTER)
        self.wait_text("#correction .primary", "Retry")
        self.server.ctl("set", "tickets", "0")
        self.dial("tickets", "by=60")  # The total alone no longer shows the reset.
        self.window.press(ENTER)
        self.wait_text("#correction .error", "someone else has corrected tickets")
        self.wait_text("#correction .primary", "Set")
        self.assertEqual(self.dial("tickets")["TALLY_NUMBER"], "61")

    def test_a_deleted_list_is_one_row_and_is_restored_except_for_later_changes(self):
        notes = [{"of": f"key-{i}", "value": f"value-{i}"} for i in range(300)]
        self.ask(200, "POST", "/v1/notes/blacklist", {"notes": notes})
        self.put("night", "on")
        self.ask(200, "POST", "/v1/notes/blacklist", {"notes": [{**note, "value": ""} for note in notes]},
                 headers={"Tally-Operation": "1"})
        self.put("night", "off")
        self.put("blacklist/key-7", "newer")
        self.visit("activity", DESKTOP)
        self.wait_keys("blacklist", "night", "blacklist", "night", "blacklist")
        self.wait_text(".summary", "603 changes")
        self.assertEqual(len(self.download("#activity-download").decode("utf-16").splitlines()), 604)
        self.click(".run summary")
        self.wait(".run li", lambda texts: len(texts) == 100 and "Was value-299" in texts[0])
        self.check_both_layouts("activity-run")
        self.click('[aria-label="Undo all in blacklist"]')
        self.confirm("restores 300 notes")
        self.wait_text("#warning", "Took back 299 changes.\nKept 1 note that had changed since: key-7.")
        self.assertEqual(self.values("blacklist"), {note["of"]: note["value"] for note in notes} | {"key-7": "newer"})

    def test_undo_all_restores_the_values_from_before_an_operation_that_changed_them_several_times(self):
        def write(operation="wrong", **values):
            self.ask(200, "POST", "/v1/notes/list", {"notes": [{"of": of, "value": values[of]} for of in values]},
                     headers={"Tally-Operation": operation})

        write("first", deleted="1", edited="1", replaced="1", readded="1")
        self.put("night", "on")
        write(edited="2", readded="")
        for _ in range(2):
            write(deleted="", edited="bad", replaced="bad", readded="bad", added="new")
        self.visit("activity")
        self.click(".run summary")
        self.click('[aria-label="Undo all in list"]')
        self.confirm("restores 4 notes (edited, readded, deleted, replaced), and deletes 1 note (added)")
        self.wait_text("#notice", "Took back 5 changes.")
        self.assertEqual(self.values("list"), {"deleted": "1", "edited": "1", "replaced": "1", "readded": "1"})
