"""Install Tally on a bare machine, configure the four displays of deploy/docs/recipes.md, make calls, and compare
what a real browser shows with tests/golden/pages."""

import ctypes
import os
import re

from support.harness import TMP
from support.package.machine import Machine
from support.screenshots import RecipeScreenshots, ScreenshotTest

CLONE_NEWNET = 0x40000000


def enter_network(pid: int) -> None:
    """Move this process into the network namespace of process `pid`."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open(f"/proc/{pid}/ns/net", "rb") as network:
        if libc.setns(network.fileno(), CLONE_NEWNET) != 0:
            raise OSError(ctypes.get_errno(), "setns")


class OnFreshMachine(RecipeScreenshots, ScreenshotTest):
    machine: Machine

    @classmethod
    def setUpClass(cls) -> None:
        os.makedirs(TMP, exist_ok=True)
        cls.machine = Machine(os.environ["TALLY_DEBIAN"], "vm", os.path.join(TMP, "machine-screens.log"))
        cls.addClassCleanup(cls.machine.close)
        cls.machine.boot()
        cls.machine.run("apt-get", "install", "-y", cls.machine.put(os.environ["TALLY_DEB"]))
        # The test process outlives this test class, so return it to its original network namespace (its parent's)
        # afterwards.
        cls.addClassCleanup(enter_network, os.getppid())
        enter_network(cls.machine.pid)
        super().setUpClass()

    def show(self, lines: str) -> str:
        """Add a page to tally.conf, reload, and return the base URL. As recipes.md says, [web] is added only once."""
        web, page = re.fullmatch(r"(?s)(\[web\]\n.*?)(\[page .*)", lines).groups()
        conf = self.machine.read("/etc/tally/tally.conf")
        self.machine.write("/etc/tally/tally.conf", conf + (page if web in conf else lines))
        self.machine.run("systemctl", "reload", "tally")
        return "http://127.0.0.1:8080"

    def count(self, counter: str, amount: int) -> None:
        self.machine.run("agicall", f"agi://127.0.0.1/count/{counter},by={amount}")

    def call(self, path: str, key: str) -> None:
        self.machine.run("agicall", "--keys", key, f"agi://127.0.0.1/{path}")
