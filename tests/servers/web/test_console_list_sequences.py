"""Random sequences of imports, edits, crashes and undos in a real browser end with the notes and the expiry times that
a model predicts, while a colleague and calls change the same list. The model is a dict of each note's value and expiry
time. At the end, a backup names the author of each change."""

import json
import os
import random
import re

import pytest

from support.cluster import Member
from support.console import MONDAY, TOKENS
from support.harness import SEED, TALLYCTL, call, eventually, free_port, run
from support.http_api import api_settings, wait_serving
from support.list_console import LIST, ListTest, key
from support.shifted_clock import DAY, HOUR, ShiftedClock

KEYS = [key(i) for i in range(12)]


def changes_text(count):
    return f"Took back {count} change{'' if count == 1 else 's'}"


class Sequences(ListTest):
    def setUp(self):
        super().setUp()
        self.written = {"token:admin": [], None: []}  # the changes of the colleague and of calls

    def test_a_short_sequence(self):
        self.run_sequence(SEED, rounds=1)
        self.check_authors()

    @pytest.mark.long
    def test_long_sequences(self):
        for seed in range(SEED, SEED + int(os.environ.get("TALLY_SEQUENCES") or 8)):
            self.run_sequence(seed, rounds=5)
        self.check_authors()

    def run_sequence(self, seed, rounds):
        """Each round has every kind of step once."""
        self.random = random.Random(seed)
        self.model = self.states()
        self.colleague_changes(self.random.sample(KEYS, 6))
        if not self.texts("#identity"):
            self.visit("lists")
        steps = rounds * [self.undo_import, self.undo_crashed_import, self.undo_in_activity, self.edit, self.delete]
        self.random.shuffle(steps)
        for number, step in enumerate(steps):
            print(f"seed {seed}, step {number}: {step.__name__} with {self.model}")
            step()
            self.check()

    # ---- the model ----

    def check(self):
        self.assertEqual(self.states(), self.model)

    def check_authors(self):
        backup, logged = os.path.join(self.folder, "backup"), {}
        self.server.ctl("backup", backup)
        for line in run(TALLYCTL, "-d", backup, "--json", "log", "--notes", LIST).stdout.splitlines():
            event = json.loads(line)
            logged.setdefault(event.get("by"), []).append((event["of"], event["value"]))
        self.assertTrue(logged.pop("token:anna"))
        self.assertEqual(logged, {author: changes for author, changes in self.written.items() if changes})

    def apply(self, states):
        self.model = {of: state for of, state in (self.model | states).items() if self.unless_expired(state)}

    def unless_expired(self, state):
        return state if state and (state[1] is None or state[1] > self.clock.now() * 1000) else None

    def undo(self, before, after):
        """Predicts the undo of the changes between two copies of the model. Returns the number of its writes, and the
        keys that it must name as changed since."""
        due = {of: before.get(of) for of in KEYS
               if self.unless_expired(after.get(of)) == self.model.get(of) != self.unless_expired(before.get(of))}
        self.apply(due)
        return len(due), [of for of in KEYS if before.get(of) != after.get(of) and
                          self.model.get(of) != self.unless_expired(before.get(of))]

    def other_state(self, of):
        """There are few values, so that many changes affect only the expiry time."""
        states = [(value, ends_ms) for value in ("spam", "fraud")
                  for ends_ms in (None, None, self.in_days(3), self.in_days(45))]
        return self.random.choice([state for state in states if state != self.model.get(of)])

    # ---- what happens meanwhile ----

    def chance(self):
        return self.random.random() < 0.5

    def colleague_changes(self, keys, may_delete=False):
        states = {of: None if may_delete and of in self.model and self.chance() else self.other_state(of)
                  for of in keys}
        self.store(states)
        self.written["token:admin"] += [(of, state and state[0]) for of, state in states.items()]
        self.apply(states)

    def call_changes(self, of):
        value = f"call {self.random.randrange(10**6)}"
        call(self.nodes[-1], "remember", [f"{LIST}={value}", f"of=+{of}"])
        self.written[None].append((of, value))
        self.apply({of: (value, None)})
        eventually(lambda: self.states() == self.model, 20, "the console's node has the call's note")

    def others_write(self):
        if self.chance():
            self.colleague_changes(self.random.sample(KEYS, 2), may_delete=True)
        if self.chance():
            self.call_changes(self.random.choice(KEYS))

    def interfere(self):
        self.others_write()
        if self.random.random() < 0.25:
            self.advance(10 * DAY)
            self.apply({})

    # ---- the steps ----

    def preview_random_import(self):
        """Returns the states that the import will write."""
        states = {of: self.other_state(of) for of in self.random.sample(KEYS, self.random.randint(6, 8))}
        replace = self.chance()
        self.preview(states, replace)
        return (dict.fromkeys(self.model) if replace else {}) | states

    def finish_import(self, states):
        self.click("#import-submit:enabled")
        self.wait_closed()
        self.apply(states)
        self.check()

    def import_after_others(self):
        """Imports while others change notes after the preview. Returns the model from just before its writes."""
        states, previewed = self.preview_random_import(), self.model
        self.others_write()
        before = self.model
        kept = [of for of in states if previewed.get(of) != before.get(of) != states[of]]
        self.finish_import({of: state for of, state in states.items() if of not in kept})
        self.assert_outcome("Imported", kept)
        return before

    def assert_outcome(self, text, kept):
        self.wait_text("#warning p" if kept else "#notice", text)
        self.assertCountEqual(re.findall(r"4930\d+", "".join(self.texts("#warning p"))), kept)

    def undo_from_message(self, before, after):
        self.interfere()
        count, kept = self.undo(before, after)
        if count > 0 and self.chance():
            self.lose_next_write(self.random.randint(0, count))
            self.click("#undo")
            self.wait_text("#warning", "does not respond")
            self.crash()
        self.click("#undo")
        self.assert_outcome(f"{changes_text(count)} of the import." if count > 0 else "nothing to take back", kept)

    def undo_import(self):
        before = self.import_after_others()
        self.undo_from_message(before, self.model)

    def undo_crashed_import(self):
        before, states = self.model, self.preview_random_import()
        applied = self.random.randint(1, 5)
        self.lose_next_write(applied)
        self.click("#import-submit")
        self.wait_text("#importer .error", "Stored at least")
        self.crash()
        sent = [of.lstrip("+") for of in self.window.run("return sentKeys")]
        self.apply({of: states[of] for of in sent[:applied]})
        self.check()
        if self.chance():
            self.finish_import(states)
        else:
            self.click("#importer .cancel")
        # The page cannot know how much of the lost batch was applied, so it takes back any note in the batch's state.
        self.undo_from_message(before, self.model | {of: states[of] for of in sent})

    def undo_in_activity(self):
        before = self.import_after_others()
        after = self.model
        self.interfere()
        self.open_undo_all("Import of")
        count, kept = self.undo(before, after)
        if count > 0 and self.chance():
            self.lose_next_write(self.random.randint(0, count))
            self.click("#confirm-submit")
            self.wait_text("#confirm .error", "does not respond")
            self.crash()
        self.click("#confirm-submit")
        self.assert_outcome(f"{changes_text(count)}." if count > 0 else "nothing to take back", kept)
        self.wait_closed()
        self.click('[href="#lists"]')

    def open_note(self, verb):
        """Clicks a button of a random note once its row is up to date, and returns the note's key."""
        if not self.model:
            self.colleague_changes(KEYS[:1])
        of = self.random.choice(sorted(self.model))
        self.window.run("dispatchEvent(new Event('refresh'))")
        script = "return [...document.querySelectorAll('#notes-view li')].map(row => JSON.parse(row.dataset.item))"
        eventually(lambda: {note.get("of"): (note["value"], note.get("ends_ms")) for note in self.window.run(script)
                            if note["name"] == LIST} == self.model, 20, "the list is up to date")
        self.click(f'[aria-label="{verb} {of} in {LIST}"]')
        return of

    def submit_change(self, dialog, of, state):
        """Submits the open dialog, which gives the note this state, and may undo that."""
        if self.chance():
            self.colleague_changes([of])
            self.click(f"{dialog} .primary")
            self.wait_text(f"{dialog} .error", "someone else has changed this")
            self.check()
        before = self.model
        self.click(f"{dialog} .primary")
        self.wait_closed()
        self.apply({of: state})
        self.check()
        if self.chance():
            self.click("#undo")
            self.wait_text("#notice", f"Restored {of}")
            self.model = before

    def edit(self):
        of = self.open_note("Edit")
        value, ends_ms = f"edit {self.random.randrange(10**6)}", self.model[of][1]
        self.fill("#note-value", value)
        if ends_ms and self.chance():
            self.window.act('#note-expiry [value=""]', "click")
            ends_ms = None
        self.submit_change("#editor", of, (value, ends_ms))

    def delete(self):
        self.submit_change("#confirm", self.open_note("Delete"), None)


@pytest.mark.cluster
class SequencesInAPair(Sequences):
    """The calls write at the other node."""

    def start_server(self):
        self.port, self.tls, self.responses = free_port(), None, []
        self.server = Member(os.path.join(self.folder, "test"), "test", more="country = 49",
                             scripts=api_settings(self.port, TOKENS))
        self.nodes += [self.server, Member(os.path.join(self.folder, "other"), "other", more="country = 49")]
        self.clock, self.other_clock = (ShiftedClock(node, MONDAY + 9 * HOUR) for node in self.nodes)
        for node in self.nodes:
            node.knows(*self.nodes).launch()
        self.wait_connected()

    def wait_connected(self):
        wait_serving(self.port)
        eventually(lambda: all(not status["joining"] and status["peers"]["connected"] == 1
                               for status in (node.status() for node in self.nodes)), 30, "the nodes are connected")

    def crash(self):
        super().crash()
        self.wait_connected()

    def advance(self, seconds):
        self.other_clock.set(self.clock.now() + seconds)
        super().advance(seconds)
