"""Tests sharding counters across several instances on one machine, as described in tuning.md."""

import json
import os
import re
import unittest

from support.harness import TMP
from support.package.machine import Machine
from support.page import blocks_of

SECTION = ("Run several instances", "")


class Spread(unittest.TestCase):
    def setUp(self) -> None:
        os.makedirs(TMP, exist_ok=True)
        self.machine = Machine(os.environ["TALLY_DEBIAN"], "vm", os.path.join(TMP, "spread.log"))
        self.addCleanup(self.machine.close)
        self.machine.boot()
        self.machine.run("apt-get", "install", "-y", self.machine.put(os.environ["TALLY_DEB"]))

    def counters(self, *options: str) -> dict[str, int]:
        """Return {counter: total} for the instance that these tallyctl options select."""
        output = self.machine.run("tallyctl", *options, "--json", "counters").stdout
        return {counter["name"]: counter["total"] for counter in map(json.loads, output.splitlines())}

    def test_each_counter_is_counted_only_on_the_instance_named_in_the_dialplan(self) -> None:
        start, dialplan = (block.text for block in blocks_of("deploy/docs/tuning.md") if block.place == SECTION)
        self.machine.sh(start)
        instances = dict(re.findall(r"(?m)^(\w+)=(.*)$", dialplan))
        urls = re.findall(r"AGI\((.*)\)", dialplan)
        self.assertEqual(len(urls), len(instances))
        for url in urls:
            self.machine.run("agicall", "--keys", "1", re.sub(r"\$\{(\w+)\}", lambda name: instances[name[1]], url))
        self.assertEqual(self.counters(), {"tickets": 1})
        self.assertEqual(self.counters("-c", "/etc/tally/final.conf"), {"song-1": 1})
