"""The lines that setup.sh prints, and the manual's recipes for other countries and for classes of service,
with a real Asterisk."""

import re

import pytest

from support.asterisk.countries import TABLES, emergency_numbers
from support.asterisk.dialplans import as_route, example
from support.asterisk.documented_pbx import DocumentedPbxTest, asterisk_problems
from support.asterisk.metered_office import hang_up_parties
from support.asterisk.pbx import read, write
from support.asterisk.rules_office import LOCKED
from support.asterisk.softphones import OK
from support.harness import eventually
from support.installed_scripts import printed_blocks

BERLIN, LONDON = "0305550100", "00442079460001"


class SetupRoutes(DocumentedPbxTest):
    def set_up(self, country):
        *blocks, overload = printed_blocks(self.shell.run(f"/usr/share/tally/setup.sh {country}"))
        self.pjsip = read(self.etc, "pjsip.conf").partition("[global]")[0] + overload
        self.load_pjsip()
        return blocks

    def load_pjsip(self, *contexts):
        write(self.etc, pjsip=self.pjsip + "".join(f"[{phone}](+type=endpoint)\ncontext={context}\n"
                                                   for phone, context in contexts))
        self.shell.run("asterisk -rx 'module reload res_pjsip.so'")

    def load(self, dialplan):
        self.write_dialplan(dialplan)
        self.assertEqual(asterisk_problems(self.shell.run("asterisk -rx 'dialplan reload'; tallyctl doctor")), [])

    def carrier_gets(self, phone, number):
        """Returns the number, or None if the call is refused."""
        before, call = len(self.office.carrier_calls()), self.office[phone].call(number)
        if call.result() == OK:
            call.hang_up()
        self.office.wait_idle()
        return next((dialog.number for dialog in self.office.carrier_calls()[before:]), None)

    def check_emergency_route(self, country):
        direct, with_digit, *optional, trunk, route, variables, include = self.set_up(country)
        digit = re.match(r"exten => (\d)", with_digit)[1]
        routes = "".join([direct, with_digit, *optional,
                          as_route(f"_{digit}X.", route.replace("${EXTEN}", "${EXTEN:1}"))])
        self.load(f"[from-internal]\n{routes}{trunk}{variables}{include}")
        self.shell.run("tallyctl lock 202 --force")
        self.assertEqual(self.refusal("202", digit + LONDON), LOCKED)
        numbers = emergency_numbers(country)
        self.assertEqual([self.carrier_gets("202", number) for number in numbers], numbers)
        if country in ("US", "CA"):
            self.assertEqual([self.carrier_gets("202", number) for number in ("933", "1911", "9933", "91911")],
                             ["933", "911"] * 2)

        # The route needs no file of Tally's.
        self.write_dialplan(f"[from-internal]\n{routes}{trunk}")
        self.shell.run("asterisk -rx 'dialplan reload'")
        self.assertEqual([self.carrier_gets("202", digit + number) for number in numbers], numbers)

    def test_a_locked_phone_reaches_the_printed_emergency_numbers(self):
        self.check_emergency_route("US")

    @pytest.mark.long
    def test_a_locked_phone_reaches_those_of_every_country(self):
        for country in TABLES:
            with self.subTest(country):
                self.shell.run("sed -i '/^country = /d' /etc/tally/tally.conf")
                self.check_emergency_route(country)

    def test_the_route_for_other_countries_knows_the_own_calling_code(self):
        direct, _, trunk, route, variables, include = self.set_up("NL")
        self.assertEqual(route, example("countries.md", "Set(ROUTE="))
        self.load(f"[from-internal]\n{direct}{as_route('_[+0-9]X.', route)}{trunk}{variables}{include}")
        numbers = ["0205550100", "0031205550100", "+31205550100", LONDON, "+3225550100"]
        self.assertEqual([self.carrier_gets("201", number) for number in numbers], numbers)
        self.wait_ended("201")
        self.assertRegex(self.shell.run("tallyctl bill --by route"), r"201 +abroad +2 .*\n.*201 +national +3 ")
        self.shell.run("tallyctl lock 202 --force")
        self.assertEqual([self.carrier_gets("202", number) for number in ("112", LONDON)], ["112", None])

    def load_classes(self, custom=""):
        direct, _, trunk, route, variables, include = self.set_up("DE")
        self.load_pjsip(("201", "class-internal"), ("202", "class-national"), ("203", "class-all"))
        self.load(f"[from-internal]\ninclude => class-all\n[internal]\n{direct}"
                  "exten => _2XX,1,Dial(PJSIP/${EXTEN})\n same => n,Hangup()\n"
                  # *PHONE*NUMBER rings a phone that forwards the call to NUMBER.
                  "exten => _*.,1,Dial(PJSIP/${CUT(EXTEN,*,3)}@${CUT(EXTEN,*,2)})\n same => n,Hangup()\n"
                  f"[outbound]\n{as_route('_[+0-9]X.', route)}{example('rules-reference.md', '[class-all]')}"
                  f"{trunk}{custom}{variables}{include}")

    def test_the_national_class_reaches_an_emergency_number_that_only_the_table_has(self):
        self.load_classes(example("countries.md", "[tally-country-custom]"))
        self.assertIsNotNone(self.carrier_gets("202", "116117"))

    def test_each_class_of_service_reaches_its_numbers_also_while_the_node_is_down(self):
        self.load_classes()
        national = ["112", BERLIN, "0049305550100", "+491715550100", "08001234567"]
        numbers = [*national, LONDON, "+442079460001", "09001234567", "00499001234567", "01013" + LONDON]
        for phone, allowed in ("201", ["112"]), ("202", national), ("203", numbers):
            self.assertEqual([number for number in numbers if self.carrier_gets(phone, number)], allowed, phone)
        self.talk("201", "202", "202")
        self.assertRegex(self.shell.run("tallyctl bill --by route"), r"202 +mobile +1 .*\n.*202 +national +2 ")
        self.node_.stop()
        self.assertIsNone(self.carrier_gets("202", LONDON))
        self.assertEqual(self.office["202"].call(BERLIN).result(), OK)

    def test_a_phones_class_applies_to_its_forwards_and_transfers(self):
        def forward(caller, phone, number):
            self.office[caller].call(f"*{phone}*{number}").result()

        def transfer(colleague, phone, number):
            self.office.clear_events()
            call = self.office[phone].call(colleague)
            eventually(self.office.bridged_channels, 30, "the phones are connected")
            call.transfer(number)

        self.load_classes()
        for path in forward, transfer:
            for other, phone, number, is_allowed in (("203", "202", LONDON, False), ("203", "201", BERLIN, False),
                                                     ("201", "202", BERLIN, True), ("201", "203", LONDON, True)):
                with self.subTest(path=path.__name__, phone=phone, number=number):
                    self.office["trunk1"].received.clear()
                    path(other, phone, number)
                    if is_allowed:
                        self.office.answered(number)
                        hang_up_parties(self.office)
                    self.office.wait_idle()
                    self.assertEqual(len(self.office.carrier_calls()), is_allowed)
