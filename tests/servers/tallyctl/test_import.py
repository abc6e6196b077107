"""Tests tallyctl set and import: counters continue from another program's totals, and no concurrent count is lost."""

import json
import os
import re
import signal
import subprocess
import threading
import time

from support.harness import AGICALL, TALLYCTL, ServerTest, call, eventually


def status(node):
    return json.loads(node.ctl("--json", "status").stdout)


class Set(ServerTest):
    def test_set_changes_the_total_and_logs_the_reason(self):
        node = self.node(scripts="").start()
        call(node, "count", ["tickets"])
        done = node.ctl("set", "tickets", "1042", "--reason", "moved from MySQL")
        self.assertEqual(done.stdout, "tickets: the total was 1 and is now 1042 (FINAL)\n")
        last = json.loads(node.ctl("--json", "log", "--limit", "1").stdout.splitlines()[-1])
        self.assertEqual((last["counter"], last["amount"], last["tag"]), ("tickets", 1041, "moved from MySQL"))
        self.assertEqual(call(node, "count", ["tickets"]).number, 1043)
        node.ctl("set", "tickets", "-5")
        self.assertEqual(node.total("tickets"), -5)

    def test_setting_the_current_total_writes_nothing(self):
        node = self.node(scripts="").start()
        node.ctl("set", "tickets", "7")
        before = status(node)["log"]["end"]
        self.assertEqual(node.ctl("set", "tickets", "7").stdout,
                         "tickets: the total is 7 already, nothing was changed\n")
        self.assertEqual(json.loads(node.ctl("--json", "set", "tickets", "7").stdout),
                         {"name": "tickets", "was": 7, "amount": 0, "total": 7})
        self.assertEqual(status(node)["log"]["end"], before)

    def test_a_new_counter_is_reported_as_new(self):
        node = self.node(scripts="").start()
        call(node, "count", ["tickets"])
        self.assertEqual(node.ctl("set", "ticket", "7").stderr,
                         "tallyctl: ticket is a new counter: did you mean tickets?\n")
        self.assertEqual(node.ctl("set", "hits", "7").stderr, "tallyctl: hits is a new counter\n")

    def test_setting_an_unknown_counter_to_0_suggests_a_similar_name(self):
        node = self.node(scripts="").start()
        call(node, "count", ["tickets"])
        for name, hint in (("tickts", ": did you mean tickets?"), ("hits", "")):
            done = node.ctl("set", name, "0")
            self.assertEqual(done.stdout, f"{name}: the total is 0 already, nothing was changed\n")
            self.assertEqual(done.stderr, f"tallyctl: nothing was ever counted under the name {name}{hint}\n")
        node.ctl("set", "tickets", "0")
        self.assertEqual(node.ctl("set", "tickets", "0").stderr, "")

    def test_concurrent_counts_are_not_lost(self):
        node = self.node(scripts="").start()
        load = subprocess.Popen([AGICALL, "--load", "--calls", "2000", "--concurrency", "4", "--expect", "close",
                                 node.url("count"), "tickets"], stdout=subprocess.DEVNULL)
        added = 0
        for wanted in (5000, 100, 9000, 0, 3000):
            added += json.loads(node.ctl("--json", "set", "tickets", str(wanted)).stdout)["amount"]
        self.assertEqual(load.wait(300), 0)
        self.assertEqual(node.total("tickets"), 2000 + added)

    def test_a_difference_that_is_too_large_for_one_correction_takes_several(self):
        node = self.node(scripts="").start()
        for wanted, corrections in ((5000000000, 3), (-20, 3), (1 << 31, 2)):
            before = status(node)["counts"]
            result = json.loads(node.ctl("--json", "set", "tickets", str(wanted)).stdout)
            self.assertEqual((result["total"], result["amount"], result["status"]),
                             (wanted, wanted - result["was"], "FINAL"))
            self.assertEqual(status(node)["counts"] - before, corrections)
        self.assertEqual(node.ctl("set", "tickets", "0").stdout,
                         "tickets: the total was 2147483648 and is now 0 (FINAL)\n")

    def test_invalid_arguments_are_rejected(self):
        node = self.node(scripts="").start()
        for args, code, error in ((["tickets", "x"], 2, "expected a total"), (["tickets", ""], 2, "expected a total"),
                                  (["a/b", "1"], 2, "counter name"), (["tickets", str(1 << 50)], 1, "adds at most"),
                                  (["tickets", "1", "--reason", "a\nb"], 2, "control")):
            done = node.ctl("set", *args, check=False)
            self.assertEqual((done.returncode, done.stdout), (code, ""), args)
            self.assertIn(error, done.stderr)
        self.assertEqual(status(node)["counts"], 0)


class Import(ServerTest):
    def file(self, text, name="counters.csv"):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def totals(self, node):
        return {name: int(total) for name, total in re.findall(r"(\S+) +(-?\d+)", node.ctl("counters").stdout)}

    def test_a_sum_row_is_skipped_and_reported(self):
        node = self.node(scripts="").start()
        path = self.file("name;total\nsong-1;12\nsong-2;30\nTotal;42\n")
        left_out = ("line 4 is skipped: it is the sum of other lines. "
                    "If Total is a counter, run tallyctl set Total 42\n")
        self.assertIn(left_out, node.ctl("import", "--yes", path).stdout)
        self.assertEqual(self.totals(node), {"song-1": 12, "song-2": 30})
        done = node.ctl("--json", "import", path)
        self.assertEqual((len(done.stdout.splitlines()), done.stderr), (2, "tallyctl: " + left_out))

    def test_without_yes_it_shows_what_would_change_and_changes_nothing(self):
        node = self.node(scripts="").start()
        node.ctl("set", "votes", "9")
        path = self.file("name,total\ntickets,1042\nvotes,7\nmy hits,3\nhits,1,234\ntickets,5\n")
        done = node.ctl("import", path, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertEqual(re.sub(" +", " ", done.stdout), """\
counter current new
tickets 0 1042
votes 9 9 already higher
line 4 is refused: my hits is not a valid counter name: try my-hits
line 5 is refused: 1,234 is ambiguous (thousands or decimals): write the total with digits only
line 6 is refused: tickets already appears on line 2
Line 1 was treated as a header.
1 to change, 1 unchanged, 3 refused.
Nothing has been changed: to apply, run the same command with --yes.
""")
        self.assertEqual(self.totals(node), {"votes": 9})

    def test_a_second_import_changes_nothing_even_after_calls_and_a_restart(self):
        node = self.node(scripts="").start()
        path = self.file("tickets,1042\nvotes,7\n")
        done = node.ctl("import", path, "--yes")
        self.assertIn("\n2 changed, 0 unchanged, 0 refused.\n", done.stdout)
        last = json.loads(node.ctl("--json", "log", "--limit", "1").stdout.splitlines()[-1])
        self.assertEqual((last["counter"], last["amount"], last["tag"]), ("votes", 7, "import of counters.csv"))
        self.assertEqual(call(node, "count", ["tickets"]).number, 1043)
        node.kill()
        node.start()
        end = status(node)["log"]["end"]
        self.assertIn("\n0 changed, 2 unchanged, 0 refused.\n", node.ctl("import", path, "--yes").stdout)
        self.assertEqual(status(node)["log"]["end"], end)
        self.assertEqual(self.totals(node), {"tickets": 1043, "votes": 7})

    def test_a_line_is_imported_only_once_even_if_the_counter_was_lowered_since(self):
        node = self.node(scripts="").start()
        path = self.file("tickets,1042\n")
        node.ctl("import", path, "--yes")
        # 0 is a special case: a second import would then add exactly the same amount as the first did.
        for lower in ("0", "5"):
            node.ctl("set", "tickets", lower)
            done = node.ctl("import", path, "--yes", check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn("line 1 is refused: already imported, but the counter has been lowered since; run: "
                          "tallyctl set tickets 1042\n", done.stdout)
            self.assertEqual(node.total("tickets"), int(lower))

    def test_concurrent_imports_that_are_killed_under_load_apply_each_line_once(self):
        node = self.node(scripts="").start()
        names = [f"c{i}" for i in range(300)]
        # The load adds at most 3000 to the last counter, so it stays below its imported total.
        values = [1000 + i for i in range(299)] + [5000]
        path = self.file("".join(f"{name},{value}\n" for name, value in zip(names, values)))
        load = subprocess.Popen([AGICALL, "--load", "--calls", "3000", "--concurrency", "4", "--expect", "close",
                                 node.url("count"), "c299"], stdout=subprocess.DEVNULL)

        def import_with_kills():
            for pause in (0.02, 0.1, 0.3):
                one = subprocess.Popen([TALLYCTL, "-d", node.state, "import", path, "--yes"],
                                       stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
                time.sleep(pause)
                one.send_signal(signal.SIGKILL)
                one.wait()
            node.ctl("import", path, "--yes")
        threads = [threading.Thread(target=import_with_kills) for _ in range(3)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(load.wait(300), 0)
        corrections = [json.loads(line) for line in node.ctl("--json", "log").stdout.splitlines()
                       if '"import of' in line]
        self.assertEqual(sorted(one["counter"] for one in corrections), sorted(names))
        totals = self.totals(node)
        for name, value in zip(names[:-1], values):
            self.assertEqual(totals[name], value)
        added = next(one["amount"] for one in corrections if one["counter"] == "c299")
        self.assertEqual(totals["c299"], 3000 + added)

    def test_a_large_total_takes_several_corrections_and_is_reached_once(self):
        node = self.node(scripts="").start()
        path = self.file(f"orders,{20261221 * 10000}\ntickets,5000000000\nfar,{1 << 60}\n")

        def kill_one():
            one = subprocess.Popen([TALLYCTL, "-d", node.state, "import", path, "--yes"],
                                   stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            eventually(lambda: self.totals(node), 20, "an import has begun")
            one.send_signal(signal.SIGKILL)
            one.wait()
        threads = [threading.Thread(target=kill_one) for _ in range(4)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        for _ in range(2):
            done = node.ctl("import", path, "--yes", check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn("line 3 is refused: one import can add at most 21474836470000", done.stdout)
            self.assertEqual(self.totals(node), {"orders": 202612210000, "tickets": 5000000000})
        self.assertEqual(status(node)["counts"], 95 + 3)
        node.ctl("set", "tickets", "4000000000")
        self.assertIn("has been lowered since; run: tallyctl set tickets 5000000000\n",
                      node.ctl("import", path, "--yes", check=False).stdout)

    def test_ctrl_c_stops_after_a_complete_line_and_says_how_to_resume(self):
        node = self.node(scripts="").start()
        path = self.file("".join(f"c{i},{i + 1}\n" for i in range(200000)))
        one = subprocess.Popen([TALLYCTL, "-d", node.state, "import", path, "--yes"], stdout=subprocess.PIPE,
                               stderr=subprocess.PIPE, text=True)
        eventually(lambda: len(self.totals(node)) > 10, 10, "it has begun")
        one.send_signal(signal.SIGINT)
        out, error = one.communicate(timeout=60)
        self.assertEqual(one.returncode, 1)
        done = int(re.search(r"\n(\d+) changed, 0 unchanged, 0 refused", out)[1])
        self.assertEqual(error, f"tallyctl: stopped before line {done + 1}: run the same command again to resume\n")
        self.assertEqual(len(self.totals(node)), done)

    def test_many_lines_share_one_disk_sync(self):
        node = self.node(scripts="").start()
        before = status(node)["commits"]
        node.ctl("import", self.file("".join(f"c{i},{i + 1}\n" for i in range(5000))), "--yes")
        self.assertEqual(sum(self.totals(node).values()), 5000 * 5001 // 2)
        self.assertLess(status(node)["commits"] - before, 500)

    def test_import_reads_standard_input_and_prints_json(self):
        node = self.node(scripts="").start()
        shown = f"{'/tickets/berlin':50}: {'1042':25}\n{'/cidname/123':50}: {'Ann':25}\n2 results found.\n"
        done = subprocess.run([TALLYCTL, "-d", node.state, "--json", "import", "-", "--yes"], input=shown,
                              capture_output=True, text=True, check=False, timeout=60)
        self.assertEqual([json.loads(line) for line in done.stdout.splitlines()],
                         [{"line": 1, "name": "tickets-berlin", "was": 0, "total": 1042},
                          {"line": 2, "error": "Ann is not a valid total: expected an integer from 0 to 2^62"}])
        self.assertEqual((done.returncode, done.stderr), (1, ""))

    def test_a_file_that_cannot_be_imported_is_reported_with_the_reason(self):
        node = self.node(scripts="").start()
        for path, expected in ((self.folder + "/none", "No such file"), (self.folder, "Is a directory"),
                               (self.file("\n"), "no line contains a counter")):
            done = node.ctl("import", path, "--yes", check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn(expected, done.stderr)
        with open(self.file("", "wide.csv"), "wb") as file:
            file.write("tickets,1\n".encode("utf-16"))
        self.assertIn("tickets", node.ctl("import", file.name).stdout)
        node.stop()
        path = self.file("tickets,1042\n")
        self.assertEqual(node.ctl("import", path).returncode, 0)
        self.assertEqual(node.ctl("import", path, "--yes", check=False).returncode, 3)
