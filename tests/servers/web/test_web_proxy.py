"""Tests the node's web pages behind a real nginx, and embedded in a frame on another site."""

import http.client
import os
import re
import signal
import time
import unittest

from support import browser
from support.harness import ROOT, ServerTest, assert_latency, call, eventually, free_port, seconds
from support.nginx import Nginx


class ProxyTest(ServerTest):
    def start_node(self, more=""):
        """Starts a node that serves web pages, with `more` appended to its [web] section."""
        self.web_port = free_port()
        return self.node(log=self.settings(more)).start()

    def settings(self, more):
        return f"[web]\nlisten = 127.0.0.1:{self.web_port}\ncounters = song-*\n{more}\n"

    def proxy(self, site, http_config=""):
        nginx = Nginx(os.path.join(self.folder, "nginx"), site, http_config)
        self.addCleanup(nginx.close)
        return nginx.port

    def get(self, port, path="/"):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=seconds(10))
        self.addCleanup(connection.close)
        connection.request("GET", path)
        return connection.getresponse()

    def wait_call_seen(self, condition):
        """The state process, the web process and a browser or cache each delay a total by about a second at most."""
        begun = time.monotonic()
        eventually(condition, 8, "the call is seen")
        assert_latency(time.monotonic() - begun, 4)


class Proxied(ProxyTest):
    def test_a_call_reaches_the_event_stream_promptly_despite_nginx_buffering(self):
        node = self.start_node()
        stream = self.get(self.proxy(f"location / {{ proxy_pass http://127.0.0.1:{self.web_port}; }}"), "/api/events")
        for number in (1, 2):
            call(node, "count", ["song-1"])
            begun = time.monotonic()
            while f'"total":{number}}}' not in stream.readline().decode():
                pass
            assert_latency(time.monotonic() - begun, 3)

    def test_an_unknown_host_header_is_rejected_with_the_setting_that_allows_it(self):
        node = self.start_node()
        port = self.proxy("proxy_set_header Host votes.example.org;\n"
                          f"location / {{ proxy_pass http://127.0.0.1:{self.web_port}; }}")
        response = self.get(port)
        body = response.read().decode()
        self.assertEqual(response.status, 421)
        setting, = [line.strip() for line in body.splitlines() if line.startswith("    ")]
        node.write_conf(log=self.settings(setting))
        node.master.send_signal(signal.SIGHUP)
        eventually(lambda: self.get(port).status == 200, 10, "the page is there")

    def test_a_path_prefix_that_the_proxy_does_not_strip_is_rejected_with_the_cause(self):
        self.start_node()
        port = self.proxy(f"location /votes/ {{ proxy_pass http://127.0.0.1:{self.web_port}; }}")
        self.assertIn("end proxy_pass with a /", self.get(port, "/votes/").read().decode())

    def test_the_documented_proxy_setup_fetches_once_a_second_for_all_viewers(self):
        node = self.start_node("[page final]\ncounter = song-1\n")
        with open(os.path.join(ROOT, "deploy", "docs", "displays.md"), encoding="utf-8") as file:
            text = file.read()
        http_config, = re.findall(r"(?m)^    (proxy_cache_path .*;)$", text)
        site, = re.findall(r"(?ms)^        (location / \{.*?^        \})$", text)
        port = self.proxy("add_header X-Cache $upstream_cache_status;\n" + site.replace(":8080", f":{self.web_port}"),
                          http_config.replace("/var/cache/nginx", self.folder))
        eventually(lambda: self.get(port, "/final.json").status == 200, 10, "the page is there")
        begun, statuses = time.monotonic(), [self.get(port, "/final.json").getheader("X-Cache") for _ in range(200)]
        misses = len(statuses) - statuses.count("HIT")
        self.assertLessEqual(misses, 2 * (time.monotonic() - begun) + 2, statuses)
        call(node, "count", ["song-1"])
        self.wait_call_seen(lambda: '"total":1' in self.get(port, "/final.json").read().decode())


class InBrowser(ProxyTest):
    """Tests proxied and framed pages in a real browser."""

    @classmethod
    def setUpClass(cls):
        if why := browser.lacking():
            raise unittest.SkipTest(why)
        cls.window = browser.Browser()
        cls.addClassCleanup(cls.window.close)

    def setUp(self):
        super().setUp()
        # The previous test's page would keep polling its node, which is gone, and log errors.
        self.window.open("about:blank")
        self.window.console_messages()

    def text(self):
        return self.window.run("return document.body ? document.body.innerText : ''")

    def test_a_call_appears_promptly_under_a_path_prefix(self):
        node = self.start_node()
        port = self.proxy(f"location /votes/ {{ proxy_pass http://127.0.0.1:{self.web_port}/; }}")
        self.window.open(f"http://127.0.0.1:{port}/votes/")
        eventually(lambda: "OK" in self.text(), 10, "the page is shown")
        call(node, "count", ["song-1", "by=4711"])
        self.wait_call_seen(lambda: "4,711" in self.text())
        self.assertEqual(self.window.console_messages(), [])

    def test_a_custom_page_and_its_redirects_work_under_a_path_prefix(self):
        node = self.start_node("overview = no\n[page final]\ncounter = song-1\n")
        port = self.proxy(f"location /votes/ {{ proxy_pass http://127.0.0.1:{self.web_port}/; }}")
        for path in ("final/?look=dark", ""):
            self.window.open(f"http://127.0.0.1:{port}/votes/{path}")
            self.assertEqual(self.window.run("return location.pathname"), "/votes/final")
        call(node, "count", ["song-1", "by=4711"])
        self.wait_call_seen(lambda: "4,711" in self.text())
        self.assertEqual(self.window.console_messages(), [])

    def test_a_url_without_its_trailing_slash_shows_a_hint(self):
        self.start_node()
        port = self.proxy(f"location = /votes {{ proxy_pass http://127.0.0.1:{self.web_port}/; }}")
        self.window.open(f"http://127.0.0.1:{port}/votes")
        self.assertIn("the path must end with a /", self.text())
        self.window.console_messages()

    def test_only_a_configured_site_can_embed_the_page_in_a_frame(self):
        node = self.start_node()
        call(node, "count", ["song-1", "by=4711"])
        site = f"http://127.0.0.1:{self.proxy(self.frame())}"
        self.window.open(site)
        eventually(lambda: any("frame-ancestors" in message for message in self.window.console_messages()), 5,
                   "it is forbidden")
        node.write_conf(log=self.settings(f"embed = https://www.example.org {site}/"))
        node.master.send_signal(signal.SIGHUP)
        eventually(lambda: site in self.policy(), 10, "it is allowed")
        self.window.open(site)
        self.window.session_command("POST", "frame", {"id": 0})
        eventually(lambda: "4,711" in self.text(), 10, "the frame shows the totals")

    def policy(self):
        """Returns the page's Content-Security-Policy, or "" while a reload is replacing the web process."""
        try:
            return self.get(self.web_port).getheader("Content-Security-Policy")
        except (OSError, http.client.HTTPException):
            return ""

    def frame(self):
        return f"""location / {{ default_type text/html;
                   return 200 '<iframe src="http://127.0.0.1:{self.web_port}/"></iframe>'; }}"""
