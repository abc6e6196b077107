"""Tests of `tallyctl cluster join --merge`, and of what the other options tell the cluster about bills."""

import json
import os
import re
import shutil
from pathlib import Path

import pytest

from support.full_disk import FullDiskTest
from support.harness import ROOT, TALLYCTL, call, eventually, free_port, run
from support.http_api import api_settings, request, token, wait_serving
from support.merging_sites import BARRED_NUMBER, MergeTest, bill, credit, dial, import_list, reconfigure, rows
from support.phones import dial_out, lock
from support.shifted_clock import DAY
from support.timed_nodes import wait_in_sync


def listing(nodes, command):
    return sorted(json.dumps(row, sort_keys=True) for node in nodes for row in rows(node, command))


class Contents(MergeTest):
    def test_both_sites_list_enforce_and_bill_what_either_had(self):
        port = free_port()
        branch = self.site("branch")
        dial(branch, "401", 9)
        branch.ctl("check-out", "401")
        self.clock.elapse(30 * DAY)
        office = self.site("office", api_settings(port, token("all", read="*", history="*")))
        self.stock(office, branch)
        lock(branch, "406")
        dial(branch, "402", 5)
        for command in ("phone 402 --minutes 5", "remember agent=401 --of x --for 2d", "remember gone=1", "forget gone",
                        "count tickets", "count faxes --of x --max 9 --for 40d", "count deleted --of x",
                        "forget deleted --of x"):
            branch.ctl(*command.split())
        call(branch, "count", ("attempts", "of=x", "max=4", "for=1d", "rolling=yes"))
        views = ("quotas", "locks", "notes barred", "notes gone", "notes TALLY_[!d]*", "report minutes",
                 "report deleted", "statement minutes --month last", "statement minutes --month this",
                 "statement prepaid")
        before = {view: listing((office, branch), view) for view in views}
        before["stays 401"] = listing([branch], "stays 401")
        expiry = rows(branch, "notes agent")[0]["ends_ms"]

        self.assertRegex(self.join(branch, office, "--merge"), r"Merged \d+ notes.*Merging bills")
        wait_in_sync(office, branch)
        for node in office, branch:
            self.assertEqual({view: listing([node], view) for view in before}, before)
            self.assertEqual((bill(node, "--month", "last"), bill(node, "--month", "this")), ((9, 0), (125, 0)))
            self.assertEqual((dial(node, "402"), node.total("tickets")), ("no-minutes", 1))
            self.assertNotIn("tally.merging", json.dumps(node.status()))
            node.ctl("verify")
        self.assertEnforced(office)
        self.assertAlmostEqual(rows(office, "notes agent")[0]["ends_ms"], expiry, delta=60000)
        self.assertEqual([row["amount"] for row in rows(office, "log --name minutes --until 2037-12")], [9, -9])
        self.assertEqual(branch.ctl("report", "tickets", check=False).returncode, 4)
        self.assertRegex(branch.ctl("status").stdout, r"before join  merged-\w+/ in the state directory")
        self.assertFalse(os.path.exists(branch.file("old")))
        self.assertIn("nothing to resume", self.join(branch, None, "--merge", code=2))

        wait_serving(port)
        report = request(port, "GET", "/v1/reports/minutes?by=month", secret="secret-of-all").json
        self.assertEqual(sum(row["amount"] for row in report["rows"]), 134)
        self.assertLess(report["covered"][0]["since_ms"] / 1000, self.clock.now() - 29 * DAY)
        events, lists = (request(port, "GET", path, secret="secret-of-all").json
                         for path in ("/v1/events", "/v1/lists"))
        self.assertEqual([each["phone_change"]["action"] for each in events["events"] if "phone_change" in each],
                         ["check-out"])
        self.assertNotIn('"tally.', json.dumps([events["events"], lists["lists"]]))
        dial(office, "401", 7)
        office.ctl("check-out", "401")
        self.assertEqual([(stay["to_bill"], stay["incomplete"]) for stay in rows(office, "stays 401")],
                         [(0, False), (47, False), (9, False)])

    def test_the_cluster_keeps_its_values_but_a_lock_on_either_side_stays(self):
        office, branch = self.site("office"), self.site("branch")
        for node, unlocked in (office, "201"), (branch, "202"):
            for command in (f"remember mode={node.name}", f"remember agent={node.name} --of 0305550199",
                            "remember same=1", "lock 201 --force", "lock 202 --force", f"unlock {unlocked}"):
                node.ctl(*command.split())
        branch.ctl("remember", "night=on")
        said = self.join(branch, office, "--merge", "--force")
        for text in ('mode stays "office"; this node had "branch"', '305550199 stays "office"', 'night is now "on"',
                     "phone 201 stays locked", "phone 202 stays locked"):
            self.assertIn(text, said)
        self.assertNotIn("same stays", said)
        self.assertEqual((dial(branch, "201"), dial(branch, "202"), rows(branch, "notes mode")[0]["value"]),
                         ("locked", "locked", "office"))

    def test_the_counters_that_stay_behind_do_not_make_a_bill_incomplete(self):
        office, branch = self.sites()
        for day in range(110):
            call(branch, "count", [f"tickets-{day}"])
        self.join(branch, office, "--merge")
        self.assertEqual((bill(branch), branch.ctl("report", "tickets-109", check=False).returncode), ((120, 0), 4))

    def test_calls_that_the_machine_had_lost_are_missing_at_every_node(self):
        office, branch = self.sites()
        backup = branch.back_up()
        self.clock.elapse(DAY)
        dial(branch, "401", 5)
        branch.stop()
        branch.restore(backup)
        self.join(branch.start(), office, "--merge")
        wait_in_sync(office, branch)
        self.assertEqual((bill(office), bill(office, "--of", "401")), ((120, 4), (40, 4)))

    def test_a_member_enforces_and_bills_the_merged_data_after_a_restart(self):
        office, branch = self.sites()
        self.assertNotIn("version", self.join(branch, office, "--merge"))
        wait_in_sync(office, branch)
        office.stop()
        wait_in_sync(office.start(), branch)
        self.assertEnforced(office)
        self.assertEqual([node["version"] for node in rows(branch, "cluster")], 2 * [branch.status()["version"]])
        self.assertEqual(bill(office), (120, 0))


class Choice(MergeTest):
    def test_without_an_option_the_join_says_what_the_machine_holds(self):
        office, branch = self.sites()
        branch.ctl("remember", "night=on")
        said = self.join(branch, office, code=1)
        for text in ("phones 401, 403, 405", "lists barred (1 entry)", "switches night=on", "quotas minutes, prepaid",
                     "--merge", "cannot be undone", "--add", "--drop"):
            self.assertIn(text, said)
        self.assertNotIn("counted 0", said)
        self.assertIn("mutually exclusive", self.join(branch, office, "--merge", "--add", code=2))

    def test_terms_need_no_option_but_last_month_s_calls_do(self):
        office, new, used = (self.site(name) for name in ("office", "new", "used"))
        dial_out(new, "301", {"BARRED": "barred"})
        eventually(lambda: rows(new, "notes TALLY_terms"))
        self.join(new, office)
        used.use("minutes", "401", 5)
        self.clock.elapse(30 * DAY)
        self.assertIn("history since 2037-11-02", self.join(used, office, code=1))

    def stopped_by_shared_phone(self):
        office, branch = self.sites()
        branch.use("minutes", "201", 3)
        self.assertRegex(self.join(branch, office, "--merge", code=1, compares=False),
                         "phone 201.*not in force.*--force.*--add")
        self.assertRegex(branch.problems(), "merge is unfinished.*tallyctl cluster join --merge")
        self.assertEqual((bill(branch)[1], rows(office, "notes barred"), credit(office)), (4, [], 0))
        return office, branch

    def test_names_that_differ_only_in_case_are_one_phone_because_they_share_a_lock(self):
        office, branch = self.site("office"), self.site("branch")
        for node, phone in (office, "Reception"), (office, "desk"), (branch, "Desk"):
            dial(node, phone)
        branch.ctl("lock", "reception", "--force")
        self.assertRegex(self.join(branch, office, "--merge", code=1), "a phone Desk.*a phone reception")

    def test_force_unites_phones_of_one_name(self):
        office, branch = self.stopped_by_shared_phone()
        dial(branch, "401", 2)
        self.assertNotIn("phone 401", self.join(branch, None, "--merge", code=1))
        self.join(branch, None, "--merge", "--force")
        wait_in_sync(office, branch)
        self.assertEqual((bill(office, "--of", "201"), bill(branch)), ((63, 0), (125, 0)))

    def test_add_or_drop_calls_off_a_merge_that_has_not_begun(self):
        office, branch = self.stopped_by_shared_phone()
        shop = self.site("shop")
        shop.use("minutes", "201", 1)
        shop.ctl("count", "tickets")
        self.join(shop, office, "--merge", code=1, compares=False)
        self.join(shop, None, "--drop")
        wait_in_sync(office, branch, shop)
        self.assertEqual((bill(office), bill(shop), rows(office, "counters")), ((60, 0), (60, 4), []))
        self.assertIn("tallyctl lock --force '403'", self.join(branch, None, "--add"))
        wait_in_sync(office, branch, shop)
        self.assertEqual((bill(office), bill(branch, "--of", "401"), credit(office)), ((60, 4), (0, 4), 0))
        branch.ctl("status")

    def test_after_add_only_reports_of_all_keys_are_incomplete_at_other_nodes(self):
        office, branch = self.sites()
        office.use("other", "201", 1)
        self.clock.elapse(2 * DAY)
        self.assertIn("lists barred (1 entry)", self.join(branch, office, "--add"))
        wait_in_sync(office, branch)
        self.assertEqual((bill(office), bill(office, "--since", "1d")), ((60, 4), (0, 0)))
        for command in "report other", "statement minutes --of 201", "check-out 201", "stays 201":
            self.assertNotIn("missing", office.ctl(*command.split()).stderr)
        # The manual's loop for credit takes its id from this key, which must equal the node's.
        self.assertEqual(run(TALLYCTL, "-d", branch.file("old"), "key", "--fingerprint").stdout,
                         branch.ctl("key", "--fingerprint").stdout)
        self.assertIn("cannot be merged later", self.join(branch, office, "--merge"))
        self.assertEqual((credit(office), dial(office, "403", 1, BARRED_NUMBER)), (0, "allowed"))
        self.assertRegex(office.ctl("report", "minutes", check=False).stderr, "usage of branch .*run: tallyctl gaps\n$")
        for note in rows(office, "notes tally.unmerged"):  # Deleting its note ends the gap too.
            office.ctl("forget", "tally.unmerged", "--of", note["of"])
        self.assertEqual(bill(office), (61, 0))


class OnlyOnce(MergeTest):
    def assertUnchanged(self, office, minutes=(120, 0)):
        self.assertEqual((credit(office), rows(office, "notes barred"), bill(office)), (480, [], minutes))

    def test_neither_a_rejoin_nor_an_earlier_image_is_merged_again(self):
        office, branch = self.sites()
        branch.stop()
        image = shutil.copytree(branch.state, f"{branch.state}.image", ignore=shutil.ignore_patterns("ipc"))
        self.join(branch.start(), office, "--merge")
        office.ctl("forget", "barred", "--of", "0900*")
        office.ctl("cluster", "remove", "branch")
        branch.wait_problem("removed")
        self.assertIn("--prefix cannot rename", self.join(branch, office, "--merge", "--prefix", "b-", code=1))
        self.assertIn("kept its log", self.join(branch, office, "--merge"))
        wait_in_sync(office, branch)
        self.assertUnchanged(office)

        office.ctl("cluster", "remove", "branch")
        branch.stop()
        self.assertUnchanged(office)  # A removed node remains a peer for some seconds, but owes no calls.
        shutil.rmtree(branch.state)
        os.rename(image, branch.state)
        self.assertIn("already merged", self.join(branch.start(), office, "--merge"))
        wait_in_sync(office, branch)
        self.assertUnchanged(office)
        self.assertEqual(bill(branch), (120, 0))

    def test_the_second_node_of_a_former_pair_declares_its_later_calls(self):
        office, first = self.sites()
        second = self.site("second")
        self.join(second, first)
        self.join(first, office, "--merge")
        first.ctl("forget", "barred", "--of", "0900*")
        second.use("minutes", "402", 3)
        self.assertIn("already has part", self.join(second, office, "--merge"))
        wait_in_sync(office, first, second)
        self.assertUnchanged(office, (120, 4))


class Obstacles(MergeTest, FullDiskTest):
    def assertResumes(self, office, branch, entries):
        self.join(branch, None, "--merge")
        wait_in_sync(office, branch)
        self.assertEnforced(office)
        self.assertEqual((len(rows(office, "notes blacklist")), bill(office)), (entries, (120, 0)))

    def test_a_merge_does_not_need_every_member(self):
        office, branch = self.sites()
        self.join(other := self.site("other"), office)
        other.stop()
        self.join(branch, office, "--merge")
        self.assertEnforced(branch)
        wait_in_sync(office, branch, other.start())
        self.assertEnforced(other)
        self.assertEqual(bill(other), (120, 0))

    def test_the_note_limit_stops_a_long_list_after_all_else_has_arrived(self):
        office, branch = self.sites("[log]\ncounters = 6000\n")
        import_list(office, "customers", 4000)
        import_list(branch, "blacklist", 5500)
        self.assertRegex(self.join(branch, office, "--merge", code=1), "no space for blacklist.*raise counters.*resume")
        self.assertEnforced(branch)
        self.assertEqual(bill(branch), (120, 0))
        for node in office, branch:
            reconfigure(node, "counters = 6000", "")
        self.assertResumes(office, branch, 5500)

    @pytest.mark.full_suite
    def test_a_full_disk_stops_the_merge(self):
        disk = self.small_disk("48m")
        office, branch = self.site("office"), self.site("branch")
        former, branch.state = branch.state, os.path.join(disk, "state")
        reconfigure(branch, former, branch.state)
        self.stock(office, branch)
        import_list(branch, "blacklist", 14000, "x" * 240)
        branch.ctl("phone", "201", "--calls", "9", "--force")
        self.join(branch, office, "--merge", code=1, compares=False)
        filler = self.fill(disk)
        os.truncate(filler, os.path.getsize(filler) - 100000)
        self.assertRegex(self.join(branch, None, "--merge", "--force", code=1), "disk is full.*resume")
        self.make_room(filler)
        eventually(lambda: branch.ctl("remember", "space=yes", check=False).returncode == 0, 30, "the node writes")
        self.assertResumes(office, branch, 14000)


class ReservedNames(MergeTest):
    def test_clients_cannot_write_the_records_of_a_merge(self):
        port = free_port()
        office = self.site("office", api_settings(port))
        wait_serving(port)
        dial(office, "201")
        gap = "lost since=1 until=9999999999999 quota=* node=x"
        for verb, name in (("remember", f"tally.unmerged={gap}"), ("forget", "tally.unmerged"),
                           ("count", "tally.merging"), ("forget", "tally.merging")):
            self.assertEqual(call(office, verb, (name, "of=a")).variables["TALLY_STATUS"], "ERROR", (verb, name))
        for method, path, body in (("PUT", "notes/tally.unmerged/a", {"value": gap}),
                                   ("DELETE", "notes/tally.unmerged/a", None),
                                   ("DELETE", "quotas/tally.merging/a", None)):
            self.assertIn("is reserved", str(request(port, method, f"/v1/{path}", body).json), (method, path))
        self.assertEqual(call(office, "remember", (f"Tally.Unmerged={gap}", "of=a")).variables["TALLY_STATUS"], "FINAL")
        self.assertEqual(bill(office), (1, 0))

    def test_an_export_omits_the_note_that_an_import_would_refuse(self):
        office, branch = self.sites()
        self.join(branch, office, "--add")
        self.assertTrue(rows(branch, "notes tally.unmerged"))
        exported = branch.ctl("notes", "--format", "csv").stdout
        self.assertEqual(set(re.findall(r"tally\.\w+", exported)), {"tally.joined"})


class Alone(MergeTest):
    def test_the_manual_lets_a_removed_node_continue_alone_with_the_data_of_all_sites(self):
        office, branch = self.sites()
        self.join(branch, office, "--merge")
        office.ctl("cluster", "remove", "branch")
        branch.wait_problem("removed")
        branch.stop()
        command, = re.findall(r"(?m)^    (cd /var/lib/tally && rm .*)",
                              Path(ROOT, "deploy/docs/merging.md").read_text(encoding="utf-8"))
        run("sh", "-ec", command.replace("/var/lib/tally", branch.state))
        self.assertEnforced(branch.start())
        self.assertEqual((dial(branch, "401", 5), branch.hear()), ("allowed", (1, "PROVISIONAL")))
        self.assertEqual((bill(branch), bill(office)), ((125, 0), (120, 0)))
        branch.ctl("status")

        branch.ctl("forget", "barred", "--of", "0900*")
        invitation, = office.invite()
        self.assertIn("deletions", self.join(branch, None, invitation, "--merge", code=1))
        self.join(branch, None, invitation, "--drop")
        self.assertEnforced(branch)


class Settings(MergeTest):
    def differences(self, node):
        return re.findall(r"(?m)^(warning|differences) +((?:country|the time zone) is .*)", node.ctl("status").stdout)

    def test_nodes_state_differences_and_warn_only_of_a_missing_country(self):
        first, second = self.site("first"), self.timed_node("second", settings="# country")
        second.stop()
        second.env = dict(second.env, TZ="GMT0BST,M3.5.0/1,M10.5.0")
        self.assertRegex(self.join(second.start(), first), "warning: country.*tally.conf.*warning: the time zone")
        zone = "differences", "the time zone is UTC+00:00 on first; UTC+00:00/+01:00 on second"
        unset = "country is 49 on first; not set on second"
        eventually(lambda: self.differences(first) == [("warning", unset), zone])
        self.assertRegex(first.ctl("doctor", check=False).stdout, r"(?is)warn\w* +nodes +country.*ok +nodes +the time")

        second.wait_serving = lambda *_: second
        for old, new, expected in (("workers = 1", "workers = 0", [("differences", unset)]),
                                   ("# country", "country = 44", [("differences", unset.replace("not set", "44"))]),
                                   ("country = 44", "country = 49", [])):
            reconfigure(second, old, new)
            wait_in_sync(first, second)
            eventually(lambda lines=expected: self.differences(first) == [*lines, zone])
