"""A base class for tests that import, edit and undo the notes of the list `blacklist` in a real browser."""

import signal
import time
import uuid

from support.console import SupervisorTest
from support.http_api import api_settings, wait_serving

LIST = "blacklist"


def key(number):
    """Returns a phone number as the node stores it."""
    return f"4930{5550000 + number}"


class ListTest(SupervisorTest):
    """A note's state is (value, ends_ms), and ends_ms is None if the note does not expire."""

    def states(self):
        return {of: (note["value"], note.get("ends_ms")) for of, note in self.notes(LIST).items()}

    def in_days(self, days):
        return (self.clock.now() + days * 86400) * 1000

    def store(self, states):
        """Writes notes as a colleague, in one operation. The state None deletes one."""
        self.ask(200, "POST", f"/v1/notes/{LIST}", {"notes": [
            {"of": f"+{of}", "value": state[0], "ends_ms": state[1] or 0} if state else {"of": f"+{of}", "value": ""}
            for of, state in states.items()]}, headers={"Tally-Operation": str(uuid.uuid4())})

    def preview(self, states, replace=False, expiry=""):
        """Opens the dialog with these notes in the format of an export."""
        def until(ends_ms):
            return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(ends_ms // 1000)) if ends_ms else ""

        rows = "".join(f"{LIST},{of},{value},{until(ends_ms)}\n" for of, (value, ends_ms) in states.items())
        self.click("#import")
        self.window.run("""const [name, replace, expiry, text] = arguments;
            const field = id => document.querySelector(`#import-${id}`);
            field("name").value = name;
            field("replace").checked = replace;
            field("expiry").value = expiry;
            field("text").value = text;
            field("text").dispatchEvent(new Event("input"));""", LIST, replace, expiry, f"note,of,value,until\n{rows}")
        self.wait("#import-submit:enabled", bool)

    def run_import(self, states, **options):
        self.preview(states, **options)
        self.click("#import-submit")
        self.wait_closed()

    def lose_next_write(self, applied=500):
        """The next write of notes gets no response. Of a batch, the node applies only the first `applied` notes."""
        self.window.run("""const send = fetch, [applied] = arguments;
            window.fetch = async (url, options) => {
                if (!url.includes("notes/"))
                    return send(url, options);
                window.fetch = send;
                const body = JSON.parse(options.body);
                window.sentKeys = body.notes?.map(note => note.of);
                body.notes = body.notes?.slice(0, applied);
                if (applied > 0)
                    await send(url, {...options, body: JSON.stringify(body)});
                throw new Error("lost");
            };""", applied)

    def crash(self):
        self.server.kill()
        self.server.start()
        wait_serving(self.port)

    def set_tokens(self, tokens):
        self.server.write_conf(workers=1, node="country = 49", scripts=api_settings(self.port, tokens))
        self.server.master.send_signal(signal.SIGHUP)

    def open_undo_all(self, title=""):
        """Opens the confirmation for the latest run of changes in Activity whose row has this text."""
        self.click('[href="#activity"]')
        self.wait_text("#activity-view:not(.loading) .run summary", title)
        number = 1 + self.window.run("return [...document.querySelectorAll('#activity-view > ul > li')].findIndex("
                                     "row => row.querySelector('summary')?.innerText.includes(arguments[0]))", title)
        row = f"#activity-view > ul > li:nth-child({number})"
        self.click(f"{row} summary")
        self.click(f'{row} [aria-label="Undo all in {LIST}"]')
        self.wait("#confirm-text", lambda texts: texts[0] != "Reading the log…")
