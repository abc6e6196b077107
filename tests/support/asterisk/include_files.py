"""The include files of released versions, which stay on users' machines after an upgrade.

The fixtures accept these paths wherever they accept the name of a shipped file."""

import itertools
import os

from support.asterisk.pbx import BASE_INCLUDE, FREEPBX_INCLUDE
from support.harness import ROOT


def released(commit, name=BASE_INCLUDE):
    return os.path.join(ROOT, "tests", "released", f"asterisk-{commit[:7]}", name)


def mixes(commit):
    """Returns the three pairs of a base file and a FreePBX file in which at least one is the release's."""
    return list(itertools.product(*((name, released(commit, name)) for name in (BASE_INCLUDE, FREEPBX_INCLUDE))))[1:]
