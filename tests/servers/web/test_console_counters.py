"""Tests the console's view of counters and votes in a real browser."""

import os

import pytest

from support.browser import DESKTOP, PHONE
from support.console import ENTER, TAB, ConsoleTest
from support.harness import call
from support.http_api import ADMIN


class Counters(ConsoleTest):
    def import_totals(self, totals):
        path = os.path.join(self.folder, "totals.csv")
        with open(path, "w", encoding="ascii") as file:
            file.writelines(["name,total\n", *(f"{name},{total}\n" for name, total in totals.items())])
        self.server.ctl("import", path, "--yes")

    def test_totals_are_live_and_a_vote_is_compared_by_keyboard(self):
        node = self.start()
        self.open(DESKTOP, fragment=f"token={ADMIN}")
        self.click('[href="#counters"]')
        self.wait_text(".summary", "There are no counters yet")
        self.check_layout("counters-empty")
        huge = 2**40
        self.import_totals({"song-1": 1, "song-2": 3, "song-3": 2, "-1-A1": 1, "W" * 64: huge})
        self.wait_keys("W" * 64, "song-2", "song-3", "-1-A1", "song-1")
        self.wait(".total", lambda texts: texts[:1] == [f"{huge:,}"])  # The import adds it in several steps.
        self.check_layout("counters")
        self.assertEqual(self.download("#download").decode("ascii").splitlines(),
                         ["name,total", f"{'W' * 64},{huge}", "song-2,3", "song-3,2", "'-1-A1,1", "song-1,1"])
        self.window.resize(*PHONE, True)
        self.check_layout("counters")

        self.window.press(TAB + TAB + TAB + ENTER)
        self.wait("li .share", lambda texts: texts == ["50.0%", "33.3%", "16.7%"])
        call(node, "count", ["song-1", "by=5"])
        self.wait_keys("song-1", "song-2", "song-3")
        self.wait_text(".summary", "3 counters, 11 in total")
        self.assertEqual(self.window.run("return [...document.querySelectorAll('.vote progress')]"
                                         ".map(bar => Math.round(6 * bar.value))"), [6, 3, 2])
        self.check_layout("vote")
        self.window.press(TAB + TAB + "By n" + TAB + "1" + ENTER)
        self.wait_keys("-1-A1", "song-1")

        # It would take millions of counts to reach a total that a double cannot hold.
        self.window.run("""const send = fetch;
            window.fetch = (...args) => send(...args).then(response => response.text())
                .then(text => new Response(text.replace('"total":6', '"total":9007199254740993')));""")
        self.wait_text(".total", "9,007,199,254,740,993")

    def check_many(self, count):
        """The highest totals are on different pages of the node's scan."""
        node = self.start()
        last = f"c-{count - 1:06}"
        self.import_totals({f"c-{i:06}": 1 for i in range(count)} | {"c-000100": 8, last: 9})
        self.open(PHONE, fragment="counters")
        self.sign_in()
        self.wait("li .key", lambda texts: texts[:3] == [last, "c-000100", "c-000000"] and len(texts) == 50)
        call(node, "count", ["c-000100", "by=2"])
        self.wait(".total", lambda texts: texts[:2] == ["10", "9"])
        call(node, "count", ["c-009999", "by=20"])
        self.wait("li .key", lambda texts: texts[0] == "c-009999", 60)
        self.check_layout("counters-many")
        self.fill("#counters-view input", "c-*" + ENTER)
        self.wait("li .share", lambda texts: texts == [""] * 50)
        self.fill("#counters-view input", last.upper() + ENTER)
        self.wait_keys(last)

    def test_counters_are_ranked_across_pages(self):
        self.check_many(16_010)

    @pytest.mark.long
    def test_100_000_counters_are_ranked_and_downloaded(self):
        self.check_many(100_000)
        self.window.resize(*DESKTOP)
        self.fill("#counters-view input", ENTER)
        self.wait_text(".summary", "The first 50 counters")
        self.check_layout("counters-many")
        self.assertEqual(len(self.download("#download").splitlines()), 100_001)
