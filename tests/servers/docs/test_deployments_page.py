"""deployments.md and upgrades.md agree with the files of deploy/examples, which tests/asterisk runs."""

import glob
import re
import unittest

import pytest

from support.documents import links, text_of
from support.harness import ROOT

pytestmark = pytest.mark.quick

PAGE, PAIR, FARM = "deploy/docs/deployments.md", "deploy/examples/standby-pair", "deploy/examples/proxy-farm"


def common_settings(directory):
    """Returns the lines of the first template in a pjsip.conf, from which all its endpoints inherit."""
    template = re.search(r"(?s)\(!\)\n(.*?)\n\n", text_of(directory, "pjsip.conf"))[1]
    return {line for line in template.splitlines() if not line.startswith(";")}


class Page(unittest.TestCase):
    def test_it_links_every_file(self):
        files = glob.glob(f"{PAIR}/*", root_dir=ROOT) + glob.glob(f"{FARM}/*", root_dir=ROOT)
        self.assertCountEqual({path for path, _ in links(PAGE) if path.startswith((PAIR, FARM))}, files)

    def test_the_settings_for_every_endpoint_are_those_of_the_files(self):
        tables = re.findall(r"(?m)^\| Setting \| Without it \|\n((?:\|.*\n)+)", text_of(PAGE))
        both = {"direct_media = no", "rtp_timeout = 120"}
        pair = both | {"media_address = 192.0.2.10", "bind_rtp_to_media_address = yes"}
        farm = both | {"identify_by = ip", "message_context = texts"}
        for directory, table, needed in zip((PAIR, FARM), tables, (pair, farm), strict=True):
            self.assertEqual(set(re.findall(r"`(\w+ = \S+)`", table)), needed)
            self.assertLessEqual(needed, common_settings(directory))
