"""Handovers and removals can be backdated, names corrected and removals undone, and each call follows its entry."""

import json
import subprocess
import time
from pathlib import Path

import pytest

from support.front_desk import FrontDesk
from support.harness import TALLYCTL, call, eventually
from support.http_api import token
from support.itemized_calls import meter
from support.merging_sites import rows
from support.releases import last_release_programs
from support.shifted_clock import DAY, HOUR, files_with
from support.timed_nodes import TimedTest, iso

FORMER = "(former user)"


def bill(node, *options):
    rows = map(json.loads, node.ctl("--json", "bill", "--labels", *options, check=False).stdout.splitlines())
    return [(row.get("label"), row["to_bill"]) for row in rows if row["type"] == "phone"]


class Timeline(TimedTest):
    def play(self, node, phone, *steps):
        """A number is a call of so many minutes, and a text has a command. {N} is the time before step N."""
        times = []
        for step in steps:
            times.append(iso(int(self.clock.now()) - 600))
            if isinstance(step, int):
                meter(node, phone, step, "minutes,per=month")
            else:
                command, *options = step.format(*times).split()
                node.ctl(*(("phone", phone, command) if command.startswith("--") else (command, phone)), *options)
            self.clock.elapse(HOUR)
        return times

    def test_each_call_follows_its_entry(self):
        node = self.timed_node("pbx")
        ann = "--label Ann", 1, 2, 4
        for phone, (steps, expected) in enumerate((
                ((*ann, "--label Ben --since {3}", 8), [("Ann", 3), ("Ben", 12)]),
                ((*ann, "--label Ben", "--label Ben --since {2}", "--label Ben --since {3}"), [("Ann", 3), ("Ben", 4)]),
                ((1, 2, "--label Ben --since {1}"), [(None, 1), ("Ben", 2)]),
                ((*ann, "--remove --since {3}", 8), [("Ann", 3), (FORMER, 4), (None, 8)]),
                ((*ann, "--remove", "--remove --since {3}"), [("Ann", 3), (FORMER, 4)]),
                ((*ann, "--remove --label Ben --since {3}", "check-out", "--label Bo --corrects Ben"),
                 [("Ann", 3), ("Bo", 4)]),
                (("--label Al", 1, "--remove --label Al", 2, "check-out", "--label Ken --corrects Al"),
                 [("Al", 1), ("Ken", 2)]),
                (("--label Bne", 1, "--remove --label Cy", 2, "--label Ben --at {1}", 4), [("Ben", 1), ("Cy", 6)]),
                (("--label Bne", 1, "--label Cy", 2, "--label Ben --corrects Bne", 4), [("Ben", 1), ("Cy", 6)]),
                (("--label Bne", 1, "--label Bn --at {1}", 2, "--label Ben --at {1}", 4), [("Ben", 7)]),
                ((*ann, "--remove --label Ben --since {3}", "check-out --undo", 8), [("Ann", 15)]),
                ((1, "--remove --label Ben", "check-out --undo", 2), [(None, 3)])), 201):
            with self.subTest(steps=steps):
                self.play(node, str(phone), *steps)
                self.assertEqual(bill(node, "--of", str(phone)), expected)

    def test_a_backdated_removal_splits_the_stay_too(self):
        node = self.timed_node("pbx")
        ann, to_ben = ("--label Ann", 1, 2, 4), "--remove --label Ben --since {3}"
        for phone, (steps, expected) in enumerate((
                ((*ann, to_ben, 8), [12, 3]),
                ((*ann, to_ben, 8, "check-out", 16, "check-out"), [0, 16, 12, 3]),
                ((*ann, to_ben, "check-out --undo", 8), [15]),
                ((*ann, to_ben, "check-out", "check-out --undo", 8), [12, 3]),
                ((*ann, "--remove --label Ben", "--label Ben --since {2}"), [6, 1]),
                ((*ann, to_ben, 8, "--label Ben --since {6}", 16), [16, 15]),
                ((*ann, "--remove", "--remove --since {3}"), [4, 3]),
                ((*ann, "--remove --label Ben --since {2}", "--remove --label Cy --since {3}"), [4, 2, 1]),
                ((*ann, "check-out", 8, "--remove --force", "--remove --since {2}"), [8, 0, 7]),
                (("check-out", 1, 2, 4, "--remove --force --since {3}"), [4, 3, 0]),
                ((*ann, "check-out", 8, "--remove --force --since {2}"), [8, 0, 7])), 201):
            with self.subTest(steps=steps):
                self.play(node, str(phone), *steps)
                stays = rows(node, f"stays {phone}")
                self.assertEqual([(stay["to_bill"], stay.get("warning")) for stay in stays],
                                 [(minutes, None) for minutes in expected])
                for stay in stays:
                    listed = rows(node, f"statement --of {phone} --stay {stay['id']}")
                    self.assertEqual(sum(row["amount"] for row in listed if row["type"] == "call"), stay["to_bill"])

    def test_a_check_out_right_after_a_backdated_removal_bills_the_next_users_calls(self):
        node = self.timed_node("pbx")
        times = self.play(node, "201", "--label Ann", 1, 2)
        node.ctl("phone", "201", "--remove", "--label", "Ben", "--since", times[2])
        self.assertIn("2 to bill", node.ctl("check-out", "201").stdout)
        self.assertEqual([stay["label"] for stay in rows(node, "stays 201 --labels")], ["Ben", "Ben", "Ann"])
        printed = node.ctl("bill")
        self.assertIn("check-outs have already billed 2", printed.stdout + printed.stderr)
        self.assertNotIn("changed", printed.stdout + printed.stderr)

    def test_a_backdated_removal_splits_an_account(self):
        node = self.timed_node("pbx")
        meter(node, "201", 1, "minutes,per=none")
        self.clock.elapse(HOUR)
        since = iso(int(self.clock.now()) - 600)
        meter(node, "201", 2, "minutes,per=none")
        node.ctl("phone", "201", "--remove", "--force", "--since", since)
        meter(node, "201", 4, "minutes,per=none")
        self.assertEqual([stay["to_bill"] for stay in rows(node, "stays 201")], [6, 1])

    def test_the_last_release_reads_a_backdated_removal_and_serves_todays_import(self):
        node = self.timed_node("pbx")
        self.play(node, "201", "--label Ann --minutes 50", 1, 2, "--remove --label Ben --since {2}", 4)
        node.stop()
        node.programs = last_release_programs()
        node.start()
        self.assertEqual([stay["to_bill"] for stay in rows(node, "stays 201")], [4, 3])
        staff = Path(self.folder, "staff.csv")
        staff.write_text("Extension,Name\n202,Cy\n", "ascii")
        subprocess.run([TALLYCTL, "-d", node.state, "notes", "phone-labels", "--import", staff, "--yes"], check=True,
                       timeout=60)
        self.assertEqual([row["value"] for row in rows(node, "notes phone-labels")], ["Ben", "Cy"])

    def test_a_wrong_time_or_name_changes_nothing(self):
        node = self.timed_node("pbx")
        times = self.play(node, "201", "--label Ann", 1, "--remove --label Ben", 2, "--label Cy", 4)
        for options, code, message in ((f"--label Cy --since {times[1]}", 1, "Ben would lose all its calls"),
                                       (f"--remove --since {times[1]}", 1, "would lose all its calls"),
                                       ("--label Di --corrects Ann", 1, "since its last removal"),
                                       ("--label Di --since 2099-01-01", 2, "a time that has passed"),
                                       (f"--at {times[1]}", 2, "requires --label"),
                                       ("--label --remove", 2, "--label needs a value")):
            done = node.ctl("phone", "201", *options.split(), check=False)
            self.assertEqual((done.returncode, message in done.stderr), (code, True), done.stderr)
        self.assertEqual(bill(node), [("Ann", 1), ("Ben", 2), ("Cy", 4)])

    def test_a_wrong_year_needs_force(self):
        node = self.timed_node("pbx")
        for phone, options in ("201", ()), ("202", ("--remove",)):
            self.play(node, phone, 1, "--label Ann", 2)
            handover = "phone", phone, *options, "--label", "Hal", "--since"
            done = node.ctl(*handover, "2036-11-02", check=False)
            self.assertEqual((done.returncode, "Check the year, or add --force" in done.stderr), (1, True), done.stderr)
            self.assertEqual(bill(node, "--of", phone), [("Ann", 3)])
            node.ctl(*handover, "2036-11-02", "--force")
            self.assertEqual(bill(node, "--of", phone), [("Hal", 3)])
        self.play(node, "203", 1, 2, "--label Ann", "--remove --label Hal --since {1}")
        self.assertEqual(bill(node, "--of", "203"), [("Ann", 1), ("Hal", 2)])

    def test_a_removal_that_is_repeated_with_an_earlier_time_moves_and_is_undone_at_once(self):
        node = self.timed_node("pbx")
        for phone, first in enumerate(("--label Cy --since {3}", "--label Cy --since {2}", "--label Cy", ""), 201):
            with self.subTest(first=first):
                phone = str(phone)
                times = self.play(node, phone, "--label Ann --minutes 100", 1, 2, 4, "lock", f"--remove {first}", 8,
                                  "--calls 5")
                node.ctl("phone", phone, "--remove", "--label", "Cy", "--since", times[2])
                self.assertEqual(bill(node, "--of", phone), [("Ann", 1), ("Cy", 14)])
                self.assertEqual([stay["to_bill"] for stay in rows(node, f"stays {phone}")], [14, 1])
                node.ctl("check-out", phone, "--undo")
                shown, = rows(node, f"phone {phone}")
                self.assertEqual((shown["state"], [each["max"] for each in shown["allowances"]]), ("locked", [100, 5]))
                self.assertEqual(bill(node, "--of", phone), [("Ann", 15)])
                self.assertEqual([stay["to_bill"] for stay in rows(node, f"stays {phone}")], [15])

    def test_a_phone_shows_the_stay_that_a_backdated_removal_has_begun(self):
        node = self.timed_node("pbx")
        for phone, steps in enumerate((("--remove --label Ida --since {2}",),
                                       ("check-out", "--remove --label Ida --since {2}"),
                                       ("--remove --label Ida --since {2}", "check-out", "check-out --undo")), 201):
            with self.subTest(steps=steps):
                self.play(node, str(phone), "--label Ann", 1, 2, *steps)
                shown, = rows(node, f"phone {phone}")
                self.assertEqual(shown["stay"]["left_ms"], rows(node, f"stays {phone}")[0]["from_ms"])
        self.assertRegex(node.ctl("phone", "201").stdout,
                         "(?s)No calls since its removal was entered\n.*stay +since 2037-11-02 10:(49|50)")

    def test_a_change_of_user_in_a_month_that_has_ended_asks_for_a_reprint(self):
        node = self.timed_node("pbx")
        self.play(node, "201", "--label Ann", 1)
        for command, warns in (("phone 201 --remove --label Ida --since 2037-11-01", False),
                               ("phone 201 --remove --label Ida --since 2037-10-25", True),
                               ("check-out 201 --undo", True),
                               ("phone 201 --remove --label Ida --since 2037-10-20", True),
                               ("phone 201 --label Ida --since 2037-10-15", True),
                               ("phone 201 --label Ida --since 2037-11-01", True),
                               ("phone 201 --label Ida --since 2037-11-02", False)):
            done = node.ctl(*command.split())
            self.assertEqual("Reprint the" in done.stdout + done.stderr, warns, command)

    def test_a_removal_that_was_dated_too_early_is_undone_instead_of_repeated(self):
        node = self.timed_node("pbx")
        for phone, label, successor in ("201", (), FORMER), ("202", ("--label", "Ben"), "Ben"):
            times = self.play(node, phone, "--label Ann", 1, 2, 4, f"--remove --since {{2}} {' '.join(label)}")
            again = "phone", phone, "--remove", "--since", times[3], *label
            self.assertIn("undo that removal", node.ctl(*again, check=False).stderr)
            node.ctl("check-out", phone, "--undo")
            node.ctl(*again)
            self.assertEqual(bill(node, "--of", phone), [("Ann", 3), (successor, 4)])

    def test_a_bill_without_labels_names_the_part_of_a_user_who_left_earlier(self):
        node = self.timed_node("pbx")
        times = self.play(node, "201", "--label Ann", 1, 2)
        self.assertIn("this month   1 minute,", node.ctl("phone", "201", "--remove", "--since", times[2]).stdout)
        row = json.loads(node.ctl("--json", "bill").stdout.splitlines()[0])
        self.assertEqual([each["to_bill"] for each in row["former_users"]], [1])
        self.assertIn("former user's part of this bill is 1 of the 3 minutes", row["warning"])
        self.assertIn("is locked", node.ctl("lock", "201").stdout)

    def test_a_removal_follows_the_handover_that_moves_it(self):
        node = self.timed_node("pbx")
        for phone, (steps, part) in enumerate((
                (("--remove --label Ben", "--label Ben --since {2}"), 1),
                (("--remove", "--label Ben --since {3}"), 3),
                (("--remove --label Ben --since {2}", "--label Ben --since {3}"), 3),
                (("--remove --label Ben --since {2}", 8, "--label Ben --since {6}", 16), 15),
                (("--remove --since {2}", "--label Ben --since {3}"), 1)), 201):
            with self.subTest(steps=steps):
                phone, steps = str(phone), ("--label Ann", 1, 2, 4, *steps)
                self.play(node, phone, *steps)
                row = json.loads(node.ctl("--json", "bill", "--of", phone).stdout.splitlines()[0])
                self.assertIn(f"former user's part of this bill is {part} of", row["warning"])
                self.assertEqual(bill(node, "--of", phone)[0], ("Ann", part))
                node.ctl("check-out", phone, "--undo")
                self.assertEqual(bill(node, "--of", phone), [("Ann", row["to_bill"])] if phone != "205"
                                 else [("Ann", 3), ("Ben", 4)])

    def test_a_handover_moves_a_removal_that_check_outs_have_followed(self):
        node = self.timed_node("pbx")
        for phone, (steps, part) in enumerate((
                (("--remove --label Ben", "check-out", "--label Ben --since {2}"), 1),
                (("--remove --label Ben", "check-out", "--label Ben --since {3}", 8, "check-out", "--remove"), 3),
                (("--remove --label Ben --since {2}", "check-out", "check-out --undo", "--label Ben --since {3}"), 3),
                (("--remove --since {2}", "check-out", "--label Ben --since {3}"), 1)), 201):
            with self.subTest(steps=steps):
                self.play(node, str(phone), "--label Ann", 1, 2, 4, *steps)
                row = json.loads(node.ctl("--json", "bill", "--of", str(phone)).stdout.splitlines()[0])
                self.assertEqual((row["former_users"][0]["to_bill"], bill(node, "--of", str(phone))[0]),
                                 (part, ("Ann", part)))

    def test_a_correction_renames_any_number_of_shifts(self):
        node = self.timed_node("pbx")
        for name in ("Bne", "Ann") * 20:
            call(node, "remember", (f"phone-labels={name}", "of=201"))
            self.clock.elapse(60)
            self.play(node, "201", 1)
        node.ctl("phone", "201", "--label", "Ben", "--corrects", "Bne")
        self.assertEqual(bill(node), [("Ben", 1), ("Ann", 1)] * 20)

    def test_a_label_never_expires(self):
        node = self.timed_node("pbx")
        staff = Path(self.folder, "staff.csv")
        staff.write_text(f"Extension,Name,Expires\n201,Ann,{iso(int(self.clock.now()) + DAY)[:10]}\n", "ascii")
        node.ctl("notes", "phone-labels", "--import", str(staff), "--yes")
        node.ctl("remember", "phone-labels=Ben", "--of", "202", "--for", "1h")
        self.clock.elapse(3 * DAY)
        for phone in "201", "202":
            self.play(node, phone, 1)
        self.assertEqual(bill(node), [("Ann", 1), ("Ben", 1)])

    def test_erasure_drops_a_corrected_label_with_its_calls_and_keeps_a_vacancy(self):
        node = self.timed_node("pbx", "[log]\nsegment-size = 1m\nkeep-time = 2d\nerase-history = yes\n")
        times = self.play(node, "201", "--label Ann-Lee", 1, "--label Bo-Ek", 2)
        node.ctl("phone", "201", "--label", "")
        for turn in range(3 * 11):
            if turn == 3 * 2:
                node.ctl("phone", "201", "--label", "Ann-Li", "--at", times[1])
            self.clock.elapse(8 * HOUR)
            call(node, "count", ("ticks",))
            eventually(lambda: not node.status()["busy"], 30, "the node is idle")
        self.assertEqual([files_with(node.state, name) for name in ("Ann-L", "Bo-Ek")], [[], []])
        self.play(node, "201", 4, "--label Cy", 8)
        self.assertEqual(bill(node), [(None, 4), ("Cy", 8)])


@pytest.mark.sanitized
class OverHttp(FrontDesk):
    tokens = token("desk", read="*", write="minutes outbound prepaid", history="*", correct="*")

    def call(self, minutes):
        """Returns a time between the previous call and this one."""
        before_ms = time.time_ns() // 1_000_000 + 1
        eventually(lambda: time.time_ns() // 1_000_000 > before_ms + 1)
        meter(self.server, "201", minutes, "minutes,per=month")
        return before_ms + 1

    def test_a_handover_is_backdated_and_a_name_corrected(self):
        path = "phone/label/correct?phone=201"
        self.ctl("phone 201 --label Ann")
        first, second, third = self.call(1), self.call(2), self.call(4)
        self.http("POST", path, {"label": "Bne", "since": second})
        self.http("POST", "phone/remove?phone=201", {"label": "Cy", "since": third})
        self.http("POST", path, {"label": "Ben", "at": second})
        self.assertEqual(self.http("POST", path, {"label": "Cy", "since": first}, 409)["type"], "displaces_label")
        self.http("POST", path, {"former_label": "Ben"}, 404)
        for body in {"label": "X"}, {"since": first}, {"label": "", "at": first}, {"label": "X", "since": "2099-01-01"}:
            self.http("POST", path, body, 400)
        self.assertEqual(bill(self.server), [("Ann", 1), ("Ben", 2), ("Cy", 4)])
        path, body = "phone/label/correct?phone=202", {"label": "Di", "since": "2020-01-01"}
        self.assertEqual(self.http("POST", path, body, 409)["type"], "too_old")
        self.assertEqual(self.http("POST", path, {**body, "force": True})["warnings"][0]["type"], "reprint")
        self.assert_described()

    def test_activity_has_a_removal_once_although_a_handover_has_moved_it(self):
        self.ctl("phone 201 --label Ann")
        self.call(1)
        second = self.call(2)
        self.ctl("phone 201 --remove --label Ben")
        self.http("POST", "phone/label/correct?phone=201", {"label": "Ben", "since": second})
        self.assertEqual([event["phone_change"]["action"] for event in self.http("GET", "events")["events"]
                          if "phone_change" in event], ["check-out"])

    def test_a_phone_without_a_label_has_none_to_give_to_its_earlier_calls(self):
        self.call(1)
        response = self.http("POST", "phone/label/correct?phone=201", {"former_label": "Ann"})
        self.assertEqual((response["changed"], [each["type"] for each in response["warnings"]]), (False, ["ignored"]))
        self.http("POST", "phone/label/correct?phone=201", {"former_label": "Ann", "label": ""}, 400)

    def test_the_undo_of_a_removal_needs_its_rights(self):
        self.call(1)
        self.ctl("phone 201 --remove --label Ben")
        self.assertEqual([self.phone("201", user=user)["stay"]["may_undo"] for user in ("desk", "boss")], [False, True])
        self.http("POST", "phone/check-out/undo?phone=201", code=403, user="desk")
        self.http("POST", "phone/check-out/undo?phone=201")
        self.assertEqual(bill(self.server), [(None, 1)])

    def test_a_room_with_minutes_to_bill_is_removed_only_by_force(self):
        self.ctl("check-out 201")
        self.call(7)
        self.assertIn("Check it out first", self.http("POST", "phone/remove?phone=201", code=409)["detail"])
        self.http("POST", "phone/remove?phone=201", {"force": True})
        self.assert_described()
