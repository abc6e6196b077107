"""Runs the commands and dialplans of README's "Use it with Asterisk" together, on one node and one real Asterisk."""

import re

from support.asterisk.documented_pbx import DocumentedPbxTest, asterisk_problems
from support.asterisk.metered_office import hang_up_parties
from support.asterisk.pbx import read, write
from support.asterisk.rules_office import FORBIDDEN, LOCKED, NO_MINUTES
from support.asterisk.softphones import OK, UNAVAILABLE
from support.documents import text_of
from support.installed_scripts import printed_blocks
from support.limit_callers import LimitCall
from support.page import blocks_of, pattern
from support.timed_nodes import wait_in_sync

README = text_of("README.md")
BERLIN, MOBILE, LONDON = "0305550100", "+491715550100", "00442079460001"


def dialplan(printed):
    """Returns extensions.conf as README says to arrange its examples and the lines that the setup has printed."""
    ticket, route, rules, blacklist = (block.text for block in blocks_of("README.md") if block.kind == "dialplan")
    emergency, _, emergency_trunk, *_ = printed
    ticket, include = ticket.split("\n\n")
    route = re.sub(r".*Dial\(.*\n", lambda _: rules, route)
    variables = "".join(re.findall(r"(?m)^    (TALLY_\w+=.*\n)", README))
    return (f"{variables}[from-pstn]\nexten => 0800100,1,Goto(from-internal,31420,1)\n"
            f"[from-internal]\n{ticket}\n{route}{emergency}{blacklist}{emergency_trunk}{include}")


class Readme(DocumentedPbxTest):
    def setUp(self):
        super().setUp()
        programs = "(?:tallyctl|agicall|asterisk|systemctl|/usr/share/tally/setup.sh) "
        self.commands = {(inline or line).strip()
                         for inline, line in re.findall(rf"(?m)`({programs}[^`]+)`|^ *({programs}[^#\n]+)", README)}
        self.unused = set(self.commands)

    def command(self, start):
        found, = (command for command in self.commands if command.startswith(start))
        self.unused.discard(found)
        return found

    def type(self, start):
        return self.shell.run(self.command(start))

    def set_up(self):
        """Returns the lines that the setup prints for extensions.conf, and adds the others to pjsip.conf."""
        *printed, overload = printed_blocks(self.type("/usr/share/tally/setup.sh"))
        write(self.etc, pjsip=read(self.etc, "pjsip.conf") + overload)
        return printed

    def load(self, text):
        self.write_dialplan(text)
        self.type("asterisk -rx 'module reload")
        self.type("asterisk -rx 'dialplan reload")
        self.assertEqual(asterisk_problems(self.type("tallyctl doctor")), [])

    def check_tickets(self):
        self.assertEqual(self.heard("203", "31415", r"Playing 'digits/(\d+)"), "2")
        self.assertRegex(self.type("tallyctl counters"), r"hits +2\n")

    def check_rules(self):
        self.assertEqual(self.refusal("201", BERLIN), NO_MINUTES)
        self.wait_ended("201")
        self.type("tallyctl credit")
        self.talk("201", BERLIN)
        self.assertRegex(self.shell.run("tallyctl phone 201"), r"(?s)used 1 of 500.*a credit of 59")
        # The national call does not count toward the fraud cap.
        self.talk("203", BERLIN)
        for _ in range(30):
            call = self.office["203"].call(LONDON)
            self.assertEqual(call.result(), OK)
            call.hang_up()
        self.assertEqual(self.refusal("203", LONDON), LOCKED)
        hang_up_parties(self.office)
        self.talk("203", "112")

    def check_trunk_limit(self):
        slots = [LimitCall(self.node_, "trunk1=30") for _ in range(30)]
        self.assertEqual(self.office["front-desk"].call(BERLIN).result(), UNAVAILABLE)
        for slot in slots:
            slot.end()
        self.assertRegex(self.type("tallyctl report"), r"calls +peak +max .*\n\S+ +\d+ +30 +30 ")

    def check_blacklist(self):
        self.type("tallyctl remember blacklist")
        self.shell.run("tallyctl remember blacklist=spam --of '+49900*'")
        for caller_id in "+49301234567", "0301234567", "09001234567":
            self.assertEqual(self.office["trunk1"].call("0800100", caller_id).result(), FORBIDDEN)
        self.talk("trunk1", "0800100", "201", caller_id="0301234568")

    def check_second_machine(self):
        second = self.timed_node("second", settings="country = 49")
        second.ctl("remember", "blacklist=spam", "--of", "+49 40 7654321")
        token, = re.findall(r"cluster join '?([^\s']+)", self.type("tallyctl cluster invite"))
        second.ctl(*self.command("tallyctl cluster join").replace("TOKEN", token).split()[1:], "--no-install")
        wait_in_sync(self.node_, second)
        self.assertEqual(second.total("hits"), 2)
        self.assertEqual(self.office["trunk1"].call("0800100", "0407654321").result(), FORBIDDEN)

    def bill(self):
        rows = re.findall(r"(?m)^phone (.*)", self.shell.run("tallyctl bill --month this --by route"))
        return [" ".join(row.split()) for row in rows]

    def test_six_commands_and_two_files_lead_to_a_bill_in_money(self):
        emergency, _, emergency_trunk, route, variables, include = self.set_up()
        self.assertIn(f"```dialplan\n{route}```", README)
        self.load(f"[from-internal]\n{emergency}exten => _[+0]X.,1,Set(CALLERID(num)=0305550199)\n{route}"
                  f" same => n,Hangup()\n{emergency_trunk}{variables}{include}")
        self.type("tallyctl price")
        self.talk("201", MOBILE)
        shown, = (block.text for block in blocks_of("README.md") if block.kind == "text")
        self.assertRegex(self.type("tallyctl bill"), f"^{pattern(shown)}$")
        self.assertEqual(len(self.commands - self.unused), 6)

        # 31 calls would lock the phone if they counted as calls abroad.
        numbers = [*(f"00493055501{n:02}" for n in range(31)), BERLIN, LONDON, "08001234567", "112"]
        for number in numbers:
            self.talk("201", number)
        self.assertEqual([dialog.number for dialog in self.office.carrier_calls()], [MOBILE, *numbers])
        self.assertEqual(self.bill(), ["201 abroad 1 0 1", "201 mobile 1 0 1", "201 national 32 0 32"])

    def test_the_examples_work_together(self):
        self.assertIn("SAY NUMBER 1 ", self.type("agicall"))
        self.load(dialplan(self.set_up()))
        self.check_tickets()
        self.check_rules()
        self.check_trunk_limit()
        self.check_blacklist()
        self.assertRegex(self.type("tallyctl token"), r"https://127\.0\.0\.1:\d+/")
        self.type("systemctl reload")
        self.assertRegex(self.type("tallyctl status"), "^OK")
        self.assertRegex(self.type("tallyctl verify"), "^OK")
        self.assertEqual(self.bill(), ["201 national 1 1 0", "203 abroad 30 0 30", "203 national 1 0 1"])
        self.type("tallyctl price")
        self.shell.run("tallyctl price national 0.02; tallyctl price abroad 0.50")
        self.assertRegex(self.type("tallyctl bill"), r"total +32 +1 +31 +15.02 +EUR")
        self.check_second_machine()

        self.node_.stop()
        self.assertEqual(self.refusal("201", BERLIN), "please-try-call-later")
        self.assertEqual(self.office["203"].call(BERLIN).result(), OK)
        self.assertEqual(self.unused, set())
