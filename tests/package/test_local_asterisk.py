"""A booted machine with the package, and a real Asterisk among its processes. The tests that upgrade need
TALLY_RELEASED_DEB, the last release's package."""

import os
import re
import shutil
import subprocess
import tempfile
import threading

import pytest

from support.asterisk.three_asterisks import DIRECTORY, RIG, Rig
from support.harness import TMP, die_with_parent, eventually, run
from support.package.cluster_with_pbx import StandaloneSite
from support.package.restart_test_helpers import DEB, RestartTest, install, node_status, restart

# Extension 1 holds a call in the node until the global RELEASED is set, and 2 for a second. 3 dials a barred number.
SCRIPT = """
[script hold]
step = answer
step = exec Dial "Local/${arg1}@hold"
step = count held
step = set-variable RESULT "${status}"
"""
DIALPLAN = """
[globals](+)
TALLY_BARRED=barred

[tally]
exten => _[12],1,AGI(${TALLY}/hold,${EXTEN})
 same => n,Verbose(1,result ${RESULT}.)
 same => n,Hangup()
exten => 3,1,Set(TALLY_PAYER=201)
 same => n,Gosub(tally-rules,s,1(09001234567,national))
 same => n,Verbose(1,result unbarred.)
 same => n,Hangup()
exten => 4,1,Dial(Local/3@tally/n)
 same => n,Verbose(1,result dialed.)
 same => n,Hangup()

[hold]
exten => _X,1,Wait(1)
 same => n,GotoIf($[${EXTEN} = 1 & "${GLOBAL(RELEASED)}" = ""]?1)
 same => n,Hangup()
"""
PROXY = """
global
    uid 4102
defaults
    mode tcp
    timeout connect 10s
    timeout client 10m
    timeout server 10m
listen tally
    bind 127.0.0.1:4580
    server node 127.0.0.1:4573
"""
# Prints whether the node responds. The argument is the device to which the socket is bound, if any.
CALLER = r"""
use Socket; $SIG{PIPE} = "IGNORE"; alarm 20;
socket(my $s, AF_INET, SOCK_STREAM, 0) or die;
!@ARGV or setsockopt($s, SOL_SOCKET, 25, "$ARGV[0]\0") or die "SO_BINDTODEVICE: $!";
connect($s, pack_sockaddr_in(4573, inet_aton("127.0.0.1"))) or die;
syswrite($s, "agi_network: yes\nagi_network_script: count\nagi_arg_1: hits\n\n");
print sysread($s, my $command, 1) ? "served" : "refused";
"""
CONF, INCLUDE = "/etc/tally/tally.conf", "/etc/tally/extensions_tally.conf"


class LocalAsterisk(RestartTest):
    def setUp(self):
        super().setUp()
        run("bash", RIG, "install", DIRECTORY, limit=1800)
        self.folder = tempfile.mkdtemp(prefix="local-", dir=TMP)
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        self.machine = self.switch_on("pbx").wait_up()
        self.machine.add_asterisk_user(DIRECTORY)
        self.placed = 0

    def enter(self):
        """Returns the prefix that runs a program of this machine among the booted one's processes."""
        return ["nsenter", "--target", str(self.machine.pid), "--net", "--pid"]

    def set_up(self, deb, edit=":"):
        machine = self.machine
        install(machine, machine.put(deb))
        machine.write(CONF, machine.read(CONF) + SCRIPT)
        machine.sh(edit)
        restart(machine)
        machine.run("tallyctl", "remember", "barred=yes", "--of", "0900*")
        with open(f"{self.folder}/extensions.conf", "w", encoding="utf-8") as file:
            file.write("[globals]\n" + machine.read(INCLUDE) + DIALPLAN)
        self.rig = Rig(StandaloneSite(self, self.folder), StandaloneSite.name, file.name)
        self.addCleanup(self.rig.end)

    def dial(self, extension):
        subprocess.run(self.rig.command("cli", f"channel originate Local/{extension}@default application Wait 3600"),
                       env=self.rig.env, check=True, stdin=subprocess.DEVNULL, preexec_fn=die_with_parent)
        self.placed += 1

    def assertAllServedAndRulesInForce(self):
        def results():
            return re.findall(r"app_verbose.c: +result (\w*)\.$", self.rig.log(), re.M)
        self.dial(2)
        self.dial(4)
        eventually(lambda: len(results()) >= self.placed, 60, "every call has ended")
        self.assertEqual(sorted(results()), ["FINAL"] * (self.placed - 1) + ["dialed"])

    def call_as(self, user, *device):
        return self.machine.run("runuser", "-u", user, "--", "perl", "-e", CALLER, *device).stdout

    def test_behind_a_masquerade_rule_asterisk_is_served_and_nobody_is_refused(self):
        self.set_up(DEB)
        network = ["nsenter", "--target", str(self.machine.pid), "--net"]
        run(*network, "sh", "-ec", """
            ip link add lan type veth peer name switch
            ip address add 192.0.2.1/24 dev lan
            ip link set lan up
            nft 'table ip nat { chain out { type nat hook postrouting priority 100; masquerade; }; }'""")
        self.assertAllServedAndRulesInForce()
        self.assertEqual(node_status(self.machine)["calls"]["refused"], 0)
        for device in (), ("lo",):
            self.assertEqual([self.call_as(user, *device) for user in ("asterisk", "nobody")], ["served", "refused"])
        eventually(lambda: "allow-user = nobody" in str(node_status(self.machine)["problems"]), 10, "status says why")

    def test_a_reinstallation_restores_the_configuration_and_a_lost_state_directory_is_noticed(self):
        machine = self.machine
        install(machine, deb := machine.put(DEB))
        machine.sh(f"""sed -i 's/^#\\?country = .*/country = 43/' {CONF}
            systemctl restart tally
            tallyctl count hits
            systemctl start tally-backup
            rm {CONF}
            dpkg --install {deb}""")
        self.assertEqual(re.findall(r"(?m)^(?:country|allow-user) = (.*)", machine.read(CONF)), ["43", "asterisk"])
        self.assertEqual(node_status(machine)["verdict"], "ok")
        machine.sh("systemctl stop tally; rm -r /var/lib/tally; systemctl start tally")
        self.assertIn("tallyctl restore /var/backups/tally/tally-", str(node_status(machine)["problems"]))

    def upgrade_during_calls(self):
        """Returns the output of apt."""
        def dial_until_upgraded():
            while not upgraded.wait(0.3):
                self.dial(2)
        for _ in range(5):
            self.dial(1)
        eventually(lambda: node_status(self.machine)["calls"]["open"] >= 5, 30, "the calls are in progress")
        upgraded = threading.Event()
        dialer = threading.Thread(target=dial_until_upgraded)
        dialer.start()
        try:
            output = self.machine.run("apt-get", "install", "-y", self.machine.put(DEB), limit=120).stdout
        finally:
            upgraded.set()
            dialer.join()
        self.rig.run("cli", "dialplan set global RELEASED 1")
        self.assertAllServedAndRulesInForce()
        return output

    @pytest.mark.platform
    def test_an_upgrade_adds_allow_user_and_drops_no_call(self):
        self.set_up(os.environ["TALLY_RELEASED_DEB"], f"sed -i /^allow-user/d {CONF}")
        self.assertEqual(self.call_as("nobody"), "served")
        self.assertIn("This upgrade has added", self.upgrade_during_calls())
        self.assertEqual(self.call_as("nobody"), "refused")

    @pytest.mark.platform
    def test_an_upgrade_behind_a_local_proxy_only_prints_the_line_and_drops_no_call(self):
        self.set_up(os.environ["TALLY_RELEASED_DEB"],
                    f"sed -i /^allow-user/d {CONF}; sed -i '/^TALLY=/s/4573/4580/' {INCLUDE}")
        with open(f"{self.folder}/haproxy.cfg", "w", encoding="ascii") as file:
            file.write(PROXY)
        # It ends with the machine.
        proxy = subprocess.Popen([*self.enter(), "haproxy", "-db", "-f", file.name], stdin=subprocess.DEVNULL)
        self.addCleanup(lambda: (proxy.kill(), proxy.wait()))
        eventually(lambda: ":11E4 " in self.machine.sh("cat /proc/net/tcp"), 20, "HAProxy listens")
        self.assertIn("    allow-user = asterisk", self.upgrade_during_calls())
        self.assertNotRegex(self.machine.read(CONF), "(?m)^allow-user")
