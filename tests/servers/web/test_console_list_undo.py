"""The console never overwrites or restores a note that its user has not seen. Runs in a real browser."""

import re
from collections import Counter
from pathlib import Path

from support.console import ENTER
from support.harness import call, eventually
from support.http_api import ADMIN, request, token
from support.list_console import LIST, ListTest, key


def spam(numbers, ends_ms=None):
    return {key(number): ("spam", ends_ms) for number in numbers}


class Activity(ListTest):
    def test_an_import_s_expiry_is_undone_and_a_second_undo_changes_nothing(self):
        self.store(spam(range(6)))
        self.store(spam(range(8), self.in_days(20)))
        self.visit("activity")
        self.open_undo_all()
        self.wait_text(".run li", "Was spam, with no expiry")
        self.check_both_layouts("undo-all")
        self.confirm(f"deletes 2 notes ({key(6)}, {key(7)})")
        self.wait_text("#notice", "Took back 8 changes.")
        self.assertEqual(self.states(), spam(range(6)))
        self.wait_text(".run summary", "Undo of 8 changes")
        self.open_undo_all("8 set")
        self.confirm("deletes 2 notes")
        self.wait_text("#notice", "There was nothing to take back.")

    def test_undo_all_takes_back_exactly_an_import_although_calls_and_a_colleague_wrote_meanwhile(self):
        self.store(spam([0, 1100]))
        self.visit("lists")
        self.run_import({key(2000): ("earlier", None)})
        self.store(spam([2001]))
        self.preview({key(number): ("wrong", None) for number in range(1200)})
        self.window.run("""const send = fetch;
            window.held = [];
            window.fetch = (url, options) => url.includes("notes/")
                ? new Promise(resolve => held.push(resolve)).then(() => send(url, options)) : send(url, options);
            window.restoreFetch = () => window.fetch = send;""")
        self.click("#import-submit")
        for batch in range(3):
            eventually(lambda: self.window.run("return held.length"), 60, "a batch is due")
            call(self.server, "remember", [f"{LIST}=spam", f"of=+{key(3000 + batch)}"])
            self.window.run("held.pop()()")
        self.wait_closed()
        self.window.run("restoreFetch()")
        self.store(spam([2002]))
        self.store(spam([5, 700]))
        self.open_undo_all("Import of 1,200 changes")
        self.assertIn("by anna", self.texts(".run [open] summary")[0])
        self.confirm("restores 2 notes")
        self.wait_text("#warning",
                       f"Took back 1,198 changes.\nKept 2 notes that had changed since: {key(5)}, {key(700)}.")
        self.assertEqual(self.states(), spam([0, 1100, 5, 700, 2001, 2002, 3000, 3001, 3002]) |
                         {key(2000): ("earlier", None)})
        self.check_both_layouts("kept-notes")

        self.open_undo_all("Import of 1 change")
        self.confirm(f"deletes 1 note ({key(2000)})")
        eventually(lambda: key(2000) not in self.states())
        rows = [line.split("\t") for line in self.download("#activity-download").decode("utf-16").splitlines()]
        self.assertEqual(Counter(row[-1].strip('"') for row in rows),
                         {"by": 1, "token:anna": 2 + 1200 + 1198, "token:admin": 6, "": 3})

    def test_changes_without_an_operation_fold_and_keep_only_their_own_undo(self):
        self.store(spam([0]))
        for number in range(5):
            call(self.server, "remember", [f"{LIST}=call", f"of=+{key(number)}"])
        self.server.ctl("remember", "night=on")
        self.visit("activity")
        self.wait_text(".run summary", "author not recorded")
        self.assertRegex(" ".join(self.texts(".author")), r"^by \S+ \(local user\) by admin$")
        self.click(".run summary")
        self.wait_text(".run li", "Was spam")
        self.assertEqual(self.texts(".run button"), ["Restore"])

    def test_a_note_whose_earlier_state_is_unknown_is_named_and_kept(self):
        self.store(spam([0]))
        self.store({key(number): ("wrong", None) for number in range(5)})
        self.visit("activity")
        # test_http_api_note_expiry.py checks when the node reports this.
        self.window.run("""const {parse} = JSON;
            JSON.parse = text => parse(text.replace(/"previous":{.*?}/g, '"previous_unknown":true'));""")
        self.open_undo_all()
        self.confirm(f"no longer has the earlier state of 1 note ({key(0)})")
        self.assertEqual(self.states(), {key(0): ("wrong", None)})


class Imports(ListTest):
    def test_undo_survives_an_export_and_a_lost_response_without_history(self):
        before = spam([0]) | spam([1], self.in_days(9) + 123)
        self.store(before)
        self.visit("lists", secret=ADMIN)
        self.run_import(spam(range(6)), expiry="1d")
        self.assertAlmostEqual(self.states()[key(0)][1], self.in_days(1), delta=600_000)
        self.download("#export")
        self.wait_text("#notice", "Exported 6 notes")
        self.assertEqual(self.texts("#toast button"), [], "Undo does not belong to this message")
        self.wait_text("#notice", "Imported 6 notes")
        self.lose_next_write()
        self.click("#undo")
        self.wait_text("#warning", "does not respond")
        self.click("#undo")
        self.wait("#notice", lambda texts: texts == ["Took back 6 changes of the import."])
        self.assertEqual(self.states(), before)

    def test_notes_that_have_changed_since_the_preview_are_skipped_and_named(self):
        self.store(spam(range(4)))
        self.visit("lists")
        self.preview({key(number): ("new", None) for number in (0, 1, 4, 5, 6)}, replace=True)
        changed = {key(number): ("colleague", None) for number in (0, 2, 4)} | {key(5): ("new", None)}
        self.store(changed | {key(1): None})
        self.click("#import-submit")
        self.wait_text("#warning", "Imported 2 notes into blacklist, and deleted 1.")
        self.assertCountEqual(re.findall(r"4930\d+", self.texts("#warning")[0]), map(key, (0, 1, 2, 4)))
        self.assertEqual(self.states(), changed | {key(6): ("new", None)})
        self.click("#undo")
        self.wait_text("#notice", "Took back 2 changes of the import.")
        self.assertEqual(self.states(), changed | spam([3]))

    def test_in_a_list_that_the_preview_reads_in_part_the_time_of_a_write_decides(self):
        path = Path(self.folder, "list.csv")
        path.write_text("".join(f"+{key(number)},spam\n" for number in range(10003)), encoding="ascii")
        self.server.ctl("notes", LIST, "--import", str(path), "--yes")
        self.visit("switches")
        self.click('[href="#lists"]')
        self.preview({key(number): ("new", None) for number in (10001, 10002)})
        self.store({key(10002): ("colleague", None)})
        self.click("#import-submit")
        self.wait_text("#warning", f"Kept 1 note that had changed since the preview: {key(10002)}.")
        for number, value in (10001, "new\n"), (10002, "colleague\n"):
            self.assertEqual(self.server.ctl("recall", LIST, "--of", f"+{key(number)}").stdout, value)

    def test_encodings_have_samples_and_the_last_message_counts_skipped_lines_and_can_be_closed(self):
        path = Path(self.folder, "list.csv")
        path.write_bytes(f"number,name,expires\n+{key(0)},S\xf8ren,2031-01-01\n+{key(1)},Ben,2031-01-02\n"
                         f"+{key(2)},Cleo,2031-13-45\n".encode("latin-1"))
        self.visit("lists")
        self.click("#import")
        self.fill("#import-name", LIST)
        self.window.act("#import-file", "value", text=str(path))
        self.wait("#import-answers button", lambda texts: texts[:2] == ["Western (Windows): “Søren”",
                                                                        "Central European: “Sřren”"])
        self.click("#import-answers button")
        self.click("#import-submit:enabled")
        self.wait_text("#notice", "Imported 2 notes into blacklist. Skipped 1 line of the file.")
        self.click("#close-toast")
        self.wait("#toast", lambda texts: not texts)

    def test_an_import_says_how_far_it_got_when_its_token_is_revoked(self):
        self.visit("lists")
        self.preview(spam(range(600)))
        self.window.run("""const send = fetch;
            let writes = 0;
            window.fetch = (url, options) => url.includes("notes/") && ++writes === 2
                ? new Promise(() => window.isHeld = true) : send(url, options);""")
        self.click("#import-submit")
        eventually(lambda: self.window.run("return window.isHeld"), 60, "the first batch is stored")
        self.set_tokens("")
        self.wait_text("#sign-in .error",
                       f"revoked. The import into {LIST} was interrupted. Stored at least 500 of 600")


class Edits(ListTest):
    def test_a_colleague_s_expiry_is_a_conflict_and_undo_restores_it(self):
        self.store(spam([0], self.in_days(7)) | spam([1, 2]))
        self.visit("lists")
        self.click(f'[aria-label="Edit {key(0)} in {LIST}"]')
        self.store(spam([0]))
        self.fill("#note-value", "fraud" + ENTER)
        self.wait_text("#editor .error", "someone else has changed this to “spam”, with no expiry")
        self.click("#editor .cancel")

        self.click(f'[aria-label="Delete {key(1)} in {LIST}"]')
        changed = spam([1], self.in_days(2))
        self.store(changed)
        self.click("#confirm-submit")
        self.wait_text("#confirm .error", "Not deleted: someone else has changed this to “spam”, until")
        self.confirm("will be deleted")
        self.assertEqual(self.states(), spam([0, 2]))
        self.click("#undo")
        self.wait_text("#notice", "Restored")
        self.assertEqual(self.states(), spam([0, 2]) | changed)

        self.wait_keys(key(0), key(1), key(2))
        self.click("#select-all")
        self.click("#delete-selected")
        changed = spam([2], self.in_days(2))
        self.store(changed)
        self.confirm("will be deleted")
        self.wait_text("#warning", f"Deleted 2 notes.\nKept 1 note that had changed since: {key(2)}.")
        self.assertEqual(self.states(), changed)

    def test_a_second_enter_does_not_confirm_a_conflict_that_has_just_appeared(self):
        self.store(spam([0]))
        self.visit("lists")
        self.click(f'[aria-label="Edit {key(0)} in {LIST}"]')
        self.store({key(0): ("colleague", None)})
        # This submits in the moment in which the warning appears, however slow the machine is.
        self.window.run("""const form = document.querySelector("#editor form"), error = form.querySelector(".error");
            const observer = new MutationObserver(() => {
                observer.disconnect();
                form.requestSubmit();
                window.wasSubmitted = form.hasAttribute("aria-busy");
            });
            observer.observe(error, {childList: true});""")
        self.fill("#note-value", "mine" + ENTER)
        self.wait_text("#editor .error", "someone else has changed this")
        self.assertIs(self.window.run("return window.wasSubmitted"), False)
        self.window.press(ENTER)
        self.wait_closed()
        self.assertEqual(self.states(), {key(0): ("mine", None)})

    def test_a_token_for_one_list_sees_only_its_tabs_and_the_next_user_starts_at_the_overview(self):
        self.store(spam([0]))
        self.dial("tickets")
        self.set_tokens(token("anna", read=LIST, write=LIST, history=LIST))
        eventually(lambda: request(self.port, "GET", "/v1/counters/tickets", secret="secret-of-anna").code == 403, 20)
        self.visit("counters")
        self.wait_text(".summary", "There are no counters that you may see.")
        self.assertEqual(self.texts("nav a"), ["Overview", "Lists", "Activity"])
        self.click("#sign-out")
        self.sign_in()
        self.wait("#overview-view", bool)

    def test_a_reload_keeps_the_list_and_back_closes_a_dialog_and_narrowed_rights_hide_the_rows(self):
        self.store(spam([0]))
        self.put("other", "1")
        self.visit("activity")
        self.click('[href="#lists"]')
        self.wait_text("#notes-view:not(.loading) select", LIST)
        self.window.act(f'#notes-view select [value="{LIST}"]', "click")
        self.wait_keys(key(0))
        self.window.run("window.isOld = true; location.reload()")
        eventually(lambda: self.texts("li .key") and not self.window.run("return window.isOld"), 20, "it has reloaded")
        self.wait_keys(key(0))
        self.click("#add")
        self.window.run("history.back()")
        self.wait_closed()
        self.click('[href="#lists"]')
        self.wait_keys(key(0))
        self.set_tokens(token("anna", read="other", write="other"))
        self.wait("li .key", lambda texts: texts == ["other"], 60)

    def test_add_note_asks_without_a_key_and_recognizes_its_own_lost_write(self):
        self.store(spam([0]))
        self.visit("lists")
        self.wait_keys(key(0))
        self.click("#add")
        self.fill("#note-value", "spam" + ENTER)
        self.wait_text("#editor .question", "You entered no number or name")
        self.window.act('#note-expiry [value="1d"]', "click")
        self.lose_next_write()
        self.fill("#note-key", f"+{key(1)}" + ENTER)
        self.wait_text("#editor .error", "does not respond")
        self.window.press(ENTER)
        self.wait_text("#notice", "Saved")
        self.assertEqual(list(self.states()), [key(0), key(1)])
