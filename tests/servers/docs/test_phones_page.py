"""Runs the commands of deploy/docs/phones.md in order."""

import re
import shlex
from pathlib import Path

from support.front_desk import FrontDesk
from support.harness import ROOT


class PhonesPage(FrontDesk):
    def test_every_command_succeeds_without_a_warning(self):
        self.dial("201", 7, MONTHLY_MINUTES="500", MONTHLY_CALLS="100")
        rooms = Path(self.folder, "rooms.csv")
        rooms.write_text("Extension,Name\n201,Room 201\n202,Room 202\n", encoding="utf-8")
        page = Path(ROOT, "deploy/docs/phones.md").read_text(encoding="utf-8").replace(rooms.name, str(rooms))
        results = [self.server.ctl(*shlex.split(words)) for words in re.findall(r"(?m)^    tallyctl (.*)", page)]
        self.assertEqual({done.stderr for done in results}, {""})
        self.assertRegex("".join(done.stdout for done in results), "(?s)493 minutes left.*Locked by.*7 to bill.*undone")
