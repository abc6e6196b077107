"""Runs the commands and dialplans of README's "Use it with Asterisk" together, on one node and one real Asterisk."""

import re

from support.asterisk.dialplans import example
from support.asterisk.documented_pbx import DocumentedPbxTest, asterisk_problems
from support.asterisk.metered_office import hang_up_parties
from support.asterisk.rules_office import FORBIDDEN, LOCKED, NO_MINUTES
from support.asterisk.softphones import OK, UNAVAILABLE
from support.documents import text_of
from support.limit_callers import LimitCall
from support.page import blocks_of
from support.timed_nodes import wait_in_sync

README = text_of("README.md")
BERLIN, LONDON = "0305550100", "00442079460001"


def dialplan():
    """Returns extensions.conf as README says to arrange its examples."""
    ticket, route, rules, blacklist = (block.text for block in blocks_of("README.md") if block.kind == "dialplan")
    ticket, include = ticket.split("\n\n")
    route = re.sub(r".*Dial\(.*\n", lambda _: rules, route)
    variables = "".join(re.findall(r"(?m)^    (TALLY_\w+=.*\n)", README))
    emergency = example("recipes.md", "TALLY_EMERGENCY")
    return (f"{variables}[from-pstn]\nexten => 0800100,1,Goto(from-internal,31420,1)\n"
            f"[from-internal]\n{ticket}\n{route}{emergency}{blacklist}{include}")


class Readme(DocumentedPbxTest):
    def setUp(self):
        super().setUp()
        programs = "(?:tallyctl|agicall|asterisk|systemctl) "
        self.commands = {(inline or line).strip()
                         for inline, line in re.findall(rf"(?m)`({programs}[^`]+)`|^ *({programs}[^#\n]+)", README)}
        self.unused = set(self.commands)

    def command(self, start):
        found, = (command for command in self.commands if command.startswith(start))
        self.unused.discard(found)
        return found

    def type(self, start):
        return self.shell.run(self.command(start))

    def configure(self, setting):
        name, = re.findall(r"^[\w-]+", setting)
        self.assertIn(f"`{setting}`", README)
        self.shell.run(f"sed -i 's/^#{name} = .*/{setting}/' /etc/tally/tally.conf")
        self.type("systemctl reload")

    def check_tickets(self):
        self.assertEqual(self.heard("203", "31415", r"Playing 'digits/(\d+)"), "2")
        self.assertRegex(self.type("tallyctl counters"), r"hits +2\n")

    def check_rules(self):
        self.assertEqual(self.refusal("201", BERLIN), NO_MINUTES)
        self.type("tallyctl add prepaid")
        self.talk("201", BERLIN)
        self.assertRegex(self.shell.run("tallyctl phone 201"), r"(?s)used 1 of 500.*a credit of 59")
        # The national call does not count toward the fraud cap.
        self.talk("203", BERLIN)
        for _ in range(10):
            self.assertEqual(self.office["203"].call(LONDON).result(), OK)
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

    def test_the_examples_work_together(self):
        self.assertIn("SAY NUMBER 1 ", self.type("agicall"))
        self.write_dialplan(dialplan())
        self.type("asterisk -rx")
        self.configure("keep-time = 70d")
        self.configure("country = 49")
        self.check_tickets()
        self.check_rules()
        self.check_trunk_limit()
        self.check_blacklist()
        self.assertRegex(self.type("tallyctl token"), r"https://127\.0\.0\.1:\d+/")
        self.type("systemctl reload")
        self.assertRegex(self.type("tallyctl status"), "^OK")
        self.assertRegex(self.type("tallyctl verify"), "^OK")
        # README leaves PJSIP's option to the page on the rules, and to this advice.
        self.assertEqual([line.split()[1] for line in asterisk_problems(self.type("tallyctl doctor"))], ["overload"])
        self.end_month()
        self.assertRegex(self.type("tallyctl bill"), r"phone +201 +1 +1 +0\nphone +203 +11 +0 +11\n")
        self.check_second_machine()

        self.node_.stop()
        self.assertEqual(self.refusal("201", BERLIN), "please-try-call-later")
        self.assertEqual(self.office["203"].call(BERLIN).result(), OK)
        self.assertEqual(self.unused, set())
