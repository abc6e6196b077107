"""Version 0.6.0 ignores the phones' notes, but keeps and replicates them."""

import os
import signal

import pytest

from support.cluster import Cluster
from support.front_desk import wait_for_terms
from support.harness import BIN, TALLYCTL, avoid_midnight, eventually, run
from support.phones import describe, dial_out
from support.releases import WITH_RULES, programs_of

RULES = {"MONTHLY_MINUTES": "500"}


@pytest.mark.cluster
class BesideRelease(Cluster):
    def restart(self, member, programs):
        member.stop()
        member.programs = programs
        self.wait_counting(member.start(), 60)

    def test_the_release_works_as_a_peer_and_opens_the_state(self):
        programs = programs_of(WITH_RULES)
        avoid_midnight()
        new, old = members = self.cluster(2, start=False)
        old.programs = programs
        self.acquainted(members)
        dial_out(new, "201", RULES, 30)
        dial_out(old, "201", RULES, 10)
        wait_for_terms(new, "201")
        eventually(lambda: describe(new, "201")["summary"] == "460 minutes left", 60, "both calls have arrived")
        for command in "check-out 201", "lock 201", "phone 201 --minutes 20":
            new.ctl(*command.split())
        notes = new.ctl("notes", "TALLY_*").stdout
        eventually(lambda: old.read("notes").stdout == notes, 60, "the release has the notes")
        self.assertEqual([dial_out(node, "201", RULES, 5) for node in members], ["locked", "allowed"])
        old.ctl("count", "toll-fraud", "--of", "202", "--for", "3650d")
        run(TALLYCTL, "-d", old.state, "unlock", "202")

        self.restart(new, programs)
        self.assertEqual(new.read("notes").stdout, notes)
        new.ctl("verify")
        self.restart(old, BIN)
        self.assertEqual(dial_out(old, "201", RULES), "locked")
        old.ctl("unlock", "201")
        self.assertEqual(describe(old, "201")["summary"], "15 minutes left")
        self.assertIn("40 to bill", old.ctl("statement", "--of", "201", "--stay", "last", check=False).stdout)

        os.kill(new.state_pid(), signal.SIGSTOP)
        self.assertRegex(old.ctl("check-out", "201").stdout, r"(?s)\(PROVISIONAL\).* 5 to bill")
