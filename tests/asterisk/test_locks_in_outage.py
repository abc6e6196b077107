"""Locks and barred routes hold while the node is stopped or frozen, by the file in which it lists its locks."""

import os
import re
import shutil
import signal
from pathlib import Path

import pytest

from support.asterisk.metered_office import number_on
from support.asterisk.rules_office import FORBIDDEN, LISTED, LOCKED, PlainOffice, RulesTest
from support.asterisk.softphones import OK
from support.fraud_budget import use_minutes
from support.phones import lock

HOME, ABROAD = "0305550100", "00442079460104"
NAMED = "exten => _8XXX.,1,Set(TALLY_PAYER=${PAYER})\n same => n,Goto(from-internal,${EXTEN:1},1)\n"


class Shared:
    def setUp(self):
        super().setUp()
        self.share_lock_file(self.node_)

    def use(self, custom="", **settings):
        """A reload keeps the globals of earlier tests."""
        super().use(custom, **dict.fromkeys(("TALLY_BARRED_ROUTES", "TALLY_FRAUD_CAP", "TALLY_PREPAID"), "") | settings)

    def share_lock_file(self, node):
        """Lets Asterisk, which runs in a chroot, see the file under the node's path."""
        directory, inner = f"{node.state}.locks", self.office.pbx.chroot + node.folder
        os.makedirs(f"{inner}/state.locks")
        self.addCleanup(shutil.rmtree, self.office.pbx.chroot + self.folder, ignore_errors=True)
        node.stop()
        shutil.rmtree(directory)
        os.symlink(f"{inner}/state.locks", directory)
        node.start()

    def freeze(self):
        self.ami.action("Setvar", Variable="TALLY_TIMEOUT", Value="0.5")
        self.node_.signal_all(signal.SIGSTOP)

    def assertNoDialplanWarning(self):
        self.assertNotRegex(self.office.pbx.flush_log()[self.log_start:], r"(WARNING|ERROR)\S* (func_|ast_expr|pbx_f)")

    def test_locked_phones_reach_only_emergency_numbers_with_the_node_up_frozen_and_stopped(self):
        self.use(TALLY_FRAUD_CAP=f"30,for=1h,route={self.abroad}")
        use_minutes(self.node_, "101", 480)
        self.assertEqual(self.refusal("101", ABROAD), LOCKED)
        self.node_.ctl("lock", "102", "--force")
        lock(self.node_, "103")
        self.node_.ctl("unlock", "103")
        # FreePBX 16 applies the rules in a Macro(), where a request has no timeout; see freepbx.md.
        freezes = () if self.release == 16 else (self.freeze,)
        for outage in lambda: None, *freezes, self.node_.kill:
            outage()
            for phone in "101", "102":
                self.assertEqual(self.refusal(phone), LOCKED)
                self.connects(phone, self.emergency)
            self.assertNotEqual(self.office["103"].call(f"*102*{number_on(0)}").result(), OK)
            self.connects("103")
        self.assertNoDialplanWarning()

    def test_barred_routes_apply_without_the_node(self):
        self.use(TALLY_BARRED_ROUTES=self.abroad)
        self.node_.stop()
        self.assertEqual(self.refusal("101", ABROAD), LISTED)
        self.connects("101", HOME)
        self.assertNoDialplanWarning()


class OnFreepbx(Shared, RulesTest):
    abroad, emergency = "3", "11200"

    def test_a_deleted_extension_keeps_its_lock_and_its_need_for_credit_until_apply_config(self):
        self.use("[ext-local]\nexten => 105,1,NoOp()\nexten => 106,1,NoOp()\n", TALLY_PREPAID="106")
        lock(self.node_, "105")
        for phone in "105", "106":
            for key, value in (f"DEVICE {phone}/user", phone), (f"AMPUSER {phone}/device", phone):
                self.ami.cli(f"database del {key}")
                self.addCleanup(self.ami.cli, f"database put {key} {value}")
        self.assertEqual([self.refusal("105"), self.refusal("106")], [LOCKED, "vm-youhave vm-no minutes"])


@pytest.mark.long
class OnFreepbx16(OnFreepbx):
    release = 16


class OnAsterisk(Shared, RulesTest):
    office_type, abroad, emergency = PlainOffice, "abroad", "112"

    def is_refused(self, payer):
        self.ami.action("Setvar", Variable="PAYER", Value=payer)
        call = self.office["108"].call("8" + number_on(0))
        status = call.result()
        self.assertIn(status, (OK, FORBIDDEN))
        if status == OK:
            call.hang_up()
        return status == FORBIDDEN

    def test_the_file_matches_the_same_names_as_the_node(self):
        self.use(NAMED, TALLY_MONTHLY_CALLS="unlimited")
        for phone in "0305550199", "Desk", "R&D", "201":
            lock(self.node_, phone)
        self.node_.ctl("lock", "Lobby", "--force")
        names = {"0305550199": True, "+49305550199": True, "0049305550199": True, "030-5550199": True, "Desk": True,
                 "LOBBY": True, "R&D": True, "305550199": False, "desk": False, "2-01": False}
        self.assertEqual({name: self.is_refused(name) for name in names}, names)
        self.node_.stop()
        self.assertEqual({name: self.is_refused(name) for name in names}, names)
        self.assertNoDialplanWarning()

    def test_a_missing_empty_truncated_or_expired_file_refuses_nobody(self):
        self.use(TALLY_MONTHLY_CALLS="unlimited")
        lock(self.node_, "101")
        self.assertEqual(self.refusal("101"), LOCKED)
        self.node_.stop()
        file = Path(f"{self.node_.state}.locks", "locks.conf")
        text = file.read_text()
        for damaged in ("", text.partition("[end]")[0], text[:-3],
                        re.sub(r"\d{10}", lambda expiry: str(int(expiry[0]) - 72 * 3600), text)):
            file.write_text(damaged)
            self.connects("101")
        file.write_text(text)
        self.assertEqual(self.refusal("101"), LOCKED)
        os.remove(file)
        self.connects("101")

    def test_asterisk_finds_the_file_of_its_own_node_even_after_it_has_lost_its_globals(self):
        other = self.node("other", scripts="", workers=1).start()
        self.share_lock_file(other)
        for node, phone in (self.node_, "101"), (other, "102"):
            self.office.use(node, TALLY_MONTHLY_CALLS="unlimited")
            lock(node, phone)
            self.assertEqual(self.refusal(phone), LOCKED)
            node.stop()
        self.use(TALLY_MONTHLY_CALLS="unlimited")
        for name in re.findall(r"TALLY_LOCKS_\w+", self.ami.cli("dialplan show globals")):
            self.ami.action("Setvar", Variable=name, Value="")
        self.assertEqual(self.refusal("101"), LOCKED)
        self.connects("102")

    def test_a_global_names_the_file_of_a_node_that_has_not_announced_it(self):
        lock(self.node_, "101")
        self.node_.stop()
        self.addCleanup(self.ami.action, "Setvar", Variable="TALLY_LOCK_FILE", Value="")
        self.use(TALLY_MONTHLY_CALLS="unlimited", TALLY_LOCK_FILE=f"{self.node_.state}.locks/locks.conf")
        self.assertEqual(self.refusal("101"), LOCKED)
        self.connects("102")
