"""Tests that counters with a date in their name stay visible in the metrics and the overview."""

import re
import signal
import urllib.request

from support.harness import ServerTest, call, eventually, free_port
from support.stopped_clock import StoppedClock

NEW_YEAR_2037 = 2114424000  # noon, UTC


class DatedNames(ServerTest):
    def test_todays_counter_is_shown_after_105_days_and_a_prefix_gets_a_warning(self):
        ports = {"metrics": free_port(), "web": free_port()}

        def settings(pattern):
            return "".join(f"[{section}]\nlisten = 127.0.0.1:{port}\ncounters = {pattern}, votes-*\n"
                           for section, port in ports.items())

        def shown(section, path):
            with urllib.request.urlopen(f"http://127.0.0.1:{ports[section]}{path}") as response:
                return set(re.findall(r"(?:tickets|votes)-\d+", response.read().decode()))

        node = self.node(scripts=settings("tickets-%Y%m%d"))
        clock = StoppedClock(node, NEW_YEAR_2037)
        node.start()
        call(node, "count", ["votes-1"])
        for day in range(105):
            clock.set(NEW_YEAR_2037 + day * 86400)
            call(node, "count", ["tickets-%Y%m%d"])
        eventually(lambda: shown("metrics", "/metrics") == shown("web", "/api/now") == {"tickets-20370415", "votes-1"},
                   20, "today's counter and the vote are shown")
        self.assertNotIn("leaves out", node.ctl("status", check=False).stdout)

        for pattern, sections in (("tickets-*", ["metrics", "web"]), ("tickets-%Y%m*", [])):
            node.write_conf(scripts=settings(pattern))
            node.master.send_signal(signal.SIGHUP)
            eventually(lambda expected=sections: expected == re.findall(
                r"warning +\[(\w+)\] leaves out names", node.ctl("status", check=False).stdout), 20, "status follows")
