"""What a bill says about former users and about stays that were checked out."""

import json
from pathlib import Path

import pytest

from support.date_index import wait_indexed
from support.front_desk import FrontDesk
from support.itemized_calls import meter
from support.shifted_clock import DAY
from support.timed_nodes import TimedTest


def talk(node, phone, minutes, *credit):
    meter(node, phone, minutes, "minutes,per=month", *credit, route="national")


@pytest.mark.sanitized
class Parts(FrontDesk):
    def test_every_bill_gives_each_former_users_part(self):
        self.correct("201", "prepaid", -2, "paid")
        talk(self.server, "201", 2, "prepaid")
        talk(self.server, "201", 3)
        self.check_out("201")
        talk(self.server, "201", 4)
        for label, minutes in ("Bo", 10), ("Cy", 20):
            self.assertNotIn("warning", self.ctl(f"phone 201 --remove --label {label} --force"))
            talk(self.server, "201", minutes)
        talk(self.server, "202", 1)

        row, other = self.http("GET", "bill?month=this")["rows"]
        self.assertEqual([(each["minutes"], each["to_bill"]) for each in row["former_users"]], [(9, 7), (10, 10)])
        self.assertEqual((row["warning"].count("former user's part"), other.keys() & {"former_users", "warning"}),
                         (2, set()))
        first, second = (each["removed_ms"] for each in row["former_users"])
        stays = self.http("GET", "phone/stays?phone=201")["stays"]
        self.assertEqual([each.get("removed_ms") for each in stays], [None, second, first, first])
        for command in "bill", "statement":
            former, current = (self.ctl(f"{command} --of 201 --labels --stay {stay}")
                               for stay in (stays[-1]["id"], "this"))
            self.assertEqual([("(former user)" in text, "Cy" in text) for text in (former, current)],
                             [(True, False), (False, True)])
            self.assertNotIn("warning", former)
        self.assert_described()

    def test_a_bill_says_how_much_was_on_check_outs_which_a_removal_is_not(self):
        self.assertIsNone(self.http("GET", "bill?month=this")["checked_out"])
        for phone, minutes in ("201", 3), ("202", 5), ("203", 7), ("204", 11):
            talk(self.server, phone, minutes)
        for command in "check-out 201", "check-out 202", "phone 203 --remove", "check-out 204", "check-out 204 --undo":
            self.ctl(command)
        talk(self.server, "201", 100)
        self.assertEqual(self.http("GET", "bill?month=this")["checked_out"], {
            "minutes": 8, "to_bill": 8,
            "rows": [{"of": "201", "minutes": 3, "to_bill": 3}, {"of": "202", "minutes": 5, "to_bill": 5}]})
        self.assertIn("check-outs have already billed 8 of the 126 minutes to bill\n", self.ctl("bill"))
        self.assertNotIn("check-outs", self.ctl("bill --of 203"))
        self.assert_described()

    def test_the_parts_have_charges_only_where_the_bill_has(self):
        self.ctl("price national 0.10 EUR")
        talk(self.server, "201", 3)
        self.check_out("201")
        self.ctl("price national 0.25 EUR")
        talk(self.server, "201", 2)
        self.ctl("phone 201 --remove --force")
        talk(self.server, "201", 4)
        self.assertRegex(self.ctl("bill --prices"),
                         r"(?s)1\.80.*or 0\.30 EUR")
        self.assertNotIn("EUR", self.ctl("bill --format csv"))
        bill = self.http("GET", "bill?month=this&prices=true")
        self.assertEqual((bill["checked_out"]["charge"], bill["rows"][0]["former_users"][0]["charge"]),
                         ("0.30", "0.80"))
        itemized = self.http("GET", "statements/minutes?of=201&month=this&prices=true")["bill"]
        for member in "charge", "former_users":
            self.assertEqual(itemized.get(member), bill["rows"][0][member])
        self.assert_described()

    def test_an_undone_removal_leaves_no_former_user(self):
        talk(self.server, "201", 3)
        self.ctl("phone 201 --remove")
        self.ctl("check-out 201 --undo")
        self.assertNotIn("former", self.ctl("--json bill --labels"))


class LaterMonth(TimedTest):
    def test_a_months_bill_knows_of_a_removal_and_a_check_out_many_segments_later(self):
        node = self.timed_node("pbx", "[log]\nsegment-size = 1m\nkeep-time = 70d\n")
        talk(node, "201", 7)
        talk(node, "202", 5)
        self.clock.set(self.clock.now() + 27 * DAY)
        for _ in range(4):
            self.clock.set(self.clock.now() + 3 * DAY)
            node.log_other_traffic(4000)
        node.ctl("phone", "201", "--remove", "--label", "Bo", "--force")  # Its only total has expired.
        node.ctl("check-out", "202")
        talk(node, "201", 2)
        node.ctl("checkpoint")  # Without one, every query reads the whole log.
        november, december = (node.ctl("--json", "bill", "--month", month) for month in ("2037-11", "2037-12"))
        self.assertEqual(json.loads(november.stdout.splitlines()[0])["former_users"][0]["to_bill"], 7)
        self.assertIn("billed 5 of the 12", november.stderr)
        self.assertEqual((december.stderr, json.loads(december.stdout.splitlines()[0])["to_bill"]), ("", 2))

    def test_an_old_bill_knows_of_check_outs_in_the_part_of_the_log_that_it_does_not_read(self):
        node = self.timed_node("pbx", "[log]\nsegment-size = 1m\nkeep-time = 700d\n")
        for phone, minutes in ("201", 1), ("202", 2), ("203", 4), ("204", 8), ("205", 16):
            talk(node, phone, minutes)
        for month in range(8):
            self.clock.set(self.clock.now() + 30 * DAY)
            node.log_other_traffic(4000)
            for phone in {0: ["201"], 5: ["201", "202", "203"], 6: ["202"], 7: ["203", "204"]}.get(month, []):
                talk(node, phone, 100)
                node.ctl("check-out", phone)
        for phone in "203", "204":
            node.ctl("check-out", phone, "--undo")
        node.ctl("checkpoint")
        self.assertIn("billed 7 of the 31 minutes", node.ctl("bill", "--month", "2037-11").stderr)
        for phone in "202", "205":
            node.ctl("phone", phone, "--remove", "--force")
        node.ctl("check-out", "205")
        self.assertIn("billed 7 of the 31 minutes", node.ctl("bill", "--month", "2037-11").stderr)


class DamagedLog(TimedTest):
    def test_damage_in_a_later_month_leaves_the_bill_with_a_warning(self):
        node = self.timed_node("pbx", "[log]\nsegment-size = 1m\nkeep-time = 70d\n")
        talk(node, "201", 7)
        node.ctl("check-out", "201")
        self.clock.set(self.clock.now() + 27 * DAY)
        for _ in range(4):
            self.clock.set(self.clock.now() + 3 * DAY)
            node.log_other_traffic(4000)
        for phone in "202", "to-damage", "202":
            talk(node, phone, 1)
        node.log_other_traffic(4000)
        node.ctl("checkpoint")  # Without one, every query reads the whole log.
        wait_indexed(node)
        commands = [(*command.split(), "--month", "2037-11")
                    for command in ("bill", "statement minutes", "statement minutes --of 201")]
        intact = [node.ctl(*command).stdout for command in commands]
        path, = (path for path in Path(node.state, "log").glob("*.log") if b"to-damage" in path.read_bytes())
        with path.open("r+b") as segment:
            segment.seek(path.read_bytes().index(b"to-damage"))
            segment.write(b"damaged")
        results = [node.ctl(*command) for command in commands]
        self.assertEqual([result.stdout for result in results], intact)
        self.assertRegex(results[0].stderr, "check-outs and removals.*run tallyctl fsck")

    def test_a_statement_of_minutes_still_advises_fsck(self):
        node = self.timed_node("pbx", "[log]\nsegment-size = 1m\n")
        talk(node, "201", 7)
        node.log_other_traffic(4000)
        node.stop()
        with min(Path(node.state, "log").glob("*.log")).open("r+b") as segment:
            segment.seek(200000)
            segment.write(b"damage" * 10)
        result = node.ctl("statement", "minutes", "--month", "this", check=False)
        self.assertEqual((result.returncode, result.stderr.count("run tallyctl fsck for details")), (1, 1))
