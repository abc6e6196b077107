"""After a reload, Asterisk continues each call, subroutine and hangup handler at the number of its priority.
So a released priority must keep its number and its purpose."""

import re
import unittest
from collections import namedtuple

import pytest

from support.asterisk.include_files import released
from support.asterisk.pbx import BASE_INCLUDE, FREEPBX_INCLUDE, OVERRIDE_INCLUDE, read
from support.harness import ROOT
from support.releases import WITH_MINUTES, WITH_RULES

pytestmark = pytest.mark.quick

INCLUDES = BASE_INCLUDE, FREEPBX_INCLUDE, OVERRIDE_INCLUDE
RELEASED_FILES = [(WITH_MINUTES, BASE_INCLUDE), *((WITH_RULES, name) for name in INCLUDES)]

# The released priorities whose purpose another application now serves, as in
# (context, extension, number): (released application, today's application).
REPLACEMENTS = {
    ("tally-send", "answer", 3): ("Wait", "WaitDigit"),
    ("tally-minutes", "send", 6): ("Wait", "WaitDigit"),
    ("tally-minutes", "guard", 3): ("Wait", "WaitDigit"),
    ("tally-minutes", "guard", 13): ("Wait", "WaitDigit"),
    ("tally-minutes", "enforce", 3): ("Wait", "WaitDigit"),
    ("tally-minutes", "enforce", 12): ("Wait", "WaitDigit"),
    ("tally-minutes", "first", 3): ("Return", "GotoIf"),
    ("tally-minutes", "guard", 9): ("Goto", "GotoIf"),
    ("tally-minutes", "guard", 12): ("NoOp", "Goto"),
    ("tally-minutes", "enforce", 11): ("NoOp", "Goto"),
}

Step = namedtuple("Step", "label application text")


def steps_of(text):
    """Returns each step by its context, extension and number."""
    steps, context, extension, number = {}, "", "", 0
    for line in text.splitlines():
        if section := re.match(r"\[(.*?)\]", line):
            context = section[1]
        elif step := re.match(r"(?:exten => ([^,]+),(\d+)| same => n)(?:\((.*?)\))?,(\w+)\(", line):
            extension, number = (step[1], int(step[2])) if step[1] else (extension, number + 1)
            assert (context, extension, number) not in steps, f"a second definition: {line}"
            steps[context, extension, number] = Step(step[3], step[4].replace("MSet", "Set"), line)
        else:
            assert not re.match(r" *(exten|same)\b", line), f"cannot parse {line}"
    return steps


def old_and_new(release, name):
    return steps_of(read(released(release, name))), steps_of(read(ROOT, "deploy", "asterisk", name))


class Priorities(unittest.TestCase):
    maxDiff = None

    def test_every_released_priority_keeps_its_position_label_and_application(self):
        replaced = {}
        for release, name in RELEASED_FILES:
            old, new = old_and_new(release, name)
            self.assertTrue(old, name)
            self.assertEqual(old.keys() - new.keys(), set())
            for position, step in old.items():
                self.assertIn(step.label, (None, new[position].label), position)
                if step.application != new[position].application:
                    replaced[position] = step.application, new[position].application
        self.assertEqual(replaced, REPLACEMENTS)

    def test_no_channel_waits_in_a_step_that_a_downgrade_removes_from_a_released_context(self):
        waits = re.compile(r"[,?:(](Wait\w*|AGI|Dial|Playback)\(|tally-request,")
        for name in INCLUDES:
            old, new = old_and_new(WITH_RULES, name)
            contexts = {context for context, _, _ in old}
            self.assertEqual([position for position in new.keys() - old.keys()
                              if position[0] in contexts and waits.search(new[position].text)], [])
