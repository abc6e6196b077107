"""Tests what tallyctl sends to a running node."""

import json
import re
import shutil

from support.harness import TALLYCTL, ServerTest, call, run


class Requests(ServerTest):
    def test_a_counters_correction_with_a_hexadecimal_id_is_a_correction(self):
        node = self.node(workers=1).start()
        call(node, "count", ["tickets"])
        for amount in "20", "5", "20":
            node.ctl("add", "tickets", amount, "--id", "5d41402abc4b2a76b9719d911017c592", "--reason", "migration")
        row = json.loads(node.ctl("--json", "report", "tickets", "--by", "month").stdout)
        self.assertEqual((row["amount"], row["corrections"], node.total("tickets")), (1, 25, 26))

    def test_a_command_that_does_not_poll_requests_the_status_once(self):
        if not shutil.which("strace"):
            self.skipTest("there is no strace: run deploy/setup.sh --tests")
        node = self.node(workers=1).start()
        node.ctl("count", "minutes", "--of", "201", "--per", "month")
        for command in ("bill --labels", "statement minutes --of 201", "check-out 201", "stays 201", "gaps", "status",
                        "limits", "phones", "log", "export", "report minutes", "quotas minutes"):
            trace = run("strace", "-s", "40", "-E", "ASAN_OPTIONS=detect_leaks=0", "-e", "trace=sendmsg",
                        TALLYCTL, "-d", node.state, *command.split()).stderr
            self.assertEqual(len(re.findall(r'do\W+status', trace)), 1, command)
