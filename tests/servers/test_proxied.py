"""The page for browsers behind a real nginx, and in a frame of another site."""

import http.client
import os
import re
import signal
import time
import unittest

import browser
from harness import ROOT, ServerTest, call, eventually, free_port, seconds
from nginx import Nginx


class ProxyTest(ServerTest):
    def serving(self, more=""):
        """A node whose page has `more` settings."""
        self.page = free_port()
        return self.node(log=self.settings(more)).start()

    def settings(self, more):
        return f"[web]\nlisten = 127.0.0.1:{self.page}\ncounters = song-*\n{more}\n"

    def proxy(self, site, above=""):
        nginx = Nginx(os.path.join(self.folder, "nginx"), site, above)
        self.addCleanup(nginx.close)
        return nginx.port

    def get(self, port, path="/"):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=seconds(10))
        self.addCleanup(connection.close)
        connection.request("GET", path)
        return connection.getresponse()


class Proxied(ProxyTest):
    def test_a_call_is_in_the_stream_at_once_though_nginx_buffers(self):
        node = self.serving()
        stream = self.get(self.proxy(f"location / {{ proxy_pass http://127.0.0.1:{self.page}; }}"), "/api/events")
        for number in (1, 2):
            call(node, "count", ["song-1"])
            begun = time.monotonic()
            while f'"total":{number}}}' not in stream.readline().decode():
                pass
            self.assertLess(time.monotonic() - begun, seconds(3))

    def test_a_name_that_the_proxy_passes_on_is_refused_with_the_setting_that_allows_it(self):
        node = self.serving()
        port = self.proxy("proxy_set_header Host votes.example.org;\n"
                          f"location / {{ proxy_pass http://127.0.0.1:{self.page}; }}")
        answer = self.get(port)
        said = answer.read().decode()
        self.assertEqual(answer.status, 421)
        setting, = [line.strip() for line in said.splitlines() if line.startswith("    ")]
        node.write_conf(log=self.settings(setting))
        node.master.send_signal(signal.SIGHUP)
        eventually(lambda: self.get(port).status == 200, 10, "the page is there")

    def test_a_path_that_the_proxy_leaves_is_refused_with_the_cause(self):
        self.serving()
        port = self.proxy(f"location /votes/ {{ proxy_pass http://127.0.0.1:{self.page}; }}")
        self.assertIn("a / at the end of proxy_pass", self.get(port, "/votes/").read().decode())

    def test_a_proxy_set_up_as_the_page_says_asks_once_a_second_for_all_viewers(self):
        node = self.serving("[page final]\ncounter = song-1\n")
        with open(os.path.join(ROOT, "deploy", "docs", "displays.md"), encoding="utf-8") as file:
            text = file.read()
        above, = re.findall(r"(?m)^    (proxy_cache_path .*;)$", text)
        site, = re.findall(r"(?ms)^        (location / \{.*?^        \})$", text)
        port = self.proxy("add_header X-Cache $upstream_cache_status;\n" + site.replace(":8080", f":{self.page}"),
                          above.replace("/var/cache/nginx", self.folder))
        eventually(lambda: self.get(port, "/final.json").status == 200, 10, "the page is there")
        begun, answers = time.monotonic(), [self.get(port, "/final.json").getheader("X-Cache") for _ in range(200)]
        asked = len(answers) - answers.count("HIT")
        self.assertLessEqual(asked, 2 * (time.monotonic() - begun) + 2, answers)
        call(node, "count", ["song-1"])
        eventually(lambda: '"total":1' in self.get(port, "/final.json").read().decode(), 4, "the call is seen")


class Shown(ProxyTest):
    """The same in a browser."""

    @classmethod
    def setUpClass(cls):
        if why := browser.lacking():
            raise unittest.SkipTest(why)
        cls.window = browser.Browser()
        cls.addClassCleanup(cls.window.close)

    def text(self):
        return self.window.run("return document.body ? document.body.innerText : ''")

    def test_a_call_is_seen_soon_under_a_path_of_a_site(self):
        node = self.serving()
        port = self.proxy(f"location /votes/ {{ proxy_pass http://127.0.0.1:{self.page}/; }}")
        self.window.open(f"http://127.0.0.1:{port}/votes/")
        eventually(lambda: "OK" in self.text(), 10, "the page is shown")
        call(node, "count", ["song-1", "by=4711"])
        eventually(lambda: "4,711" in self.text(), 3, "the call is seen")
        self.assertEqual(self.window.complaints(), [])

    def test_a_page_of_one_s_own_is_shown_under_a_path_and_leads_there_from_a_slash(self):
        node = self.serving("overview = no\n[page final]\ncounter = song-1\n")
        port = self.proxy(f"location /votes/ {{ proxy_pass http://127.0.0.1:{self.page}/; }}")
        self.window.complaints()  # of the page before, whose node is gone
        for path in ("final/?look=dark", ""):
            self.window.open(f"http://127.0.0.1:{port}/votes/{path}")
            self.assertEqual(self.window.run("return location.pathname"), "/votes/final")
        call(node, "count", ["song-1", "by=4711"])
        eventually(lambda: "4,711" in self.text(), 4, "the call is seen")
        self.assertEqual(self.window.complaints(), [])

    def test_it_says_that_its_address_lacks_the_last_slash(self):
        self.serving()
        port = self.proxy(f"location = /votes {{ proxy_pass http://127.0.0.1:{self.page}/; }}")
        self.window.open(f"http://127.0.0.1:{port}/votes")
        self.assertIn("a / has to be at its end", self.text())
        self.window.complaints()

    def test_only_a_site_that_is_set_shows_it_in_a_frame(self):
        node = self.serving()
        call(node, "count", ["song-1", "by=4711"])
        site = f"http://127.0.0.1:{self.proxy(self.frame())}"
        self.window.open(site)
        eventually(lambda: any("frame-ancestors" in said for said in self.window.complaints()), 5, "it is forbidden")
        node.write_conf(log=self.settings(f"embed = https://www.example.org {site}/"))
        node.master.send_signal(signal.SIGHUP)
        eventually(lambda: site in self.policy(), 10, "it is allowed")
        self.window.open(site)
        self.window.of_session("POST", "frame", {"id": 0})
        eventually(lambda: "4,711" in self.text(), 10, "the frame shows the totals")

    def policy(self):
        """The page's, or "" while a reload replaces the process that serves it."""
        try:
            return self.get(self.page).getheader("Content-Security-Policy")
        except (OSError, http.client.HTTPException):
            return ""

    def frame(self):
        return f"""location / {{ default_type text/html;
                   return 200 '<iframe src="http://127.0.0.1:{self.page}/"></iframe>'; }}"""


if __name__ == "__main__":
    unittest.main()
