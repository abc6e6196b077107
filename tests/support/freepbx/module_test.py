"""The base class of the tests of the FreePBX module's pages and hooks."""

from support.freepbx.machine import Browser, Machine
from support.harness import ServerTest, eventually

EXTENSION = "extensions&extdisplay=101"


class ModuleTest(ServerTest):
    options = ()

    def setUp(self):
        super().setUp()
        self.server = self.node(scripts="", workers=1).start()
        self.machine = Machine(self, self.server).install(*self.options)
        self.browser = Browser(self.machine)

    def rules(self, **changes):
        return self.browser.submit("tally", **changes)

    def globals(self):
        """Returns the settings that are not empty."""
        return {name: value for name, value in self.machine.apply_config()[0].items()
                if value and not name.startswith("OUTRT_NAME_")}

    def notices(self, kind):
        """Returns the title, the link and the text of the dashboard's notifications whose IDs start with `kind`."""
        state = self.machine.state
        return [(*state["notice_heads"][name], text) for name, text in (state["notices"] or {}).items()
                if name.startswith(kind)]

    def steps(self):
        return [call[:2] for call in self.machine.apply_config()[1]]

    def restrict_token(self):
        """Switches to the setup's variant --no-console, and waits until the node has loaded its rights."""
        self.machine.setup("--no-console")
        code = "return $tally->pbx()->node->request('GET', 'token')['read'];"
        eventually(lambda: self.machine.evaluate(code) != ["*"], 10, "the token is restricted")

    def wait_for_api(self):
        eventually(lambda: "does not respond" not in self.browser.open("tally").messages, 20, "the API responds")
