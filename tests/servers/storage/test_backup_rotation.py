"""Tests tallyctl backup --keep, which tally-backup.timer runs, and the reports of its last success."""

import json
import os
import re
import shutil
import time
import urllib.request

from support.harness import ROOT, TALLYCTL, ServerTest, call, eventually, free_port, run


class Rotation(ServerTest):
    def setUp(self):
        super().setUp()
        self.backups = os.path.join(self.folder, "backups")

    def counted(self, name="node", scripts=""):
        node = self.node(name, scripts=scripts, log="segment-size = 1m").start()
        call(node, "count", ["votes"])
        return node

    def rotate(self, node, keep=2):
        return json.loads(node.ctl("--json", "backup", self.backups, "--keep", str(keep), "--with-key").stdout)

    def listed(self):
        return {os.path.join(self.backups, name) for name in os.listdir(self.backups)}

    def test_only_the_nodes_own_older_backups_are_deleted(self):
        node, other = self.counted(), self.counted("other")
        kept = {self.rotate(other)["backup"], *(f"{self.backups}/tally-2001-01-01.{number}" for number in (1, 2))}
        node.ctl("backup", f"{self.backups}/tally-2001-01-01.1")
        os.rename(self.rotate(node)["backup"], f"{self.backups}/tally-2001-01-01.2")
        made = [self.rotate(node) for _ in range(3)]
        self.assertEqual([backup["deleted"] for backup in made], [[], [], [made[0]["backup"]]])
        self.assertEqual(self.listed(), kept | {made[1]["backup"], made[2]["backup"]})
        for path in self.listed():
            self.assertEqual(run(TALLYCTL, "-d", path, "get", "votes").stdout, "1\n")
        for keep in ("0", "-1", "seven"):
            self.assertEqual(node.ctl("backup", self.backups, f"--keep={keep}", check=False).returncode, 2)

    def test_a_backup_that_would_nearly_fill_the_disk_is_refused_and_deletes_nothing(self):
        node = self.counted()
        self.backups = self.small_disk(64 << 20)
        first = self.rotate(node, 1)
        with open(f"{self.backups}/filler", "wb") as file:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(self.backups).free - first["bytes"] - (2 << 20))
        done = node.ctl("backup", self.backups, "--keep", "1", check=False)
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, "free, but the backup needs .* and must leave")
        self.assertEqual(self.listed(), {first["backup"], file.name})

    def test_a_backup_or_directory_of_another_user_is_named_as_such(self):
        def rotate():
            unprivileged = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] * (os.geteuid() == 0)
            return run(*unprivileged, TALLYCTL, "-d", node.state, "backup", self.backups, "--keep", "1", check=False)

        node = self.counted()
        copied = self.rotate(node)["backup"]
        for path, code, cause in (copied, 0, "cannot read .*FORMAT"), (self.backups, 1, f"chown -R .*{self.backups}"):
            os.chmod(path, 0)
            self.addCleanup(os.chmod, path, 0o700)
            done = rotate()
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertRegex(done.stderr, cause)
            self.assertNotRegex(done.stderr, "not a backup|input/output")

    def test_status_doctor_and_the_metric_follow_the_last_success(self):
        port = free_port()
        node = self.counted(scripts=f"[metrics]\nlisten = 127.0.0.1:{port}\n")

        def metric():
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics") as response:
                return re.findall(r"(?m)^tally_backup_timestamp_seconds (\d+)$", response.read().decode())

        def expect(made, warns, text):
            eventually(lambda: metric() == ([] if made is None else [str(made)]), 20, "the metric follows")
            status = json.loads(node.ctl("--json", "status", check=False).stdout)
            self.assertEqual(status.get("last_backup_ms"), made and made * 1000)
            lines = map(json.loads, node.ctl("--json", "doctor", check=False).stdout.splitlines())
            line, = (line for line in lines if line["check"] == "backup")
            self.assertEqual((line["ok"], line["degraded"]), (True, warns))
            self.assertRegex(line["what"], text)
            if made is not None:
                self.assertRegex(node.ctl("status", check=False).stdout, f"(?m)^backup +{text}")

        node.ctl("backup", os.path.join(self.folder, "one-off"))
        expect(None, False, r"tally-backup\S*\.timer")
        node.ctl("count", "minutes", "--of", "201", "--per", "month")
        expect(None, True, r"has bills, but no nightly backup .*tally-backup\S*\.timer")
        self.assertEqual(node.ctl("backup", f"{self.folder}/no/parent", "--keep", "2", check=False).returncode, 1)
        expect(0, True, "none has succeeded yet")
        expect(self.rotate(node)["made_ms"] // 1000, False, "last made .* ago$")
        old = int(time.time()) - 3 * 86400
        os.utime(os.path.join(node.state, "last-backup"), (old, old))
        expect(old, True, "last made 3.* ago; overdue")

    def test_one_list_comes_back_as_the_manual_shows(self):
        node = self.counted()

        def load(text, *options):
            with open(f"{self.folder}/list.csv", "w", encoding="utf-8") as file:
                file.write(text)
            node.ctl("notes", "blocked", "--import", file.name, "--yes", *options)
            return node.ctl("notes", "blocked", "--format", "csv").stdout

        before = load("key,value\n+4930123456,spam\n+4930654321,fax\n")
        backup = self.rotate(node)["backup"]
        self.assertNotEqual(load("key,value\n+4930123456,other\n+4930111111,new\n", "--replace"), before)
        with open(os.path.join(ROOT, "deploy/docs/backup.md"), encoding="utf-8") as file:
            export, restore = re.findall(r"(?m)^    tallyctl (.*blocked\.csv.*)", file.read())
        export = re.sub(r"/var/backups/\S+", backup, export)
        run("sh", "-ec", f'cd "$1"; "$0" {export}; "$0" -d "$2" {restore}', TALLYCTL, self.folder, node.state)
        after = node.ctl("notes", "blocked", "--format", "csv").stdout
        self.assertEqual(*([line.split(",")[:2] for line in text.splitlines()] for text in (before, after)))
