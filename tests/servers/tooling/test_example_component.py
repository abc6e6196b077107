"""Tests that a component added by following replica/COMPONENTS.md gets everything that page promises.

tests/component/add.sh must first have built the example component, "names", in a copy of the source tree."""

import json
import os
import re
import shutil
import subprocess
import unittest

import pytest

from support.cluster import Cluster
from support.harness import BIN, eventually, run

COPY = os.path.join(os.path.dirname(BIN), "component")
PROGRAMS = os.path.join(COPY, "build", "bin")

pytestmark = [pytest.mark.cluster, pytest.mark.full_suite,
              pytest.mark.skipif(not os.path.isdir(COPY), reason="run sh tests/component/add.sh build/component first")]


def names(node, check=True):
    return node.ctl("names", "choir", check=check).stdout.split()


def enrol(node, name, verb="enrol"):
    return json.loads(node.ctl("--json", verb, "choir", "--of", name).stdout)


class Names(Cluster):
    def use_example_build(self, members):
        for member in members:
            member.programs = PROGRAMS
        return members

    def test_adding_it_takes_one_core_file_one_table_row_one_tallyctl_file_and_one_doc_page(self):
        lines = run("git", "-C", COPY, "diff", "--numstat", "HEAD~").stdout.splitlines()
        changes = {name: (int(added), int(removed)) for added, removed, name in map(str.split, lines)}
        self.assertEqual(changes.pop("replica/engine/block/component.h"), (1, 0))
        self.assertEqual(sorted(changes),
                         ["deploy/NAMES.md", "replica/ctl/cmd/names.c", "replica/engine/core/entries/names.c"])

    def test_its_state_survives_a_kill_and_is_included_in_checkpoints(self):
        node, = self.use_example_build([self.member("alone")])
        node.start()
        self.assertEqual([enrol(node, name) for name in ("Ada", "Bo", "Ada")],
                         [{"status": "FINAL", "number": number} for number in (1, 2, 2)])
        node.kill()
        node.start()
        self.assertEqual(names(node), ["Ada", "Bo"])
        self.assertEqual(enrol(node, "Ada", "strike")["number"], 1)
        node.ctl("checkpoint")
        node.kill()
        self.assertEqual(node.ctl("enrolled", "choir").stdout, "1\n", "from the files")
        begun = len(node.log())
        node.start()
        self.assertRegex(node.log()[begun:], r"0 blocks after checkpoint [1-9]")
        self.assertEqual(names(node), ["Bo"])
        node.ctl("verify")
        self.assertEqual(node.ctl("counters").stdout, "", "it is not taken for a counter")

    def test_its_help_and_error_messages_are_generated_from_its_table_rows(self):
        node, = self.use_example_build([self.member("alone")])
        node.start()
        self.assertRegex(node.ctl("--help").stdout, r"\n  enrol SET +add a name to a set\n")
        self.assertIn("--of KEY", node.ctl("enrol", "--help").stdout)
        for args, code, expected in ((("enrol", "choir", "--for", "1h"), 2, "--for"),
                                     (("enrol", "a b", "--of", "Ada"), 2, "1 to 64 letters"),
                                     (("enrol", "choir"), 1, "it is not said which name")):
            done = node.ctl(*args, check=False)
            self.assertEqual(done.returncode, code, args)
            self.assertIn(expected, done.stderr)

    def test_it_replicates_even_to_a_node_that_lost_its_disk(self):
        a, b, c = self.acquainted(self.use_example_build(self.cluster(start=False)))
        eventually(lambda: a.ctl("enrol", "choir", "--of", "Ada", check=False).returncode == 0, 20,
                   "all have said what they read")
        c.kill()
        c.wipe()
        self.assertEqual(enrol(b, "Bo"), {"status": "PROVISIONAL", "number": 2})
        c.start()
        # The node refuses to read until it has caught up.
        eventually(lambda: names(c, check=False) == ["Ada", "Bo"], 20, "the third node has them")
        self.wait_same([a, b, c])
        self.assertVerified([a, b, c])

    def test_its_ops_are_not_written_until_every_node_supports_it(self):
        new, *others = members = self.cluster(start=False)
        new.programs = PROGRAMS
        self.acquainted(members)
        for upgraded, old in enumerate(others):
            refused = new.ctl("enrol", "choir", "--of", "Ada", check=False)
            self.assertIn("nothing was written", refused.stderr)
            for member in members:
                member.count("hits")
            eventually(lambda n=upgraded: {m.total("hits") for m in members} == {3 * n + 3}, 20, "all have all counts")
            self.assertVerified(members)
            old.stop()
            old.programs = PROGRAMS
            old.start()
            self.wait_counting(old)
        eventually(lambda: new.ctl("enrol", "choir", "--of", "Ada", check=False).returncode == 0, 20, "all can read it")
        eventually(lambda: names(others[0]) == ["Ada"], 20, "it arrives")


class Simulated(unittest.TestCase):
    SEEDS = ("--notes", "--seeds", "1..4", "--minutes", "1", "--jobs", "1")

    def test_the_simulator_exercises_it_under_crashes_and_partitions(self):
        output = run(os.path.join(PROGRAMS, "sim"), *self.SEEDS, limit=600).stdout
        self.assertGreater(int(re.search(r"^further +(\d+)", output, re.M).group(1)), 100)

    def test_the_simulator_detects_an_apply_function_that_depends_on_the_local_clock(self):
        """Recompiles only names.c, with a bug injected. The linker prefers that object to the one in the library."""
        directory = os.path.join(COPY, "build", "broken")
        os.makedirs(directory, exist_ok=True)
        self.addCleanup(shutil.rmtree, directory)
        with open(os.path.join(COPY, "replica/engine/core/entries/names.c"), encoding="utf-8") as file:
            source = file.read().replace(".apply = entries_apply", ".apply = by_clock").replace("#define CHANGE", """
static bool by_clock(struct core *core, const struct op *op, const struct origin *from)
{
    return core_now(core) % 2 == 0 || entries_apply(core, op, from);
}
#define CHANGE""")
        link = run("ninja", "-C", os.path.dirname(directory), "-t", "commands", "-s", "bin/sim").stdout
        subprocess.run(link.replace("-o bin/sim", f"-o broken/sim -I{COPY} -x c - -x none"),
                       input=source, text=True, shell=True,
                       cwd=os.path.dirname(directory), check=True)
        done = run(os.path.join(directory, "sim"), *self.SEEDS, limit=600, check=False)
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertRegex(done.stdout, "state")
