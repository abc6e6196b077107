"""The pages of the sections [page NAME], as programs see them and in a real browser."""

import http.client
import json
import os
import re
import signal
import time
import unittest

import browser
from harness import ROOT, ServerTest, call, eventually, free_port, seconds
from test_browser import DESKTOP, HOSTILE, NEWER_FUNCTIONS, NEWER_STYLE, NEWER_SYNTAX, PHONE, WALL

FINAL = """[page final]
title = Song of the Year
counter = song-1 Zwölf Laternen
counter = song-2 Salt & Thimble
"""


class PageTest(ServerTest):
    def serving(self, pages, web=""):
        """A node with these sections."""
        self.port = free_port()
        return self.node(log=self.settings(pages, web)).start()

    def settings(self, pages, web=""):
        return f"[web]\nlisten = 127.0.0.1:{self.port}\n{web}\n{pages}\n"

    def reload(self, node, pages, web="", outcome="is in force"):
        node.write_conf(log=self.settings(pages, web))
        begin = len(node.log())
        node.master.send_signal(signal.SIGHUP)
        node.wait_log(outcome, 20, begin)

    def get(self, path, method="GET"):
        """(status, headers, body)."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=seconds(10))
        try:
            connection.request(method, path)
            answer = connection.getresponse()
            return answer.status, answer.headers, answer.read().decode()
        finally:
            connection.close()

    def told(self, name):
        """What the page is told, or {} if there is no page."""
        try:
            status, _, body = self.get(f"/{name}.json")
        except OSError:
            return {}
        return json.loads(body) if status == 200 else {}

    def totals(self, name):
        return {counter["name"]: counter["total"] for counter in self.told(name).get("counters", [])}


class Served(PageTest):
    def test_a_page_has_the_totals_of_its_counters_by_their_names_for_people(self):
        node = self.serving(FINAL + "[page desk]\ncounter = served-%Y%m%d\n")
        for name in ("song-1", "song-2", "song-2", "secret", time.strftime("served-%Y%m%d")):
            call(node, "count", [name])
        eventually(lambda: self.totals("final") == {"Zwölf Laternen": 1, "Salt & Thimble": 2}, 3, "they are shown")
        self.assertEqual(self.totals("desk"), {"": 1})
        told = self.told("Final")  # as phones begin a word
        self.assertEqual((told["title"], told["kind"], told["fresh"]), ("Song of the Year", "results", True))
        self.assertNotIn("secret", self.get("/final.json")[2])

    def test_a_proxy_may_keep_an_answer_for_a_second_and_only_sites_that_are_set_show_it_in_a_frame(self):
        self.serving(FINAL + "embed = https://www.example.org\n[page hall]\ncounter = a\n")
        eventually(lambda: self.told("final"), 10, "it is served")
        self.assertEqual(self.get("/final.json")[1]["Cache-Control"], "max-age=0, s-maxage=1")
        for page, sites in (("final", "'self' https://www.example.org"), ("hall", "'self'")):
            for path in (page, f"{page}.json"):
                policy = self.get(f"/{path}")[1]["Content-Security-Policy"]
                self.assertTrue(policy.endswith(f"; frame-ancestors {sites}"), policy)
                self.assertIn("default-src 'none'; script-src 'self';", policy)
        self.assertIn("frame-ancestors 'none'", self.get("/")[1]["Content-Security-Policy"])

    def test_addresses_that_are_nearly_right_lead_to_the_page(self):
        self.serving(FINAL)
        for path, status, location in (
                ("/final", 200, None), ("/final/", 302, "../final"),
                ("/final/?look=clear", 302, "../final?look=clear"), ("/final/?look=%0d%0aX:", 302, "../final"),
                ("/final/x", 404, None), ("/final.html", 404, None),
                ("/finale", 404, None), ("/finale.json", 404, None), ("/screen.js", 200, None)):
            with self.subTest(path=path):
                answer = self.get(path)
                self.assertEqual((answer[0], answer[1]["Location"]), (status, location))
        self.assertEqual(self.get("/final", "HEAD")[::2], (200, ""))
        self.assertEqual(self.get("/final.json", "POST")[0], 405)

    def test_a_viewer_keeps_its_connection_and_one_that_sends_a_body_does_not(self):
        self.serving(FINAL)
        eventually(lambda: self.told("final"), 10, "it is served")
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=seconds(10))
        self.addCleanup(connection.close)
        for body, stays in ((None, True), (None, True), ("x" * 100000, False)):
            connection.request("GET", "/final.json", body)
            answer = connection.getresponse()
            answer.read()
            self.assertEqual((answer.status, connection.sock is not None), (200, stays))

    def test_without_the_overview_nobody_reads_the_node_s_name_and_its_calls(self):
        node = self.serving(FINAL, "counters = song-*")
        self.assertIn('id="counters"', self.get("/")[2])
        eventually(lambda: self.get("/api/now")[0] == 200, 10, "programs are answered")
        self.reload(node, FINAL, "counters = song-*\noverview = no")
        eventually(lambda: self.get("/api/now")[0] == 404, 10, "programs are not")
        answer = self.get("/?look=dark")
        self.assertEqual((answer[0], answer[1]["Location"]), (302, "final?look=dark"))
        for path in ("/api/now", "/api/events", "/api/"):
            self.assertEqual(self.get(path)[0], 404, path)

    def test_hidden_votes_cannot_be_read(self):
        node = self.serving(FINAL + "hide = votes\n")
        call(node, "count", ["song-1", "by=123457"])
        call(node, "count", ["song-2", "by=370371"])
        eventually(lambda: self.totals("final") == {"Zwölf Laternen": 2500, "Salt & Thimble": 7500}, 3, "all is shown")

    def test_a_reload_changes_all_pages_or_nothing(self):
        node = self.serving(FINAL)
        call(node, "count", ["song-2"])
        eventually(lambda: self.totals("final") == {"Zwölf Laternen": 0, "Salt & Thimble": 1}, 3, "they are shown")
        web, = node.pids("web")
        self.reload(node, FINAL + "[page hall]\ncounter = a\ngoal = many\n", outcome="the configuration in force stays")
        self.assertRegex(node.log(), r"tally\.conf:\d+: goal = many: expected a whole number above 0")
        self.assertEqual(self.told("hall"), {})
        self.reload(node, "\n" + FINAL)
        self.assertEqual(node.pids("web"), [web], "a comment disturbs no viewer")
        self.reload(node, "[page hall]\ncounter = song-* Song\n")
        eventually(lambda: self.totals("hall") == {"Song 2": 1}, 10, "the new page is there")
        self.assertEqual(self.get("/final")[0], 404)

    def test_while_the_state_process_is_away_the_totals_stay_and_say_so(self):
        node = self.serving(FINAL)
        call(node, "count", ["song-1"])
        eventually(lambda: self.totals("final").get("Zwölf Laternen") == 1, 3, "the total is shown")
        os.rename(os.path.join(node.state, "ipc"), os.path.join(node.state, "away"))  # It cannot start without it.
        os.kill(node.state_pid(), signal.SIGKILL)
        eventually(lambda: not self.told("final")["fresh"], 10, "the end is noticed")
        self.assertEqual(self.totals("final")["Zwölf Laternen"], 1)
        os.rename(os.path.join(node.state, "away"), os.path.join(node.state, "ipc"))
        eventually(lambda: self.told("final")["fresh"], 20, "it is back")


# What a node could send.
ANSWER = {"version": "1", "fresh": True, "again": 1000, "kind": "results", "title": "Song of the Year", "note": "",
          "goal": 0, "reached": "", "unit": "", "hide": [], "order": "votes", "decimals": 0, "language": "en",
          "color": "", "look": "", "sound": False, "counters": []}


def counters(*totals, name="Song {}"):
    return [{"name": name.format(i + 1), "total": total} for i, total in enumerate(totals)]


class Shown(PageTest):
    @classmethod
    def setUpClass(cls):
        if why := browser.lacking():
            raise unittest.SkipTest(why)
        cls.window = browser.Browser()
        cls.addClassCleanup(cls.window.close)

    def open(self, pages=FINAL, path="final"):
        node = self.serving(pages)
        eventually(lambda: self.told(path.partition("?")[0]), 10, "the node counts")
        self.window.resize(*DESKTOP)
        self.window.open("about:blank")
        self.window.complaints()  # of the page before, whose node is gone
        self.window.open(f"http://127.0.0.1:{self.port}/{path}")
        eventually(lambda: self.window.run("return page !== null"), 10, "the page shows something")
        return node

    def open_alone(self, look=""):
        """The page without a node, for show()."""
        self.window.resize(*DESKTOP)
        self.window.open("file://" + os.path.join(ROOT, "server", "web", "assets", "screen.html") + look)
        self.window.complaints()  # No node answers.

    def text(self, element):
        """What can be read of each such element, from top to bottom."""
        return self.window.run(f"return [...document.querySelectorAll('{element}')]"
                               ".map(one => one.offsetParent ? one.innerText : '')")

    def show(self, **changes):
        """Let the page show what a node could send, and from then on nothing of its own node."""
        self.window.of_session("POST", "execute/sync", {
            "script": "window.given = window.given || take; take = () => {}; ordered = null; given(arguments[0]);",
            "args": [ANSWER | changes]})

    def test_a_call_is_seen_soon_without_an_error_or_another_host(self):
        node = self.open()
        self.assertEqual(self.text(".name"), ["Zwölf Laternen", "Salt & Thimble"])
        call(node, "count", ["song-2"])
        eventually(lambda: sorted(self.text(".votes")) == ["0", "1"], 4, "the call is seen")
        self.assertEqual(self.window.run(
            "return performance.getEntriesByType('resource').map(entry => entry.name)"
            ".filter(name => !name.startsWith(location.origin))"), [])
        self.assertEqual(self.window.complaints(), [])

    def look_from_afar(self, *screens):
        """All fits on each of these, and is large: (size, pixels of the smallest name or number, what is shown)."""
        for size, least, answer in screens:
            with self.subTest(size=size, answer=answer):
                self.window.resize(*size)
                self.show(**answer)
                wide, high, letters, cut = self.window.run("""
                    const root = document.documentElement, texts = [...document.querySelectorAll("h1, .name, .large")];
                    const large = document.querySelectorAll(page.kind === "results" ? ".name" : ".large");
                    return [root.scrollWidth, root.scrollHeight,
                            Math.min(...[...large].map(text => parseFloat(getComputedStyle(text).fontSize))),
                            texts.filter(text => text.scrollWidth > text.clientWidth + 1).length];""")
                self.assertEqual((wide, high, cut), (*size, 0))
                self.assertGreaterEqual(letters, least)

    def test_it_fits_on_a_phone_and_on_a_wall_and_is_read_from_afar(self):
        self.open_alone()
        self.look_from_afar(
            (PHONE, 16, {"counters": counters(4120, 3988, 2204, name="A Song with a Rather Long Title {}")}),
            (PHONE, 100, {"kind": "number", "counters": counters(117, name="")}),
            (PHONE, 30, {"kind": "goal", "goal": 15000, "unit": "EUR", "counters": counters(11250)}),
            (PHONE[::-1], 16, {"counters": counters(*range(8))}),
            (DESKTOP, 250, {"kind": "contest", "goal": 100, "counters": counters(87)}),
            (WALL, 110, {"counters": counters(*range(14)), "note": "Call 0800 100", "decimals": 1}))

    def test_it_shows_the_same_on_a_television_with_a_browser_of_2016(self):
        added = self.window.devtools("Page.addScriptToEvaluateOnNewDocument", source=NEWER_FUNCTIONS)
        self.addCleanup(self.window.devtools, "Page.removeScriptToEvaluateOnNewDocument", **added)
        node = self.open()
        call(node, "count", ["song-2"])
        eventually(lambda: sorted(self.text(".votes")) == ["0", "1"], 4, "the call is seen")
        self.window.run(NEWER_STYLE)
        self.look_from_afar(
            (DESKTOP, 40, {"counters": counters(*range(0, 80000, 10000))}),
            (DESKTOP, 100, {"kind": "number", "counters": counters(41, 117, 8, 23, name="Room {}")}))
        self.assertEqual(self.window.complaints(), [])
        with open(os.path.join(ROOT, "server", "web", "assets", "screen.js"), encoding="utf-8") as file:
            code = re.sub(r"^\s*//.*|/\*.*?\*/|; //.*", "", file.read(), flags=re.MULTILINE)
        self.assertEqual(re.findall(f".*(?:{NEWER_SYNTAX}).*", code, re.MULTILINE), [])

    def test_a_browser_that_cannot_show_it_says_what_the_page_needs(self):
        added = self.window.devtools("Page.addScriptToEvaluateOnNewDocument", source="delete window.matchMedia")
        self.addCleanup(self.window.devtools, "Page.removeScriptToEvaluateOnNewDocument", **added)
        self.open()
        eventually(lambda: "a browser of 2016 or later" in self.text("#never")[0], 10, "it says so")

    def test_texts_are_never_markup(self):
        self.open(f"[page final]\ntitle = {HOSTILE}\nnote = {HOSTILE}\ncounter = a {HOSTILE}\ncounter = b\n")
        for element in ("#title", "#note", "#list li:first-child .name"):
            self.assertEqual(self.text(element), [HOSTILE])
        self.assertEqual(self.window.run("return document.querySelectorAll('b, img').length"), 0)
        self.assertEqual(self.window.complaints(), [])

    def test_the_most_votes_come_first_and_only_one_song_can_lead(self):
        self.open_alone()
        self.show(counters=counters(1, 3, 3))
        self.assertEqual(self.text("#list li .name"), ["Song 2", "Song 3", "Song 1"])
        self.assertEqual(self.text(".leads .name"), [], "a tie")
        self.assertEqual(self.text(".percent"), ["43%", "43%", "14%"])
        self.show(counters=counters(55, 28, 17, 0), hide=["votes"], language="de")
        self.assertEqual(sum(int(share.split()[0]) for share in self.text(".percent")), 100)
        for votes, shares in (((334, 333, 333), [34, 33, 33]), ((5, 5, 1), [45, 45, 9]), ((1, 1, 1), [33, 33, 33]),
                              ((200, 199, 199, 2), [33, 33, 33, 1]), ((2, 2, 1, 1), [33, 33, 17, 17])):
            self.show(counters=counters(*votes), hide=["votes"])
            self.assertEqual(self.text(".percent"), [f"{share}%" for share in shares], f"{votes}: nobody leads a tie")
        self.show(counters=counters(1, 1, 4), order="listed", hide=["leader"])
        self.assertEqual(self.text("#list li .name"), ["Song 1", "Song 2", "Song 3"])
        self.assertEqual(self.text(".leads .name"), [])

    def test_a_new_number_is_signalled_and_a_new_day_is_not(self):
        self.open_alone()
        for total, signal_seen in ((117, False), (118, True), (1, False)):
            self.window.run("document.body.classList.remove('signal'); changed = -REST_MS")
            self.show(kind="number", title="Now serving", counters=counters(total, name=""))
            self.assertEqual(self.text(".large"), [str(total)])
            self.assertEqual(self.window.run("return document.body.classList.contains('signal')"), signal_seen)
        self.assertEqual(self.text("#say"), ["Now serving 118"], "a screen reader has heard it")
        self.assertGreater(self.window.run("return parseFloat(getComputedStyle(at('list')).fontSize)"), 500)

    def test_a_goal_may_be_passed_and_a_contest_ends_with_its_number(self):
        self.open_alone()
        self.show(counters=counters(3, 4))
        goal = {"goal": 100, "reached": "We did it!", "title": "A roof"}
        for kind, total, expected in (("goal", 75, ["A roof", "75", "75%", "100"]),
                                      ("goal", 250, ["We did it!", "250", "250%", "100"]),
                                      ("contest", 99, ["A roof", "99", "100"]),
                                      ("contest", 250, ["We did it!", "100"])):
            self.show(kind=kind, counters=counters(total - 20, 20), **goal)
            seen = [text for element in ("#title", ".large", ".percent", ".aim") for text in self.text(element) if text]
            self.assertEqual(seen, expected)
        self.assertEqual(self.text("#sum"), [""], "votes of the page before")

    def test_an_old_number_never_looks_new(self):
        node = self.open()
        node.stop()
        self.window.run("heard -= OLD_MS")
        eventually(lambda: self.text("#state")[0].startswith("As of "), 5, "it says how old they are")
        self.window.run("page.hide = ['state']; judge(true)")
        self.assertEqual(self.text("#state"), [""], "nor does it on the air, if nobody wants it")
        node.start()
        self.window.run("page.hide = []")
        eventually(lambda: self.text("#state") == [""], 10, "it is connected again")

    def test_one_page_serves_the_wall_and_the_mixer(self):
        self.open(path="final?look=clear")
        background = "return getComputedStyle(document.documentElement).backgroundColor"
        self.assertEqual(self.window.run(background), "rgba(0, 0, 0, 0)")
        self.window.open(f"http://127.0.0.1:{self.port}/final?look=green")
        eventually(lambda: self.window.run(background) == "rgb(0, 177, 64)", 5, "a chroma key")

    def boxes(self, *elements):
        """Top and bottom of what is seen of them, from top to bottom."""
        return self.window.run(f"""
            return [...document.querySelectorAll("{", ".join(elements)}")].map(one => one.getBoundingClientRect())
                .filter(box => box.height > 0).map(box => [box.top, box.bottom]);""")

    def test_on_the_air_there_are_plates_behind_letters_apart_from_each_other_and_no_button(self):
        self.open_alone("?look=clear")
        for plates, answer in ((2, {"kind": "number", "counters": counters(117, name="")}),
                               (2, {"kind": "goal", "goal": 15000, "unit": "EUR", "counters": counters(11250)}),
                               (2, {"kind": "contest", "goal": 100, "counters": counters(87)}),
                               (5, {"kind": "results", "counters": counters(5, 3, 1)})):
            with self.subTest(kind=answer["kind"]):
                self.show(sound=True, **answer)
                self.assertEqual(self.text("#sound"), [""])
                boxes = self.boxes("h1", "li", "footer")
                self.assertEqual(len(boxes), plates)
                self.assertGreater(min(below[0] - above[1] for above, below in zip(boxes, boxes[1:])), 4)

    def test_the_comma_of_a_sum_does_not_touch_the_bar(self):
        self.open_alone()
        self.show(kind="goal", goal=15000, unit="EUR", counters=counters(11250))
        number, bar = self.boxes(".large", ".bar")
        self.assertGreater(bar[0] - number[1], 4)

    def test_votes_and_per_cents_stand_apart_where_a_blank_comes_before_the_sign(self):
        self.open_alone()
        self.show(counters=counters(123456, 98765), language="de")
        self.assertEqual(self.text(".percent"), ["56\u00a0%", "44\u00a0%"])
        self.assertGreater(self.window.run("""
            const share = document.createRange();
            share.selectNodeContents(document.querySelector(".percent"));
            return share.getBoundingClientRect().left - document.querySelector(".votes").getBoundingClientRect().right;
            """), 10)


if __name__ == "__main__":
    unittest.main()
