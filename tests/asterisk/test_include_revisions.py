"""The last release's include files and node work with today's. Older files are reported, and do no harm to calls."""

import json
import os

import pytest

from support.asterisk.doctor_office import DoctorTest
from support.asterisk.include_files import mixes, released
from support.asterisk.one_asterisk import run_doctor
from support.asterisk.pbx import BASE_INCLUDE, FREEPBX_INCLUDE, OVERRIDE_INCLUDE
from support.asterisk.rules_office import FORBIDDEN, LISTED, LOCKED, NO_CALLS, NO_MINUTES, PlainOffice
from support.asterisk.softphones import OK
from support.harness import eventually
from support.releases import last_release_programs

HOME, PREMIUM = "0305550100", "09005550100"
MODULE_INCLUDE = "extensions_tally_freepbx_module.conf"
TOO_OLD = {"0.2.0": "e9fd1fdf5273", "0.3.0": "ce8e61776a12", "0.4.0": "7d2c6066480d", "0.5.0": "d5495a8b574b",
           "0.9.0": "e30b8bc011d2", "0.11.0": "305c5200dda7"}
RULES = {"TALLY_BARRED": "barred", "TALLY_MONTHLY_MINUTES": "5,103=0", "TALLY_MONTHLY_CALLS": "50,104=0",
         "TALLY_PREPAID": "201,202", "TALLY_FRAUD_CAP": "50,for=1h", "TALLY_BILL_NUMBERS": "yes"}


class RevisionTest(DoctorTest):
    limits = {}

    def load(self, includes, **settings):
        # A reload keeps the global of an earlier file, and the oldest files do not set it.
        self.ami.cli('dialplan set global TALLY_REVISION ""')
        self.use(includes=includes, **RULES | self.limits | settings)

    def run_doctor(self, *program):
        return run_doctor(self.node_, self.folder, self.office.pbx.chroot, self.office.pbx.ami_port, *program)

    def failed_checks(self):
        """Returns the checks that decide doctor's exit code. The test machine's clock need not be synchronized."""
        return {line["check"] for line in map(json.loads, self.run_doctor().stdout.splitlines())
                if not line["ok"]} - {"clock"}

    def wait_warning(self, text):
        eventually(lambda: text in "\n".join(self.warnings()), 20, f"status shows '{text}'")


class Supported:
    def assertRulesApply(self, includes, site):
        """The allowance of 105 lifts the maximum in the settings."""
        self.node_.ctl("remember", "barred=yes", "--of", "0900*")
        self.node_.ctl("add", "prepaid", "-5", "--of", f"{site}202", "--reason", "payment")
        self.node_.ctl("lock", f"{site}102", "--force")
        self.node_.ctl("phone", f"{site}105", "--minutes", "9", "--force")
        self.load(includes, TALLY_SITE=site, TALLY_MONTHLY_MINUTES="5,103=0,105=0")
        for phone, number in ("101", HOME), ("105", HOME), ("202", HOME), ("102", "112"):
            self.connects(phone, number)
        expected = {("101", PREMIUM): LISTED, ("102", HOME): LOCKED, ("103", HOME): NO_MINUTES,
                    ("104", HOME): NO_CALLS, ("201", HOME): NO_MINUTES}
        self.assertEqual({call: self.refusal(*call) for call in expected}, expected, includes)
        self.office.wait_idle()
        self.assertEqual(self.node_.ctl("get", "prepaid", "--of", f"{site}202").stdout, "-4\n")
        self.assertEqual(self.node_.ctl("get", "minutes", "--of", f"{site}101", "--per", "month").stdout, "1\n")
        self.assertQuiet()

    def test_current_files_get_no_advice(self):
        self.assertRulesApply(self.includes, "")
        self.assertEqual(self.findings("versions"), "")

    def test_the_last_releases_files_work_and_doctor_only_advises_the_reload(self):
        for includes, site in zip(self.mixes(), ("a-", "b-", "")):
            self.assertRulesApply(includes, site)
            self.node_.ctl("status")
            self.assertEqual([line.partition(" is from an earlier release, but still works: ")[0]
                              for line in self.findings("versions").splitlines()],
                             [f"warn the loaded {os.path.basename(path)}" for path in includes if os.path.isabs(path)])
            self.assertNotIn("FAIL", self.findings())

    def test_the_last_releases_doctor_reads_current_files(self):
        """test_admission.py has the calls at that release's node."""
        self.node_.stop()
        self.node_.programs = programs = last_release_programs()
        self.node_.start()
        self.load(self.includes, TALLY_SITE="b-")
        done = self.run_doctor(os.path.join(programs, "tallyctl"))
        self.assertIn("prefix of the phones: b-", done.stdout)
        self.assertNotRegex(done.stdout, "is from an earlier release|is older than")


class OnAsterisk(Supported, RevisionTest):
    office_type, includes = PlainOffice, [BASE_INCLUDE]

    def mixes(self):
        return [[released()]]

    def test_an_old_file_is_reported(self):
        self.load([released(commit=TOO_OLD["0.11.0"])])
        self.connects("101")
        self.assertRegex(self.findings("versions"), "^FAIL the loaded extensions_tally.conf is older than 0.12.0.*$")
        self.wait_warning("extensions_tally.conf is older than 0.12.0")

    def test_a_dialplan_without_include_files_has_no_revision_to_report(self):
        self.office.pbx.use(self.node_, "[from-internal]\nexten => 71,1,AGI(${TALLY}/count,calls)\n same => n,Busy()\n",
                            [], TALLY=f"agi://127.0.0.1:{self.node_.port}", TALLY_REVISION="")
        self.office["101"].call("71").result()
        self.assertEqual((self.node_.total("calls"), self.findings("versions"), self.warnings()), (1, "", []))


class OnFreepbx(Supported, RevisionTest):
    includes, mixes = (BASE_INCLUDE, FREEPBX_INCLUDE), staticmethod(mixes)
    limits = {"TALLY_LIMIT_1": "carrier=30"}

    def outcomes(self):
        """Returns the results of an ordinary, an unpaid and an emergency call. A call that loops has none."""
        results = []
        for phone, number in ("101", HOME), ("201", HOME), ("201", "112"):
            results.append((call := self.office[phone].call(number)).result())
            if results[-1] == OK:
                call.hang_up()
        self.office.wait_idle()
        return results

    def assertReported(self, includes, name, unpaid):
        self.node_.stop()
        self.node_.start()
        self.load(includes)
        self.assertEqual(self.outcomes(), [OK, unpaid, OK], includes)
        self.assertRegex(self.findings("versions"), f"^FAIL the loaded {name} is older than 0.12.0.*$")

    def test_with_an_old_base_file_doctor_fails_status_warns_and_calls_connect(self):
        for version in "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.11.0":
            self.assertReported((released(commit=TOO_OLD[version]), FREEPBX_INCLUDE), BASE_INCLUDE, FORBIDDEN)
            # In the macros of FreePBX 16, the guard for tally-request cannot send its warning.
            if (version, self.release) != ("0.2.0", 16):
                self.wait_warning("extensions_tally.conf is older than")

    def test_with_an_old_copy_of_the_freepbx_file_doctor_fails_and_calls_connect(self):
        for version, unpaid in ("0.3.0", OK), ("0.5.0", FORBIDDEN), ("0.9.0", FORBIDDEN):
            self.assertReported((BASE_INCLUDE, released(FREEPBX_INCLUDE, TOO_OLD[version])), FREEPBX_INCLUDE, unpaid)

    def test_doctor_names_the_file_that_is_outdated(self):
        for name, version in (FREEPBX_INCLUDE, "0.11.0"), (MODULE_INCLUDE, "0.11.0"), (OVERRIDE_INCLUDE, "0.5.0"):
            for path, finding in ((released(name, TOO_OLD[version]), f"^FAIL the loaded {name} is older than.*$"),
                                  (released(name), f"^warn the loaded {name} is from an earlier release.*$"),
                                  (name, "^$")):
                if name == OVERRIDE_INCLUDE:
                    self.load(self.includes, override=path)
                else:
                    self.load((BASE_INCLUDE, path))
                self.assertRegex(self.findings("versions"), finding)

    def test_no_check_of_doctor_fails_for_the_last_releases_files(self):
        self.load((released(), released(FREEPBX_INCLUDE)), override=released(OVERRIDE_INCLUDE))
        self.assertEqual((self.findings("versions").count("still works"), self.failed_checks()), (3, set()))


class SplitRequest(RevisionTest):
    office_type = PlainOffice

    def test_a_request_of_which_an_old_file_sends_a_part_or_hides_the_line_changes_nothing(self):
        route = ('exten => 71,1,Gosub(tally-request,s,1("remember,"note=a,b",of=agi_extension"))\n'
                 ' same => n,Hangup(${IF($["${TALLY_STATUS}" = "ERROR"]?21:17)})\n')
        for version in "0.3.0", "0.4.0":
            self.use(route, includes=[released(commit=TOO_OLD[version])])
            self.assertEqual(self.office["101"].call("71").result(), FORBIDDEN)
        self.assertEqual(self.node_.ctl("--json", "notes").stdout, "")


@pytest.mark.long
class OnAsterisk16(OnAsterisk):
    release = 16


@pytest.mark.long
class OnFreepbx16(OnFreepbx):
    release = 16
