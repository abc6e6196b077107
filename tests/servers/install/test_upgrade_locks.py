"""The command of deploy/docs/upgrades-old.md turns the notes of the released recipe for hacked phones into locks."""

import json

from support.harness import TALLYCTL, ServerTest, run
from support.page import blocks_of


class RecipeLocks(ServerTest):
    def test_every_lock_but_that_of_no_phone_is_carried_over(self):
        node = self.node(workers=1).start()
        phones = {"201": "new", "front-desk-on-the-second-floor": "reported", "5550101": "new"}
        for phone, value in (phones | {"no-phone": "new"}).items():
            node.ctl("remember", f"locked={value}", "--of", phone)
        block, = (block.text for block in blocks_of("deploy/docs/upgrades-old.md") if "notes locked" in block.text)
        run("sh", "-ec", block.replace("tallyctl", f"{TALLYCTL} -d {node.state}"))
        for command, member in ("locks", "phone"), ("quotas", "of"):
            listed = node.ctl("--json", command).stdout.splitlines()
            self.assertCountEqual([json.loads(line)[member] for line in listed], phones)
