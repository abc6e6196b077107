"""A container's published port, as in deployments.md, with a real Asterisk on a private LAN."""

import os
import re
import subprocess
import sys
from unittest import mock

import pytest

from support.asterisk import dns
from support.asterisk.deployments import PAGE, DeploymentTest, route
from support.asterisk.lan_pbxs import PHONES_HOST
from support.asterisk.metered_office import number_on
from support.asterisk.one_asterisk import install_tally_agi
from support.asterisk.pbx import write
from support.asterisk.softphones import UNAVAILABLE
from support.documents import text_of
from support.harness import BIN, die_with_parent, run

pytestmark = [pytest.mark.slow, pytest.mark.full_suite]


class PublishedPort(DeploymentTest):
    """nftables translates the node's address, as a container engine does."""

    PRIVATE = "10.88.0.2:4573"

    def setUp(self):
        super().setUp()
        self.plug_in_phones(("201", "202", "trunk1"), "192.0.2.50")
        self.fastagi_lines = "asterisk = 192.0.2.0/24\n"
        self.node_ = self.machine(1, host=self.host(1)).start()
        self.node_.host.ip("address", "add", self.PRIVATE.split(":")[0], "dev", "lo")
        with self.node_.host.namespace:
            run("nft", "add table ip nat; add chain ip nat in { type nat hook prerouting priority -100; }; "
                       f"add rule ip nat in tcp dport 14573 dnat to {self.PRIVATE}")
        self.dialplan = "[from-internal]\nexten => 202,1,Dial(PJSIP/202)\n" + route("_0X.", "national", 1)
        self.pjsip = ("[udp]\ntype = transport\nprotocol = udp\nbind = 192.0.2.50\n"
                      "[endpoint](!)\ntype = endpoint\nallow = !all,ulaw\ndirect_media = no\n"
                      + self.phones.endpoints(lambda _: "from-internal"))

    def test_with_tally_agi_a_transferred_call_keeps_its_slot(self):
        pbx = self.asterisk(self.host(50), self.pjsip, self.node_, self.dialplan)
        program = install_tally_agi(os.path.join(BIN, "tally-agi"), pbx.chroot, pbx.root,
                                    ["192.0.2.1:14572", "192.0.2.1:14573"])
        pbx.ami.cli(f"dialplan set global TALLY {program},")
        call, _ = self.talk("201")
        call.transfer("202")
        self.phones["202"].gets("202")
        self.assertEqual(self.phones["201"].call(number_on("00")).result(), UNAVAILABLE)
        self.assertEqual(self.node_.status()["asterisks"][0]["method"], "watcher")

    def test_with_srv_records_status_names_the_private_address(self):
        write(self.folder, resolv=f"nameserver {PHONES_HOST}\n",
              zone="_agi._tcp.tally.test. IN SRV 10 0 14573 n1.tally.test.\nn1.tally.test. IN A 192.0.2.1\n")
        server = subprocess.Popen([*self.lan.enter(), sys.executable, "-B", dns.__file__, PHONES_HOST,
                                   os.path.join(self.folder, "zone.conf")], stdout=subprocess.PIPE,
                                  preexec_fn=die_with_parent)
        self.addCleanup(server.communicate)
        self.addCleanup(server.kill)
        self.assertEqual(server.stdout.readline(), b"ready\n")
        self.enterContext(mock.patch.dict(os.environ, RIG_RESOLV=os.path.join(self.folder, "resolv.conf")))
        pbx = self.asterisk(self.host(50), self.pjsip, self.node_, self.dialplan)
        pbx.ami.cli("dialplan set global TALLY hagi://tally.test")
        self.talk("201")
        self.assertIn(re.search(r"(?m)^    (asterisk .*) \.\.\.$", text_of(PAGE))[1],
                      self.node_.ctl("status", check=False).stdout)
