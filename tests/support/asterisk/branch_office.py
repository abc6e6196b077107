"""Test fixture: a pair of nodes on a link that can fail, and a real Asterisk on the pair's second machine.

The second machine is the harder case, because it loses etcd's quorum together with its peer. Requires root."""

import os
import shutil
import socket
import subprocess

from support.asterisk.carrier import Carrier
from support.asterisk.observed_calls import ObservedCalls
from support.asterisk.pbx import Pbx, read, write
from support.fake_systemd import SystemdNode
from support.full_disk import FullDiskTest
from support.harness import SEED, call, die_with_parent, eventually, run, seconds
from support.joined_cluster import JoiningNode, JoinTest
from support.netns import Net

# These ports belong to the machine's own network namespace, and are below those of free_port().
RTP_RANGE, SMALL_RTP_RANGE = range(6000, 9000), range(9000, 9004)


class PairedNode(JoiningNode, SystemdNode):
    """A node of a joined cluster whose calls survive a restart."""


def rtp_conf(ports):
    return f"[general]\nrtpstart = {ports[0]}\nrtpend = {ports[-2]}\n"


class BranchOfficeTest(JoinTest, FullDiskTest):
    """`local` is Asterisk's node, and `peer` is the other one. Every phone and trunk that Asterisk dials answers."""

    def start_pair(self, programs):
        self.net = Net(2, SEED)
        self.addCleanup(self.net.close)
        self.disk = self.small_disk("2g")
        for name, host in zip(("peer", "local"), self.net.hosts):
            self.nodes.append(PairedNode(os.path.join(self.folder, name), name, host.address, self.peer_port,
                                         "[log]\nsegment-size = 1m", host))
        self.peer, self.local = self.nodes
        self.local.state = os.path.join(self.disk, "state")
        self.local.write_conf()
        for node in self.nodes:
            node.programs = programs
            node.start()
        self.join_all(self.nodes)

    def start_asterisk(self):
        with self.local.host.namespace:
            self.pbx = pbx = Pbx(17, "")
            self.addCleanup(pbx.close)
            pbx.callees.close()
            carrier = Carrier(os.path.join(self.folder, "carrier"))
            self.addCleanup(carrier.close)
            write(pbx.folder, extensions="[globals]\n#include globals_custom.conf\n#include extensions_custom.conf\n",
                  pjsip=read(pbx.folder, "pjsip.conf").replace(f":{pbx.callees.port}", f":{carrier.port}"),
                  modules=read(pbx.folder, "modules.conf") + "load = app_senddtmf.so\n", rtp=rtp_conf(RTP_RANGE))
            pbx.start()
        self.addCleanup(lambda: shutil.copy(os.path.join(pbx.root, "log", "full"), f"{self.folder}/asterisk.log"))
        self.calls = ObservedCalls(pbx)

    def is_linked(self):
        return self.local.status()["peers"]["connected"] == 1

    def begin_import(self, node, name, entries):
        """Starts importing (key, value) pairs as notes, and returns the process."""
        path = os.path.join(node.folder, f"{name}.csv")
        with open(path, "w", encoding="ascii") as file:
            file.writelines(f"{key},{value}\n" for key, value in [("key", "value"), *entries])
        command = [os.path.join(node.programs, "tallyctl"), "-d", node.state, "notes", name, "--import", path, "--yes"]
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                                preexec_fn=die_with_parent)

    def import_notes(self, node, name, entries):
        self.assertEqual(self.begin_import(node, name, entries).wait(seconds(120)), 0)

    def fill_disk(self):
        """Leaves the local node only the space that its log has preallocated."""
        run("mount", "-o", f"remount,size={shutil.disk_usage(self.disk).used + 2**23}", self.disk)
        self.fill(self.disk)

    def fill_log(self):
        """Uses up the preallocated space, with ever smaller writes."""
        def is_refused(script, *args):
            return call(self.local, script, args, 30).variables["TALLY_STATUS"] == "UNAVAILABLE"
        eventually(lambda: is_refused("remember", "filler=" + 200 * "x"), 120, "the log has no space for a note")
        eventually(lambda: is_refused("count", "x"), 60, "the log has no space for a count")

    def enlarge_disk(self):
        run("mount", "-o", "remount,size=2g", self.disk)

    def use_rtp_range(self, ports):
        write(os.path.join(self.pbx.root, "etc"), rtp=rtp_conf(ports))
        self.pbx.ami.cli("module reload res_rtp_asterisk.so")

    def occupy_rtp_ports(self):
        """Leaves Asterisk no RTP port. Returns the sockets that hold them; a call needs two adjacent ones."""
        self.use_rtp_range(SMALL_RTP_RANGE)
        with self.local.host.namespace:
            sockets = [socket.socket(type=socket.SOCK_DGRAM) for _ in SMALL_RTP_RANGE]
        for sock, port in zip(sockets, SMALL_RTP_RANGE):
            self.addCleanup(sock.close)
            sock.bind(("127.0.0.1", port))
        return sockets
