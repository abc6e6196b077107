"""tallyctl doctor says of each thing that a node stands on whether it is well, or what to change."""

import json
import os
import shutil
import socket
import subprocess
import unittest
from pathlib import Path

from support.cluster import Cluster
from support.full_disk import FullDiskTest
from support.harness import TALLYCTL, TALLYD, eventually, run
from support.state_files import snapshot


class Doctor(Cluster, FullDiskTest):
    def lines(self, node, *words):
        """{check: [lines]}"""
        done = run(TALLYCTL, "--json", "doctor", *words or ("-c", node.conf), check=False)
        found = {}
        for line in map(json.loads, done.stdout.splitlines()):
            found.setdefault(line["check"], []).append(line)
        ill = any(not line["ok"] for lines in found.values() for line in lines)
        self.assertEqual(done.returncode, 1 if ill else 0, done.stderr)
        for line in sum(found.values(), []):
            self.assertEqual(line["ok"], line["do"] == "")
        return found

    def assertChange(self, lines, what, do):
        line = next(line for line in lines if not line["ok"])
        self.assertRegex(line["what"], what)
        self.assertIn(do, line["do"])

    def test_a_node_that_stands_well(self):
        node = self.node(scripts="").start()
        log = os.path.join(node.state, "log")
        eventually(lambda: os.listdir(log) == ["0000000000000001.log"], 10, "the log has its first file")
        before = snapshot(os.path.join(node.state, "log"))
        names = sorted(os.listdir(node.state))
        found = self.lines(node)
        self.assertEqual(sorted(os.listdir(node.state)), names, "nothing stays")
        self.assertEqual(snapshot(os.path.join(node.state, "log")), before)
        for check in ("directory", "key", "room", "descriptors", "port"):
            self.assertTrue(all(line["ok"] for line in found[check]), found[check])
        self.assertIn("this node is listening", found["port"][0]["what"])
        sync, = found["disk sync"]
        self.assertRegex(sync["what"], r"^median [\d.]+ ms")
        median_ms, fastest_ms, slowest_ms = float(sync["what"].split()[1]), 0.02, 10
        if median_ms not in (fastest_ms, slowest_ms):  # The median is rounded, so it may be on either side of these.
            self.assertEqual(sync["ok"], fastest_ms < median_ms < slowest_ms, sync)
        text = run(TALLYCTL, "-c", node.conf, "doctor", check=False).stdout
        self.assertLessEqual(max(map(len, text.splitlines())), 80)
        self.assertNotIn("port", self.lines(node, "-d", node.state))
        node.stop()
        self.assertIn("is free", self.lines(node)["port"][0]["what"])

    def serving(self, node):
        line, = self.lines(node)["serving"]
        return line["ok"], line["degraded"], "not running" in line["what"]

    def test_a_stop_without_space_for_a_checkpoint_is_not_called_a_crash(self):
        disk = self.small_disk(12 << 20)
        node = self.node(scripts="")
        node.state = os.path.join(disk, "state")
        node.write_conf(scripts="")
        rows = Path(self.folder, "rows.csv")
        rows.write_text("key,value\n" + "".join(f"item{i},v{os.urandom(100).hex()}\n" for i in range(2000)))
        node.start().ctl("notes", "items", "--import", str(rows), "--yes")
        self.fill(disk)
        node.stop()
        self.assertChange(self.lines(node)["serving"], "or could not write its final checkpoint", "systemctl start")

    def test_a_crashed_node_fails_and_a_stopped_one_gets_a_warning(self):
        node = self.node(scripts="").start()
        node.ctl("count", "hits")
        node.kill()
        eventually(lambda: "NOT RUNNING" in node.ctl("status", check=False).stdout, 20, "the node is gone")
        self.assertChange(self.lines(node)["serving"], "not running, and was not shut down", "systemctl start")
        node.start().ctl("count", "hits")
        node.stop()
        self.assertEqual(self.serving(node), (True, True, True))

    def test_the_host_is_checked_before_the_first_start(self):
        node = self.node(scripts="")
        self.assertEqual(self.serving(node), (True, True, True))
        self.assertLessEqual({"room", "disk sync", "port"}, set(self.lines(node)))
        os.mkdir(node.state, 0o700)
        self.assertEqual(self.serving(node), (True, True, True))
        self.assertEqual(os.listdir(node.state), [])
        os.mkdir(os.path.join(node.state, "other"))
        self.assertIn("not a state directory", run(TALLYCTL, "-c", node.conf, "doctor", check=False).stderr)

    def test_a_busy_port_of_an_optional_listener_is_reported_before_the_first_start(self):
        with socket.create_server(("127.0.0.1", 0)) as other:
            node = self.node(scripts="")
            for section in ("web", "metrics", "api"):
                node.write_conf(scripts=f"[{section}]\nlisten = 127.0.0.1:{other.getsockname()[1]}\n")
                self.assertChange(self.lines(node)["port"], rf"^\[{section}\]: .* in use by", f"[{section}]")

    def test_a_failed_reload_is_reported_until_one_succeeds(self):
        node = self.node(scripts="").start()
        with socket.create_server(("127.0.0.1", 0)) as other:
            node.write_conf(scripts=f"[web]\nlisten = 127.0.0.1:{other.getsockname()[1]}\n")
            self.assertEqual(run(TALLYD, "-c", node.conf, "-r", check=False).returncode, 1)
            lines = eventually(lambda: self.lines(node).get("reload"), what="doctor reports the reload")
        self.assertChange(lines, "the last reload changed nothing", "systemctl reload tally")
        run(TALLYD, "-c", node.conf, "-r")
        eventually(lambda: "reload" not in self.lines(node), what="the report is gone")

    def test_an_invalid_configuration_fails_although_the_node_still_runs(self):
        node = self.node(scripts="").start()
        self.assertNotIn("config", self.lines(node))
        node.write_conf(scripts="[log]\nkeep-time = forever\n")
        self.assertChange(self.lines(node)["config"], r"tally.conf:\d+: keep-time", "next start will fail")

    def test_a_configuration_is_found_from_where_the_admin_stands(self):
        node = self.node(scripts="")
        node.start()
        done = subprocess.run([TALLYCTL, "-c", "tally.conf", "doctor"], cwd=node.folder, capture_output=True, text=True,
                              check=False)
        self.assertEqual(done.stderr, "")
        self.assertIn("port", done.stdout)

    def test_what_is_wrong_is_said_with_what_to_change(self):
        node = self.node(scripts="", fastagi="calls = 100000").start()
        self.assertChange(self.lines(node)["descriptors"], r"100096 needed", "LimitNOFILE=")
        node.stop()
        with socket.create_server(("127.0.0.1", node.port)):
            self.assertChange(self.lines(node)["port"], rf"in use by .* \(pid {os.getpid()}\), and this node",
                              "give Tally another port")
        key = os.path.join(node.state, "node.key")
        os.chmod(key, 0o640)
        self.assertChange(self.lines(node)["key"], "mode 640", "chmod 600")
        os.unlink(key)
        self.assertChange(self.lines(node)["key"], "No such file", "backup")
        os.chmod(node.state, 0o777)
        self.assertChange(self.lines(node)["directory"], "mode 777", "chmod 700")

    @unittest.skipUnless(os.geteuid() == 0, "needs root, to become another user")
    def test_a_user_without_access_to_the_state_checks_asterisk_and_is_told_what_is_skipped(self):
        node = self.node(scripts="").start()
        os.chmod(self.folder, 0o755)
        os.chmod(os.path.dirname(node.conf), 0o755)
        shutil.copy(TALLYCTL, self.folder)
        Path(self.folder, "asterisk").write_text("#!/bin/sh\necho 0 variables\n", encoding="ascii")
        Path(self.folder, "asterisk").chmod(0o755)
        done = subprocess.run([f"{self.folder}/tallyctl", "-c", node.conf, "--json", "doctor"], user=65534, group=65534,
                              capture_output=True, text=True, env={"PATH": f"{self.folder}:/usr/bin:/bin"})
        lines = [json.loads(line) for line in done.stdout.splitlines()]
        self.assertEqual(({line["check"] for line in lines} - {"clock"}, done.stderr), ({"skipped", "asterisk"}, ""))
        self.assertRegex(lines[0]["what"], f"may not enter {node.state}, .* as root to check the node")
        self.assertIn("the include file is not loaded", done.stdout)

    def test_memory_is_no_disk_and_little_room_is_told(self):
        disk = self.small_disk("20m")
        node = self.node(scripts="", state=os.path.join(disk, "state"), log="segment-size = 2m\n").start()
        found = self.lines(node)
        self.assertChange(found["disk sync"], r"median [\d.]+ ms", "this is a tmpfs")
        self.assertChange(found["room"], "MiB free", "free up disk space")

    def test_a_disk_that_is_full_needs_room_and_no_other_user(self):
        disk = self.small_disk("12m")
        node = self.node(scripts="", state=os.path.join(disk, "state"), log="segment-size = 1m").start()
        node.stop()
        with open(os.path.join(disk, "filler"), "wb", buffering=0) as file:
            try:
                while file.write(b"x" * 65536):
                    pass
            except OSError:
                pass
        found = self.lines(node)
        self.assertChange(found["disk sync"], "cannot be measured: No space left", "free up space")

    def test_a_port_that_a_running_node_has_not_is_told(self):
        node = self.node(scripts="").start()
        with open(node.conf, encoding="utf-8") as file:
            text = file.read()
        with socket.create_server(("127.0.0.1", 0)) as other:
            port = other.getsockname()[1]
            with open(node.conf, "w", encoding="utf-8") as file:
                file.write(text.replace(f":{node.port}", f":{port}"))
            self.assertChange(self.lines(node)["port"], rf"another process is listening.*pid {os.getpid()}",
                              "give Tally another port")
        self.assertChange(self.lines(node)["port"], "nothing is listening", "SIGHUP")

    def test_the_ports_of_a_cluster_and_the_sounds_of_scripts(self):
        a, _ = self.cluster(2)
        ports = self.lines(a)["port"]
        self.assertEqual(["peers: this node is listening on 127.0.0.1" in line["what"] for line in ports],
                         [False, True])
        self.assertTrue(all(line["ok"] for line in ports), ports)
        if os.geteuid() != 0:
            self.skipTest("mounting a file system needs root")
        # Its own view of /var/lib, with an Asterisk that lacks two sounds.
        sounds = "/var/lib/asterisk/sounds/en"
        done = run("unshare", "-m", "sh", "-ec",
                   f"mount -t tmpfs none /var/lib; mkdir -p {sounds}; cd {sounds}; touch vm-goodbye.gsm "
                   f"auth-thankyou.ulaw please-try-call-later.wav; {TALLYCTL} -c {a.conf} --json doctor || :")
        lines = [line for line in map(json.loads, done.stdout.splitlines()) if line["check"] == "sounds"]
        self.assertChange(lines, "sounds: queue-thereare", "install them")


if __name__ == "__main__":
    unittest.main()
