"""Backups keep the history from which a month is billed."""

import json
import math
import os
import random
import re
import shutil
from collections import Counter
from pathlib import Path

from support.harness import ROOT, TALLYCTL, call, eventually, free_port, run
from support.http_api import api_settings, request, token, wait_serving
from support.shifted_clock import DAY, HOUR
from support.state_files import flip
from support.timed_nodes import NOVEMBER, TimedTest

MIB = 1 << 20
PHONES = ("201", "202", "203")


def old_segments(directory):
    return sorted(Path(directory).glob("log/*.old"))


def inodes(paths):
    return {path.stat().st_ino for path in paths}


class HistoryTest(TimedTest):
    def start(self, log="keep-time = 70d"):
        self.backups = os.path.join(self.folder, "backups")
        self.pbx = self.timed_node("pbx", f"[log]\nsegment-size = 1m\n{log}\n")
        return self.pbx

    def retain(self, count):
        """Counts until the node retains at least so many segments, and has none left to release."""
        def write_more():
            self.pbx.use("minutes", "201", 1)
            self.pbx.log_other_traffic()
            self.pbx.ctl("checkpoint")
            return len(old_segments(self.pbx.state)) >= count

        def release():
            self.pbx.use("minutes", "201", 1)
            self.pbx.ctl("checkpoint")
            log = self.pbx.status()["log"]
            return log["end"] - log["first"] <= MIB

        eventually(write_more, 120, "segments are retained")
        eventually(release, 60, "all full segments are released")

    def nightly(self, *options, keep=None):
        """Runs the command of the systemd unit. Returns its JSON and its warnings."""
        unit = Path(ROOT, "deploy/systemd/tally-backup.service.in").read_text(encoding="utf-8")
        command = re.search(r"(?m)^ExecStart=\S+ -c @CONF@ (.*)", unit)[1]
        command = command.replace("${BACKUP_KEEP}", keep or re.search(r"BACKUP_KEEP=(\d+)", unit)[1])
        done = self.pbx.ctl("--json", *command.replace("${BACKUP_DIR}", self.backups).split(), *options)
        return json.loads(done.stdout), done.stderr

    def lose_disk_and_restore(self, backup):
        self.pbx.kill()
        shutil.rmtree(self.pbx.state)
        done = self.pbx.ctl("restore", backup, "--skip", "5")
        self.pbx.start()
        return done


class Billing(HistoryTest):
    def last_month(self):
        commands = [("report", "minutes", "--by", "month"),
                    *(("statement", "minutes", "--of", phone) for phone in PHONES)]
        results = [self.pbx.ctl("--json", *command, "--month", "last") for command in commands]
        self.assertEqual([done.stderr for done in results], [""] * len(commands))
        return [done.stdout for done in results]

    def run_sixty_days(self):
        """Returns the last nightly backup, and December's minutes by phone and call ids."""
        node, ledger, calls = self.start(), Counter(), []
        for day in range(60):
            for phone in PHONES:
                minutes, call_id = random.randint(1, 30), f"{self.clock.now()}.{phone}"
                call(node, "count", ["minutes", f"of={phone}", "per=month", f"by={minutes}",
                                     f"call-details={minutes * 60}//{call_id}"])
                node.ctl("count", "prepaid", "--of", phone, "--by", str(minutes))
                if self.clock.now() >= NOVEMBER + 30 * DAY:
                    ledger[phone] += minutes
                    calls.append(call_id)
            if day % 10 == 0:
                node.ctl("add", "minutes", "-3", "--of", "201", "--per", "month", "--reason", "refund")
                node.ctl("count", "tickets")
            node.log_other_traffic(300)
            self.clock.elapse(19 * HOUR)
            backup, warnings = self.nightly()
            self.assertEqual(warnings, "")
            self.clock.elapse(5 * HOUR)
        return backup, ledger, calls

    def test_after_sixty_nightly_backups_a_lost_disk_costs_nothing_of_last_months_bill(self):
        backup, ledger, calls = self.run_sixty_days()
        node, before = self.pbx, self.last_month()
        self.assertEqual({row["of"]: row["amount"] for row in map(json.loads, before[0].splitlines())}, ledger)
        self.assertEqual([call_id for call_id in calls if call_id not in "".join(before[1:])], [])

        shared = inodes(Path(self.backups).glob("*/log/*.old"))
        self.assertEqual((len(os.listdir(self.backups)), len(shared)), (7, len(old_segments(backup["backup"]))))
        self.assertFalse(shared & inodes(old_segments(node.state)))
        self.assertRegex(self.lose_disk_and_restore(backup["backup"]).stdout, "history +since 2037-11-02")
        self.assertFalse(shared & inodes(old_segments(node.state)))
        self.assertEqual(self.last_month(), before)

    def test_a_new_key_costs_nothing_of_a_history_whose_start_has_expired(self):
        node = self.start()
        self.retain(2)
        node.stop()
        old_segments(node.state)[0].unlink()
        node.start()
        self.clock.elapse(2 * DAY)
        node.use("minutes", "201", 7)
        self.clock.elapse(2 * DAY)
        days = NOVEMBER + 2 * DAY, NOVEMBER + 4 * DAY
        bill = node.report("minutes", *days)
        self.assertEqual((bill[0], sum(row["amount"] for row in bill[1])), (0, 7))
        backup, _ = self.nightly()
        node.kill()
        shutil.rmtree(node.state)
        restore = json.loads(node.ctl("--json", "restore", backup["backup"], "--new-key", "--skip", "0").stdout)
        self.assertEqual(restore["history"]["start_ms"], backup["history"]["start_ms"])
        node.start()
        self.retain(len(old_segments(node.state)) + 1)
        self.assertEqual(node.report("minutes", *days), bill)
        self.assertEqual(node.report("minutes", NOVEMBER, days[1])[0], 4)


class Contents(HistoryTest):
    def test_the_manuals_one_off_backup_has_the_bills(self):
        node = self.start()
        node.use("minutes", "202", 40)
        self.retain(1)
        bill = node.report("minutes", NOVEMBER, NOVEMBER + 30 * DAY)[1]
        self.assertIn(40, [row["amount"] for row in bill])
        self.lose_disk_and_restore(node.back_up())
        self.assertEqual(node.report("minutes", NOVEMBER, NOVEMBER + 30 * DAY)[1], bill)

    def test_the_option_omits_the_history(self):
        node = self.start()
        self.retain(1)
        self.assertFalse(old_segments(node.back_up("--history", "no")))
        self.assertFalse(old_segments(self.nightly("--history", "no")[0]["backup"]))
        self.assertEqual(node.ctl("backup", "--history", "all", self.backups, check=False).returncode, 2)

    def test_erase_history_keeps_history_out_even_while_the_node_is_stopped(self):
        def pass_day():
            self.clock.elapse(DAY)
            node.use("minutes", "201", 1)
            node.ctl("checkpoint")
            return len(old_segments(node.state)) >= 2

        node = self.start("erase-history = yes")
        eventually(pass_day, 60, "segments have ended early")
        self.assertFalse(old_segments(self.nightly()[0]["backup"]) + old_segments(node.back_up()))
        node.stop()
        self.nightly()
        run(TALLYCTL, "-d", node.state, "backup", "--keep", "7", self.backups)
        relative = run(TALLYCTL, "-c", os.path.relpath(node.conf), "backup", f"{self.backups}/once")
        self.assertEqual(relative.stderr, "")
        self.assertFalse(list(Path(self.backups).glob("*/log/*.old")))
        backup, warnings = self.nightly("--history", "yes")
        self.assertEqual((len(old_segments(backup["backup"])), warnings), (len(old_segments(node.state)), ""))

    def test_backup_and_restore_say_that_the_archive_is_omitted(self):
        node = self.start(f"archive = {self.folder}")
        node.use("minutes", "201", 1)
        for done in (node.ctl("backup", "--with-key", self.backups),
                     run(TALLYCTL, "-d", f"{self.folder}/elsewhere", "restore", self.backups, "--skip", "0")):
            self.assertRegex(done.stdout, r"history +since 2037-11-0.*\n.*omits the archive")


class Problems(HistoryTest):
    def test_damage_costs_only_the_history_that_has_no_good_copy(self):
        node = self.start()
        self.retain(3)
        first, _ = self.nightly()
        flip(old_segments(first["backup"])[1], MIB // 2)
        second, warnings = self.nightly()
        self.assertIn("gets its own copy", warnings)
        flip(old_segments(node.state)[1], MIB // 2)
        third, _ = self.nightly()
        self.assertEqual([second["history"], third["history"]], [first["history"]] * 2)
        run(TALLYCTL, "-d", third["backup"], "verify")

        self.backups += "2"
        partial, warnings = self.nightly()
        self.assertRegex(warnings, r"older history was left out, because \S+ is damaged")
        self.assertEqual(partial["history"]["bytes"], first["history"]["bytes"] - 2 * MIB)
        self.assertTrue(partial["history"]["truncated"])

        totals = node.ctl("quotas").stdout
        old_segments(second["backup"])[0].unlink()
        old_segments(third["backup"])[1].unlink()
        for backup, cause in (first, "is damaged"), (second, "are missing"), (third, "a missing segment"):
            restore = self.lose_disk_and_restore(backup["backup"])
            self.assertIn(cause, restore.stderr)
            self.assertRegex(restore.stdout, "^ATTENTION: .* older history is missing")
            self.assertEqual(node.ctl("quotas").stdout, totals)
            self.assertIn("is complete from", node.report("minutes", NOVEMBER, NOVEMBER + 2 * DAY)[2])

    def test_verify_says_that_bills_need_a_damaged_segment_and_a_backups_copy_repairs_it(self):
        node = self.start()
        self.retain(2)
        bill = node.report("minutes", NOVEMBER, NOVEMBER + DAY)
        backup = self.nightly()[0]["backup"]
        flip(old_segments(node.state)[0], 5000)
        self.assertRegex(node.ctl("verify", check=False).stdout, "(?s)bills.*from a backup")
        node.stop()
        shutil.copyfile(old_segments(backup)[0], old_segments(node.state)[0])
        node.start()
        self.assertEqual(node.report("minutes", NOVEMBER, NOVEMBER + DAY)[:2], bill[:2])
        node.ctl("verify")

    def test_history_that_does_not_fit_costs_no_backup(self):
        self.start()
        self.retain(3)
        size = self.nightly()[0]["bytes"]
        self.backups = self.small_disk(100 * MIB)
        with open(f"{self.backups}/filler", "wb") as file:
            os.posix_fallocate(file.fileno(), 0, 90 * MIB - 8 * size - 3 * MIB // 2)
        for _ in range(9):
            backup, warnings = self.nightly()
            self.assertIn("does not fit", warnings)
            self.assertEqual(backup["history"]["bytes"], MIB)

    def test_backups_with_the_history_stay_while_it_does_not_fit_and_status_warns(self):
        def warnings():
            notices = request(port, "GET", "/v1/status", secret="secret-of-all").json["notices"]
            lines = map(json.loads, self.pbx.ctl("--json", "doctor", check=False).stdout.splitlines())
            texts = self.pbx.ctl("status").stdout, [line["what"] for line in lines if line["degraded"]], notices
            return ["had to omit older history" in str(text) for text in texts]

        def listed():
            return set(map(str, Path(self.backups).glob("tally-*")))

        port = free_port()
        self.start(api_settings(port, token("all", read="*", nodes="read")))
        wait_serving(port)
        self.retain(1)
        self.backups = self.small_disk(100 * MIB)
        complete = {self.nightly(keep="2")[0]["backup"] for _ in range(2)}
        self.assertEqual(warnings(), [False] * 3)
        self.retain(len(old_segments(self.pbx.state)) + 3)
        size = json.loads(self.pbx.ctl("--json", "backup", f"{self.folder}/one-off").stdout)["bytes"]
        with open(f"{self.backups}/filler", "wb") as file:
            os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(self.backups).free - 10 * MIB - 2 * size - MIB // 2)
        for _ in range(4):
            short = self.nightly(keep="2")[0]["backup"]
            self.assertEqual(listed(), complete | {short})
        self.assertEqual(warnings(), [True] * 3)
        self.assertIs(self.pbx.status()["last_backup_truncated"], True)
        done = run(TALLYCTL, "-d", f"{self.folder}/restored", "restore", short, "--skip", "0")
        self.assertIn("this backup had to omit older history", done.stderr)

        os.unlink(file.name)
        latest = self.nightly(keep="2")[0]["backup"]
        self.assertEqual((listed(), warnings()), ({short, latest}, [False] * 3))
        self.assertEqual(len(old_segments(latest)), len(old_segments(self.pbx.state)))

    def test_the_backup_with_a_segment_that_the_node_has_lost_stays_beside_the_latest_ones(self):
        node = self.start()
        self.retain(3)
        first = self.nightly(keep="2")[0]["backup"]
        old_segments(node.state)[1].unlink()
        later = [self.nightly(keep="2")[0]["backup"] for _ in range(4)]
        self.assertEqual(set(map(str, Path(self.backups).iterdir())), {first, *later[-2:]})

    def test_the_last_backup_with_history_that_a_restore_left_out_stays_until_a_limit_is_reached(self):
        def nights(count):
            return [self.nightly(keep="2")[0] for _ in range(count)]

        def listed():
            return set(map(str, Path(self.backups).iterdir()))

        node = self.start("keep-time = 36500d")
        self.retain(3)
        whole = nights(2)[-1]["backup"]
        flip(old_segments(whole)[1], MIB // 2)
        self.assertIn("older history was left out", self.lose_disk_and_restore(whole).stderr)
        later = nights(4)
        self.assertEqual(listed(), {whole, later[-2]["backup"], later[-1]["backup"]})
        self.assertEqual(later[-1]["kept"], [whole])
        node.stop()
        self.assertIn(f"kept         {whole}", node.ctl("backup", "--keep", "2", self.backups).stdout)
        conf = Path(node.conf)
        conf.write_text(conf.read_text(encoding="utf-8").replace("36500d", "2d"), encoding="utf-8")
        node.start()
        self.assertEqual(nights(1)[0]["kept"], [whole])
        self.clock.elapse(3 * DAY)
        later = nights(2)
        self.assertEqual(listed(), {backup["backup"] for backup in later})

    def test_each_night_rereads_a_few_shared_segments_until_all_have_had_their_turn(self):
        def nights_until_repair_of(path):
            flip(path, MIB // 2)
            return next(night for night in range(1, len(shared)) if "gets its own copy" in self.nightly()[1])

        self.start()
        self.retain(10)
        shared = old_segments(self.nightly()[0]["backup"])
        self.assertEqual(nights_until_repair_of(shared[0]), math.ceil(len(shared) / 4))
        self.assertEqual(nights_until_repair_of(shared[-3]), 1)
        run(TALLYCTL, "-d", self.nightly()[0]["backup"], "verify")
