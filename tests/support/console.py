"""A base class for tests of the console in a real browser. Set TALLY_SCREENSHOTS to a directory to keep screenshots."""

import calendar
import contextlib
import os
import tempfile
import unittest
from pathlib import Path

from support import browser
from support.browser import DESKTOP, PHONE
from support.harness import call, eventually, free_port
from support.http_api import ADMIN, ApiTest, api_settings, token, wait_serving
from support.limit_callers import LimitCall, in_use
from support.shifted_clock import HOUR, ShiftedClock

TAB, ENTER, ESCAPE = "\ue004", "\ue007", "\ue00c"
MONDAY = calendar.timegm((2027, 3, 8, 0, 0, 0))
TOKENS = (token("anna", read="*", write="*", history="*", correct="*") +
          token("ben", read="*", history="tickets", correct="song") + token("cleo", correct="prepaid") +
          token("dora", read="*"))
PREPAID = "[script prepaid]\ncounter = prepaid\nof = ${callerid}\nby = ${arg1}\n"  # from recipes.md

# JavaScript that delays every write. A test that does not wait for a write then fails always, not only under load.
SLOW_WRITES = """
    const send = window.fetch;
    window.fetch = async (url, options) => {
        if ((options?.method ?? "GET") !== "GET")
            await new Promise(resolve => setTimeout(resolve, 200));
        return send(url, options);
    };"""


class ConsoleTest(ApiTest):
    @classmethod
    def setUpClass(cls):
        if why := browser.lacking():
            raise unittest.SkipTest(why)
        cls.window = browser.Browser()
        cls.addClassCleanup(cls.window.close)
        cls.window.devtools("Page.addScriptToEvaluateOnNewDocument", source=SLOW_WRITES)

    def open(self, size, dark=False, fragment="notes"):
        self.window.resize(*size, dark)
        self.window.console_messages()
        self.window.open(f"http://127.0.0.1:{self.port}/#{fragment}")
        self.addCleanup(self.leave)

    def leave(self):
        """Checks that no script failed or violated the Content-Security-Policy."""
        self.window.open("about:blank")
        self.assertNotRegex("\n".join(self.window.console_messages()), "Uncaught|Content.Security|Trusted")

    def sign_in(self, secret=ADMIN):
        self.wait_text("#sign-in", "Sign in")
        self.fill("#secret", secret + ENTER)
        self.wait_text("#identity", " at test")

    def texts(self, selector):
        return self.window.run("return [...document.querySelectorAll(arguments[0])]"
                               ".filter(each => each.checkVisibility()).map(each => each.innerText)", selector)

    def wait(self, selector, condition, limit=20):
        def holds():
            with contextlib.suppress(AssertionError):  # A script fails while the page reloads.
                with contextlib.suppress(IndexError):  # The condition needs an element that is not shown yet.
                    if condition(self.texts(selector)):
                        return True
                # Wait for the page to change, because polling a browser is expensive.
                self.window.run("return new Promise(resolve => { setTimeout(resolve, 250); new MutationObserver("
                                "resolve).observe(document, {subtree: true, childList: true, attributes: true}) })")
            return False
        try:
            eventually(holds, limit)
        except AssertionError:
            self.fail(f"{selector} shows {self.texts(selector)[:9]}; the errors are {self.texts('.error')}")

    def wait_text(self, selector, text, limit=20):
        self.wait(selector, lambda texts: any(text in each for each in texts), limit)

    def wait_keys(self, *keys):
        self.wait("li .key", lambda texts: texts == list(keys))

    def wait_closed(self, limit=20):
        self.wait("dialog", lambda texts: not texts, limit)

    def click(self, selector):
        """Clicks once the element is enabled and its view has been loaded, because loading moves and replaces
        elements. A form pauses after a question or an error."""
        def clicked():
            self.wait(f":is({selector}):not(:disabled, .loading *, .paused button:not(.cancel))", bool)
            self.window.run("document.querySelector(arguments[0])?.scrollIntoView({block: 'center'})", selector)
            try:
                self.window.act(selector, "click")
            except AssertionError as error:
                if "stale element reference" not in str(error):  # A poll has replaced the row before the click.
                    raise
                return False
            return True
        eventually(clicked, 60, f"{selector} is clicked")

    def fill(self, selector, text):
        self.window.act(selector, "clear")
        self.window.act(selector, "value", text=text)

    def check_layout(self, name):
        """Checks that nothing scrolls sideways."""
        if folder := os.environ.get("TALLY_SCREENSHOTS"):
            with open(os.path.join(folder, f"console-{self.window.size[0]}-{name}.png"), "wb") as file:
                file.write(self.window.picture(self.window.size[0]))
        self.assertEqual(self.window.run("return [...document.querySelectorAll('html, dialog[open]')]"
                                         ".filter(each => each.scrollWidth > each.clientWidth).length"), 0)

    def download(self, selector):
        """Clicks a button, and returns the content of the file that the browser saves."""
        folder = Path(tempfile.mkdtemp(dir=self.folder))
        self.window.devtools("Browser.setDownloadBehavior", behavior="allow", downloadPath=str(folder))
        self.click(selector)
        return eventually(lambda: [path.read_bytes() for path in folder.glob("*.csv") if path.stat().st_size], 300,
                          "the file is saved")[0]

    def put(self, path, value, **options):
        self.ask(200, "PUT", f"/v1/notes/{path}", {"value": value, **options})

    def notes(self, name):
        return {note.get("of"): note for note in self.ask(200, "GET", f"/v1/notes?name={name}").json["notes"]}

    def values(self, name):
        return {key: note["value"] for key, note in self.notes(name).items()}


class SupervisorTest(ConsoleTest):
    """Has a node whose clock the test sets, and tokens with different rights."""

    def setUp(self):
        super().setUp()
        self.start_server()

    def start_server(self):
        self.port, self.tls, self.responses = free_port(), None, []
        self.server = self.node(workers=1, node="country = 49", scripts=PREPAID + api_settings(self.port, TOKENS))
        self.clock = ShiftedClock(self.server, MONDAY + 9 * HOUR)
        self.server.start()
        wait_serving(self.port)

    def dial(self, *args):
        return call(self.server, "count", args).variables

    def vote(self, counter, voter, vote="song"):
        return self.dial(counter, f"once=0305550{voter}", f"vote={vote}")["TALLY_STATUS"]

    def hold_trunk(self, calls, start, seconds):
        self.clock.set(start)
        held = [LimitCall(self.server, "trunk=3") for _ in range(calls)]
        self.clock.set(start + seconds)
        for each in held:
            each.end()
        eventually(lambda: in_use(self.server, "trunk") == 0, 20, "the slots are free")

    def visit(self, page, size=DESKTOP, secret="secret-of-anna"):
        self.open(size, fragment=page)
        self.sign_in(secret)

    def advance(self, seconds):
        """Steps the node's clock, and waits until the open page has noticed."""
        now = self.clock.now() + seconds
        self.clock.set(now)
        script = "return import('./api.js').then(api => api.nodeTimeMs() / 1000)"
        eventually(lambda: self.window.run(script) > now, 20, "the page has the node's time")

    def confirm(self, text):
        self.wait_text("#confirm-text", text)
        self.click("#confirm-submit")
        self.wait_closed()

    def check_both_layouts(self, name):
        for size, dark in ((PHONE, True), (DESKTOP, False)):
            self.window.resize(*size, dark)
            self.check_layout(name)
