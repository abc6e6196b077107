"""tallyctl doctor checks the setting of the tone that precedes a cut-off."""

from support.asterisk.doctor_office import DoctorTest
from support.asterisk.rules_office import PlainOffice


class Tone(DoctorTest):
    office_type = PlainOffice

    def test_only_an_invalid_or_misspelled_setting_gets_a_warning(self):
        for value, expected in ("", "^$"), ("30s", "^warn TALLY_WARNING_TONE=30s is invalid.*$"), ('"30"', "^$"):
            self.use(TALLY_PREPAID=201, TALLY_WARNING_TONE=value)
            self.assertRegex(self.findings("tone", "rules"), expected)
        self.assertEqual(self.doctor("tone"), "ok warning tone: 30 s before a cut-off")
        self.use(TALLY_PREPAID=201, TALLY_WARN_TONE=30)
        self.assertRegex(self.findings("rules"), "^warn TALLY_WARN_TONE=30 is not a setting.* an empty value.*$")
