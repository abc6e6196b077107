"""Tests the node's overview page in a real browser."""

import os
import re
import unittest

from support import browser
from support.browser import DESKTOP, HOSTILE, NEWER_FUNCTIONS, NEWER_STYLE, NEWER_SYNTAX, PHONE, WALL
from support.harness import ROOT, ServerTest, call, eventually, free_port


class Page(ServerTest):
    @classmethod
    def setUpClass(cls):
        if why := browser.lacking():
            raise unittest.SkipTest(why)
        cls.window = browser.Browser()
        cls.addClassCleanup(cls.window.close)

    def open(self, *counters, size=DESKTOP, dark=False):
        """Starts a node with the given (name, total) counters, opens its overview page, and returns the node."""
        port = free_port()
        node = self.node(log=f"[web]\nlisten = 127.0.0.1:{port}\ncounters = song-*\n").start()
        for name, total in counters:
            call(node, "count", [name, f"by={total}", "tag=<b>x</b>"])
        self.window.resize(*size, dark)
        self.window.open("about:blank")
        self.window.console_messages()  # Discard console errors from the previous page, whose node has stopped.
        self.window.open(f"http://127.0.0.1:{port}/")
        eventually(lambda: len(self.totals()) == len(counters) and "OK" in self.text("#state"), 10,
                   "the page shows all")
        return node

    def totals(self):
        """Returns {name: total as displayed} for the visible counters."""
        return dict(self.window.run("return [...document.querySelectorAll('.counter')].map(element => ["
                                    "element.querySelector('.name').innerText, "
                                    "element.querySelector('.total').innerText])"))

    def text(self, element):
        return self.window.run(f"return document.querySelector('{element}').innerText")

    def show(self, **changes):
        """Makes the page render a fake update with these fields, and ignore real updates from then on."""
        now = {"node": "studio", "verdict": "ok", "problems": [], "peers": {"count": 0, "connected": 0},
               "counters": [], "more": False,
               "calls": {"open": 0, "hour": [1, None], "day": [0.5, None]}}
        self.window.session_command("POST", "execute/sync", {
            "script": "window.given ??= show; show = () => {}; given({version, ...arguments[0]})",
            "args": [now | changes]})

    def test_the_page_shows_live_totals_without_reloads_errors_or_requests_to_other_hosts(self):
        node = self.open(("song-1", 1234))
        self.assertEqual(self.totals(), {"song-1": "1,234"})
        call(node, "count", ["song-2"])
        eventually(lambda: self.totals() == {"song-1": "1,234", "song-2": "1"}, 10, "a new counter comes")
        self.assertNotEqual(self.text("#hour-most"), "0")
        self.assertEqual(self.window.run(
            "return performance.getEntriesByType('resource').map(entry => entry.name)"
            ".filter(name => !name.startsWith(location.origin))"), [])
        self.assertEqual(self.window.console_messages(), [])

    def test_all_totals_fit_and_are_legible_from_a_phone_to_a_wall_display(self):
        self.open(size=PHONE)
        backgrounds = self.assert_legible()
        self.assertEqual(len(backgrounds), 2, "a dark one and a light one")
        self.assertEqual(self.window.console_messages(), [])

    def test_the_page_works_on_a_tv_with_a_2016_browser(self):
        added = self.window.devtools("Page.addScriptToEvaluateOnNewDocument", source=NEWER_FUNCTIONS)
        self.addCleanup(self.window.devtools, "Page.removeScriptToEvaluateOnNewDocument", **added)
        node = self.open(("song-1", 1234))
        call(node, "count", ["song-2"])
        eventually(lambda: self.totals() == {"song-1": "1,234", "song-2": "1"}, 10, "a new counter comes")
        self.window.run(NEWER_STYLE)
        self.assert_legible()
        self.assertEqual(self.window.console_messages(), [])
        with open(os.path.join(ROOT, "server", "web", "assets", "page.js"), encoding="utf-8") as file:
            code = re.sub(r"^\s*//.*|/\*.*?\*/|; //.*", "", file.read(), flags=re.MULTILINE)
        self.assertEqual(re.findall(f".*(?:{NEWER_SYNTAX}).*", code, re.MULTILINE), [])

    def test_a_browser_that_is_too_old_shows_the_page_requirements(self):
        added = self.window.devtools("Page.addScriptToEvaluateOnNewDocument", source="delete Array.from")
        self.addCleanup(self.window.devtools, "Page.removeScriptToEvaluateOnNewDocument", **added)
        port = free_port()
        self.node(log=f"[web]\nlisten = 127.0.0.1:{port}\ncounters = song-*\n").start()
        self.window.open(f"http://127.0.0.1:{port}/")
        eventually(lambda: "needs JavaScript and a browser from" in self.text("body"), 10, "it says so")

    def test_the_page_loads_in_more_tabs_than_the_browser_has_connections_per_host(self):
        self.open(("song-1", 1))
        first, address = self.window.session_command("GET", "window"), self.window.run("return location.href")
        for _ in range(6):
            tab = self.window.session_command("POST", "window/new", {"type": "tab"})["handle"]
            self.window.session_command("POST", "window", {"handle": tab})
            self.addCleanup(self.close_tab, tab, first)
            self.window.open(address)
            eventually(lambda: self.totals() == {"song-1": "1"}, 5, "the tab shows the totals")

    def close_tab(self, tab, other):
        self.window.session_command("POST", "window", {"handle": tab})
        self.window.session_command("DELETE", "window")
        self.window.session_command("POST", "window", {"handle": other})

    def assert_legible(self):
        """Asserts that the page fits each screen size and shows large totals. Returns the background colours seen."""
        long = [{"name": "song-" + "w" * 59, "total": 999999999999}, {"name": "song-2", "total": -5}]
        many = [{"name": f"song-{i}", "total": 1000 * i} for i in range(1, 101)]
        long_names = [{"name": "song-of-the-year-" * 3 + f"{i:013}", "total": i} for i in range(12)]
        backgrounds = set()
        for size, dark, counters, min_font_size in (
                (PHONE, False, long, 22), (PHONE, True, many[:20], 22), (PHONE[::-1], False, long_names, 22),
                (DESKTOP, False, many, 22), (WALL, True, many, 60), (WALL, False, long, 200)):
            with self.subTest(size=size, counters=len(counters)):
                self.window.resize(*size, dark)
                self.show(counters=counters)
                width, height, font_size, clipped = self.window.run("""
                    const page = document.documentElement, totals = [...document.querySelectorAll(".total")];
                    return [page.scrollWidth, page.scrollHeight, parseFloat(getComputedStyle(totals[0]).fontSize),
                            totals.filter(total => total.scrollWidth > total.clientWidth).length];""")
                self.assertEqual((width, height, clipped), (*size, 0))
                self.assertGreaterEqual(font_size, min_font_size)
                backgrounds.add(self.window.run("return getComputedStyle(document.body).backgroundColor"))
        return backgrounds

    def test_untrusted_text_is_never_rendered_as_markup(self):
        self.open(("song-1", 1))
        self.assertNotIn("<b>x", self.window.run("return document.body.innerHTML"), "tags are not shown")
        self.show(node=HOSTILE, verdict="not ok", counters=[{"name": HOSTILE, "total": 1}],
                  problems=[{"severity": "not ok", "what": HOSTILE, "do": HOSTILE}])
        for element in ("#node", ".name", "#problems small"):
            self.assertEqual(self.text(element), HOSTILE)
        self.assertEqual(self.window.run("return document.querySelectorAll('b:not(figcaption b), img').length"), 0)

    def test_a_screen_reader_gets_names_and_totals_and_is_not_interrupted_by_each_call(self):
        self.open(("song-1", 1234))
        nodes = self.window.devtools("Accessibility.getFullAXTree")["nodes"]
        texts = [node.get("name", {}).get("value") for node in nodes if node["role"]["value"] == "StaticText"]
        self.assertEqual(texts[texts.index("song-1") + 1], "1,234")
        self.window.run("""
            window.changes = 0;
            new MutationObserver(() => window.changes++).observe(
                document.querySelector("[role=status]"),
                {childList: true, subtree: true, characterData: true});""")
        self.show(calls={"open": 7, "hour": [7], "day": [7]}, counters=[{"name": "song-1", "total": 1235}])
        self.assertIn("7 calls open", self.text("header"))
        self.assertEqual(self.window.run("return window.changes"), 0)

    def test_the_page_reports_a_lost_connection_and_reconnects(self):
        node = self.open(("song-1", 1))
        node.stop()
        eventually(lambda: "No connection" in self.text("#state"), 10, "the page says so")
        self.assertEqual(self.totals(), {"song-1": "1"})
        node.start()
        eventually(lambda: "OK" in self.text("#state"), 10, "it is connected again")
