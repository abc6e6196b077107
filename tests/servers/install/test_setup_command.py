"""/usr/share/tally/setup.sh sets a node up for a country, and configure.sh keeps that country's table installed."""

import os
import re
import subprocess
from pathlib import Path

from support.asterisk.countries import TABLES, emergency_numbers, header
from support.documents import text_of
from support.harness import BIN, ServerTest, seconds
from support.installed_scripts import DEPLOY, install_scripts, printed_blocks


class SetupCommand(ServerTest):
    def setUp(self):
        super().setUp()
        self.etc = Path(self.folder, "tally")
        self.share = install_scripts(self.folder, self.etc)
        self.conf, self.include = self.etc / "tally.conf", self.etc / "extensions_tally.conf"
        self.systemctl = Path(self.folder, "systemctl.log")
        self.etc.mkdir()
        self.conf.write_text(text_of("deploy/tally.conf").replace("user = tally", "").replace(":4573", ":5000")
                             .replace("/var/lib/tally", "state"))
        self.stand_in("systemctl", f'echo "$*" >>{self.systemctl}')
        self.stand_in("id", "echo 0")
        self.stand_in("asterisk", f"echo asterisk >>{self.systemctl}")
        self.run_script("configure.sh")

    def stand_in(self, name, code):
        path = Path(self.folder, "bin", name)
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"#!/bin/sh\n{code}\n")
        path.chmod(0o755)

    def run_script(self, name, *arguments, code=0):
        done = subprocess.run([self.share / name, *arguments], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, timeout=seconds(60),
                              env=os.environ | {"PATH": f"{self.folder}/bin:{BIN}:{os.environ['PATH']}"})
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def set_up(self, *arguments, code=0):
        return self.run_script("setup.sh", *arguments, code=code)

    def files(self):
        return {path.name: path.read_bytes() for path in self.etc.iterdir()}

    def settings(self):
        return dict(re.findall(r"(?m)^(country|keep-time) = (\w+)", self.conf.read_text()))

    def installed_tables(self):
        return [country for country, path in TABLES.items() if path.read_text() in self.include.read_text()]

    def test_it_completes_the_shipped_files_and_is_safe_to_repeat(self):
        first = self.set_up("de")
        self.assertEqual((self.settings(), self.installed_tables()), ({"country": "49"}, ["DE"]))
        self.assertIn("\nTALLY=agi://127.0.0.1:5000\n", self.include.read_text())
        self.assertEqual(self.systemctl.read_text().splitlines(),
                         ["--quiet is-active tally.service", "reload tally.service"])
        files = self.files()
        self.assertEqual(printed_blocks(self.set_up("DE")), printed_blocks(first))
        self.assertEqual(self.files(), files)

    def install_in(self, zone):
        """Repeats the first installation on a machine in that time zone."""
        self.conf.write_text(re.sub(r"(?m)^(country|allow-user) = (\w+).*", r"#\1 = \2", self.conf.read_text()))
        self.include.unlink()
        Path(self.folder, "etc/localtime").unlink(missing_ok=True)
        Path(self.folder, "etc/localtime").symlink_to(f"/usr/share/zoneinfo/{zone}")
        return self.run_script("configure.sh")

    def test_only_a_first_installation_guesses_the_country_and_limits_the_users(self):
        self.assertIn("guessed country = 421", self.install_in("Europe/Bratislava"))
        self.assertEqual(re.findall(r"(?m)^allow-user = (.*)", self.conf.read_text()), ["asterisk"])
        for zone, code in ("US/Eastern", "1"), ("Asia/Calcutta", "91"), ("posix/Europe/Kiev", "380"):
            self.assertIn(f"guessed country = {code} ", self.install_in(zone))
        for zone in "Etc/UTC", "CET", "Iceland":
            self.install_in(zone)
            self.assertEqual(self.settings(), {})
        self.install_in("Europe/Berlin")
        self.conf.write_text(before := re.sub(r"(?m)^(country|allow-user) = .*", "", self.conf.read_text()))
        self.run_script("configure.sh")
        self.assertEqual(self.conf.read_text(), before)

    def test_it_replaces_a_guess_until_a_phone_number_is_stored(self):
        node = self.node(node="country = 49", workers=1, state=str(self.etc / "state")).start()
        for key, expected in ("201", "43"), ("030 1234567", "49"):
            node.ctl("remember", "vip=1", "--of", key)
            state = self.etc / "state"
            state.rename(aside := self.etc / "aside")
            self.install_in("Europe/Berlin")
            aside.rename(state)
            self.assertEqual("Warning" in self.set_up("AT"), expected == "49")
            self.assertEqual(self.settings(), {"country": expected})

    def test_it_keeps_the_administrators_settings(self):
        self.conf.write_bytes(self.conf.read_bytes() + b"[node]\r\ncountry = 43\r\n[log]\r\nkeep-time = 400d\r\n")
        before = self.conf.read_bytes()
        self.assertRegex(self.set_up("DE"), r"keeps country = 43\b")
        self.assertEqual((self.conf.read_bytes(), self.installed_tables()), (before, ["DE"]))

    def test_it_ends_with_a_warning_while_the_setting_names_another_country(self):
        self.assertNotIn("Warning", self.set_up("AU"))
        self.assertRegex(self.set_up("AT"), r"\nWarning: .* has country = 61, .* 43\b.*\n.*\n$")
        self.conf.write_text(self.conf.read_text().replace("country = 61", "country = +43"))
        self.assertNotIn("Warning", self.set_up("AT"))

    def test_it_says_to_edit_a_route_that_already_has_the_rules(self):
        """A second Gosub() with another name would count each call twice."""
        for country, name in ("NL", "${ROUTE}"), ("DE", "auto"):
            self.assertIn(f"already calls tally-rules, add no second call: change its name to {name}",
                          self.set_up(country))

    def test_it_prints_each_tables_emergency_numbers_with_and_without_an_outside_line_digit(self):
        for country in TABLES:
            with self.subTest(country):
                output, numbers = self.set_up(country), emergency_numbers(country)
                digit = "9" if header(country, "code") in ("1", "44") else "0"
                self.assertIn(f"{country}: {' '.join(numbers)}\nCheck that", output)
                self.assertEqual(re.findall(r"exten => (\d+),1,Goto\(emergency-trunk,(\d+),1\)", output),
                                 [(prefix + number, number) for prefix in ("", digit) for number in numbers] +
                                 [("933", "933"), ("1911", "911"), ("9933", "933"), ("91911", "911")] *
                                 (country in ("US", "CA")))
                self.assertEqual(self.installed_tables(), [country])
        self.assertIn("exten => 8112,", self.set_up("--line", "8", "DE"))
        self.assertIn("numbers of GB:", self.set_up("uk"))

    def test_an_upgrade_installs_the_corrected_table_and_an_edited_table_is_kept(self):
        self.set_up("DE")
        self.include.write_text(self.include.read_text().replace("\nTALLY=agi://127.0.0.1:5000", "\nTALLY=agi://pbx"))
        table = self.share / "countries/DE.conf"
        table.write_text(table.read_text() + "; corrected, without a final newline")
        for _ in range(2):
            self.assertEqual(self.run_script("configure.sh"), "")
            self.assertEqual(self.include.read_text().count("\n; corrected, without a final newline\n"), 1)
        self.assertIn("\nTALLY=agi://pbx\n", self.include.read_text())
        self.include.write_text(self.include.read_text().replace("Return(mobile)", "Return(cell)"))
        self.assertIn("was edited, so it is kept", self.run_script("configure.sh"))
        self.assertIn("Return(cell)", self.include.read_text())

    def test_an_upgrade_says_so_if_the_recorded_table_is_missing(self):
        self.set_up("DE")
        (self.share / "countries/DE.conf").unlink()
        self.assertRegex(self.run_script("configure.sh"), "^Warning: .* names 'DE', but there is no such table")
        self.assertIn("[tally-rules]", self.include.read_text())

    def test_an_edited_include_file_stops_it_until_its_advice_is_followed(self):
        self.include.write_text(self.include.read_text().replace("TALLY_WATCHER=yes", "TALLY_WATCHER=no"))
        files = self.files()
        self.assertRegex(self.set_up("DE", code=1), "was edited.* Rename that file.*\n.*nothing was changed")
        self.assertEqual((self.files(), self.systemctl.exists()), (files, False))
        self.include.rename(self.etc / "edited")
        self.set_up("DE")
        self.assertEqual(self.installed_tables(), ["DE"])

    def test_without_a_table_it_does_the_rest_and_prints_the_manuals_route(self):
        shipped = self.conf.read_text()
        self.include.write_text("; An edited file needs no change.\n")
        for argument in "NL", "31", "+31":
            self.conf.write_text(shipped)
            output = self.set_up(argument)
            self.assertEqual(self.settings(), {"country": "31"})
            self.assertIn(f"```dialplan\n{printed_blocks(output)[3]}```", text_of("deploy/docs/countries.md"))
            self.assertNotIn("auto", "".join(printed_blocks(output)))

    def test_without_a_table_it_prints_an_emergency_route_as_an_example(self):
        for country, number, digit in ("NL", "112", "0"), ("JM", "911", "9"):
            output = self.set_up(country)
            self.assertIn(f"{number} only as an example", output)
            self.assertEqual(re.findall(r"exten => (\d+),1,Goto\(emergency-trunk,(\d+),1\)", output),
                             [(number, number), (digit + number, number)])

    def test_a_calling_code_keeps_the_table_and_another_country_removes_it(self):
        self.assertIn("run this command with: CA or US\n", self.set_up("1"))
        self.assertEqual(self.installed_tables(), [])
        self.set_up("US")
        self.assertIn("keeps the table for US", self.set_up("1"))
        self.assertIn("removed the table for US", self.set_up("JM"))
        self.run_script("configure.sh")
        self.assertEqual(self.installed_tables(), [])

    def test_it_changes_nothing_on_freepbx_or_after_an_error(self):
        files = self.files()
        for arguments in ([], ["XX"], ["Germany"], ["049"], [""], ["../DE"], ["DE", "AT"], ["DE", "--line"],
                          ["--line", "00", "DE"], ["--yes", "DE"]):
            self.assertIn("COUNTRY", self.set_up(*arguments, code=2), arguments)
        self.stand_in("id", "echo 1000")
        self.assertIn("as root", self.set_up("DE", code=1))
        self.stand_in("id", "echo 0")
        self.conf.write_bytes(files["tally.conf"] + b"nonsense\n")
        self.assertRegex(self.set_up("DE", code=1), r"tally\.conf:\d+")
        self.conf.write_bytes(files["tally.conf"])
        Path(self.folder, "etc/freepbx.conf").touch()
        self.assertIn(f"{self.share}/freepbx/setup.sh 43\n", self.set_up("AT", code=1))
        self.assertEqual((self.files(), self.systemctl.exists()), (files, False))

    def test_the_calling_codes_are_those_of_libphonenumber_and_of_the_tables(self):
        import phonenumbers  # The quick tier collects this file without that package.

        rows = [line.split() for line in (DEPLOY / "asterisk/calling_codes.txt").read_text().splitlines()[1:]]
        codes = [(country, int(code)) for code, *countries in rows for country in countries]
        self.assertCountEqual(codes, [(country, phonenumbers.country_code_for_region(country))
                                      for country in phonenumbers.SUPPORTED_REGIONS])
        self.assertLessEqual({(country, int(header(country, "code"))) for country in TABLES}, set(codes))
