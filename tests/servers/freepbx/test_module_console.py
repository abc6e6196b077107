"""The console in a real browser, behind the FreePBX module's proxy."""

from support.browser import PHONE
from support.console import ConsoleTest
from support.freepbx.machine import Machine


class ProxiedConsole(ConsoleTest):
    def test_it_leads_back_to_freepbx_and_does_not_ask_for_a_token(self):
        machine = Machine(self, self.node(scripts="", workers=1).start()).install()
        freepbx = f"http://127.0.0.1:{machine.port}/admin/config.php"
        self.addCleanup(self.leave)
        self.window.resize(*PHONE, False)
        self.window.open(f"{freepbx}?display=login&user=anna&sections=tallyconsole&idle=0")
        self.window.open(f"{freepbx}?display=tallyconsole")
        self.wait("#sign-out", bool)
        self.check_layout("freepbx")
        labels = self.texts("#sign-out")
        self.click("#sign-out")
        self.wait_text("body", "FreePBX's dashboard")
        self.assertEqual(labels, ["Back to FreePBX"])
