"""Tests the console's overview, signing in from a link, and what the console shows while the node is unreachable."""

import os
import signal
import struct
import time

from support.browser import DESKTOP, PHONE
from support.cluster import Member
from support.console import ConsoleTest
from support.harness import call, free_port
from support.http_api import ADMIN, api_settings, token, wait_serving
from support.limit_callers import LimitCall

MONITOR = token("monitor", read="*", nodes="read")


class Overview(ConsoleTest):
    def is_dimmed(self, selector):
        return self.window.run("return getComputedStyle(document.querySelector(arguments[0])).opacity < 1", selector)

    def test_a_link_signs_in_and_its_token_leaves_the_address_bar_and_the_history(self):
        self.start(MONITOR)

        def history():
            return " ".join(each["url"] for each in self.window.devtools("Page.getNavigationHistory")["entries"])
        self.open(PHONE, fragment=f"token={ADMIN}")
        self.wait_text("#identity", "admin at test")
        self.wait_text("#verdict", "OK: test is counting")
        self.wait_text("#trunks", "No calls")
        self.wait_text("#no-nodes", "needs nodes = read")
        self.assertEqual(self.texts(".needs-nodes"), [])
        self.check_layout("overview-empty")
        self.window.open(f"http://127.0.0.1:{self.port}/#token=secret-of-monitor")  # This does not load a new page.
        self.wait_text("#identity", "monitor at test")
        self.wait_text("#nodes", "Serving")
        self.window.open(f"http://127.0.0.1:{self.port}/#token=secret-of-nobody")
        self.wait_text("#sign-in .error", "wrong or has been revoked")
        self.assertEqual(self.window.run("return location.href"), f"http://127.0.0.1:{self.port}/")
        self.assertNotIn("secret-of", history())

    def test_an_overdue_backup_and_a_short_history_are_shown_although_the_verdict_is_ok(self):
        node = self.start(MONITOR + "[log]\nkeep-time = 31d\nkeep-size = 1g\n")
        call(node, "count", ["hits"])
        node.ctl("backup", "--keep", "1", os.path.join(self.folder, "backups"))
        self.open(PHONE, fragment="token=secret-of-monitor")
        self.wait_text("#verdict", "OK: test is counting")
        self.assertEqual(self.texts("#notices"), [])
        os.utime(node.state + "/last-backup", (0, time.time() - 3 * 86400))
        with open(node.state + "/history-cut", "wb") as file:
            file.write(struct.pack("<QQQ", 1, int(time.time()) * 1000, 1 << 30))
        self.wait_text("#notices", "nightly backup is overdue: the last one was made 3 d")
        self.wait_text("#notices", "is shorter than keep-time")
        self.wait_text("#verdict", "OK: test is counting")
        self.check_layout("overview-warnings")
        self.assertEqual(len(self.ask(200, "GET", "/v1/status", secret="secret-of-monitor").json["notices"]), 2)
        self.assertNotIn("notices", self.ask(200, "GET", "/v1/status").json)
        self.assert_described()

    def test_calls_and_limits_are_live_and_old_numbers_are_marked(self):
        node = self.start(MONITOR)
        for limit in ("a=9", "b=8", "c=7", "d=6", "support=1", "trunk=4", "trunk=4"):
            self.addCleanup(LimitCall(node, limit).end)
        self.open(DESKTOP, fragment="token=secret-of-monitor")
        self.wait_text("#identity", "monitor at test")
        self.assertEqual(self.window.run("""const identity = document.querySelector("#identity");
            document.querySelectorAll("header nav a").forEach(tab => tab.className = tab.hidden = "");
            return identity.scrollWidth - identity.clientWidth"""), 0, "the identity fits beside all tabs")
        self.wait("#trunks .key", lambda texts: texts == ["support", "trunk", "d", "c", "b", "a"])
        self.wait("#trunks .usage span", lambda texts: texts[:2] == ["Full: 1 of 1 now", "2 of 4 now"])
        self.wait("#open-calls", lambda texts: texts == ["7"])
        self.wait("#rate", lambda texts: call(node, "count", ["hits"]) and texts not in (["–"], ["0"]))
        self.assertGreater(self.window.run("return document.querySelector('#chart path').getBBox().height"), 10)
        self.check_layout("overview")

        # A frozen API process leaves the connections open, as a broken network does.
        api = self.api_pid()
        os.kill(api, signal.SIGSTOP)
        try:
            self.wait_text("#offline", "may be out of date")
            self.wait("#health", lambda texts: texts == ["Offline"] and self.is_dimmed(".tiles"))
            self.check_layout("overview-offline")
        finally:
            os.kill(api, signal.SIGCONT)
        self.wait("#health", lambda texts: texts == ["OK"] and not self.is_dimmed(".tiles"))
        self.assertEqual(self.texts(".error"), [])

    def test_a_dead_peer_is_reported_and_so_is_its_return(self):
        self.port, self.tls, self.responses = free_port(), None, []
        own = Member(os.path.join(self.folder, "a"), "a", scripts=api_settings(self.port, MONITOR))
        peer = Member(os.path.join(self.folder, "b"), "b")
        for node, other in ((own, peer), (peer, own)):
            self.nodes.append(node)
            node.knows(other).launch()
        wait_serving(self.port)
        self.open(PHONE, dark=True, fragment="token=secret-of-monitor")
        self.wait_text("#verdict", "OK: a is counting, 1 of 1 peers are connected", 60)
        self.wait_text("#nodes", "Up to date")
        self.wait_text("#numbers-hint", "PROVISIONAL")
        self.check_layout("cluster")
        self.ask(200, "GET", "/v1/status", secret="secret-of-monitor")

        peer.stop()
        call(own, "count", ["hits"])
        self.wait_text("#verdict", f"eer b at {peer.address} is not reachable", 60)
        self.wait("#nodes li", lambda texts: "Unreachable" in texts[1] and " behind" in texts[1])
        self.wait_text("#health", "Attention")
        self.check_layout("dead-peer")
        self.ask(200, "GET", "/v1/status", secret="secret-of-monitor")
        brief = self.ask(200, "GET", "/v1/status")
        self.assertEqual((brief.json["verdict"], brief.json["peers"]), ("attention", {"count": 1, "connected": 0}))
        self.assertNotIn(peer.address, brief.text)

        peer.start()
        self.wait("#health, #nodes .badge", lambda texts: texts == ["OK", "Serving", "Connected"], 60)
        self.assert_described()
