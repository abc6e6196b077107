"""Tests the portable archive and RPM on a booted Debian 11, which lacks the libraries that Tally is built with.

TALLY_PORTABLE is the output directory of two runs of `package.sh --portable`: the second build is the upgrade."""

import contextlib
import glob
import json
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import types
import urllib.request

import pytest

from support.harness import ROOT, TMP, die_with_parent, eventually, run, seconds
from support.limit_callers import LimitCall
from support.machines import Lan
from support.netns import Namespace
from support.package.long_call_generator import SCRIPT
from support.package.old_systemd import imitate_systemd
from support.package.restart_test_helpers import RestartTest, master_pid, restart
from support.page import Walk

pytestmark = [pytest.mark.long, pytest.mark.platform]

BUILDS = os.environ.get("TALLY_PORTABLE", "")
SERVER = "192.0.2.254"  # the network's own address, where the tests run DNS and etcd
CONF = "/etc/tally/tally.conf"
urlopen = urllib.request.build_opener(urllib.request.ProxyHandler({})).open


def built(which, suffix):
    return max(glob.glob(os.path.join(BUILDS, {"old": "previous", "new": ""}[which], f"tally-*{suffix}")))


def home(which):
    """Returns the directory into which a build installs."""
    return "/opt/tally/" + re.fullmatch(r"tally-(.*)\.\w+\.rpm", os.path.basename(built(which, ".rpm")))[1]


def unpack(machine, which):
    """Unpacks an archive as an ordinary user with a strict umask, and returns the command that installs it."""
    archive = machine.put(built(which, ".tar.gz"))
    machine.sh(f"cd /tmp; umask 077; setpriv --reuid=nobody tar xf {archive}; rm {archive}")
    return f"sh /tmp/{os.path.basename(archive).removesuffix('.tar.gz')}/install.sh"


def install_archive(machine, which="old"):
    return machine.sh(unpack(machine, which), limit=120)


def install_rpm(machine, which="old"):
    # Debian's packages are not in rpm's database, so it cannot check dependencies.
    return machine.sh(f"rpm -U --oldpackage --nodeps {machine.put(built(which, '.rpm'))}", limit=120)


def call(machine, host="127.0.0.1"):
    """Counts once, and returns the number and its status."""
    output = machine.run("agicall", "--json", f"agi://{host}/count", "hits").stdout
    return json.loads(output)["number"], re.search(r'"TALLY_STATUS":"(\w+)"', output)[1]


def append(machine, path, text):
    machine.write(path, machine.read(path) + text)


def warnings(machine, check):
    lines = map(json.loads, machine.run("tallyctl", "--json", "doctor", check=False).stdout.splitlines())
    return [line["what"] for line in lines if line["check"] == check and line["degraded"]]


def join(machine, invitation):
    """Returns the command's output. Its exit status is 1 if numbers are not FINAL yet."""
    return machine.sh(re.search(r"tallyctl cluster join \S+", invitation)[0], check=False, limit=120)


def files_of_tally(machine):
    return machine.sh("find /opt /usr /etc/systemd -name '*tally*' -o -name 'agicall*'")


class PortableTest(RestartTest):
    def boot(self, name="vm"):
        machine = self.switch_on(name).wait_up()
        machine.sh(f"rm -f /etc/resolv.conf; echo nameserver {SERVER} >/etc/resolv.conf")
        return machine

    def take_slot(self, machine, port=4573):
        """Places a call that tries to hold the only slot of a limit until the test ends."""
        def connect(limit):
            with contextlib.closing(Namespace(machine.pid)) as network, network:
                return socket.create_connection(("127.0.0.1", port), seconds(limit))
        node = types.SimpleNamespace(connect=connect, url=lambda path="": f"agi://127.0.0.1/{path}")
        caller = LimitCall(node, "trunk=1")
        self.addCleanup(caller.end)
        return caller

    def lan(self, *machines):
        lan = Lan()
        self.addCleanup(lan.close)
        for number, machine in enumerate(machines, 1):
            lan.plug(machine, f"192.0.2.{number}")
        return lan

    @contextlib.contextmanager
    def server(self, lan, *command):
        with subprocess.Popen([*lan.enter(), *command], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True,
                              stderr=subprocess.DEVNULL, preexec_fn=die_with_parent) as process:
            try:
                yield process
            finally:
                process.kill()

    @contextlib.contextmanager
    def dns(self, lan, record):
        with tempfile.NamedTemporaryFile("w", dir=TMP) as zone:
            print(record, file=zone, flush=True)
            dns_py = os.path.join(ROOT, "tests", "support", "asterisk", "dns.py")
            with self.server(lan, sys.executable, "-B", dns_py, SERVER, zone.name) as dns:
                self.assertEqual(dns.stdout.readline(), "ready\n")
                yield


class Archive(PortableTest):
    def setUp(self):
        super().setUp()
        self.machine = self.boot()

    def test_it_serves_a_call_a_limit_and_a_page(self):
        machine = self.machine
        self.assertNotRegex(machine.sh("ldconfig -p"), r"libnng|libsodium|libuv\.|libcurl|libcrypto.so.3|libjansson")
        self.assertIn("#tryinclude /etc/tally/extensions_tally.conf", install_archive(machine))
        self.assertEqual(call(machine), (1, "FINAL"))
        self.assertEqual(machine.sh("systemctl is-enabled tally; stat -c %U /var/lib/tally"), "enabled\ntally\n")
        self.assertEqual(machine.sh("systemctl is-active tally-backup.timer; systemctl start tally-backup"), "active\n")
        self.assertEqual(machine.sh("find /opt/tally ! -type l '(' ! -user root -o ! -perm -004 -o -perm /022 ')'"), "")
        self.assertRegex(machine.sh("tallyctl doctor", check=False), r"\nok +seccomp .*\nok +systemd .*\nok ")
        self.assertIn("OLDER SYSTEMS", machine.sh("man tallyd"))
        machine.sh("test -f /usr/share/doc/tally/index.md; test -f /usr/share/tally/extensions_tally_freepbx.conf")
        machine.sh("test -f /usr/share/tally/freepbx/tally/module.xml && /usr/share/tally/freepbx/setup.sh --help")
        self.assertIn("added the table for DE", machine.sh("/usr/share/tally/setup.sh DE"))

        machine.write(CONF, "[node]\nstate = /var/lib/tally\n"
                            "[web]\nlisten = 127.0.0.1:8080\n[page lobby]\ntitle = Now serving\ncounter = hits\n")
        restart(machine)

        self.assertEqual([self.take_slot(machine).status for _ in range(2)], ["FINAL", "DENIED"])

        network = Namespace(machine.pid)
        self.addCleanup(network.close)

        def get(path):
            with network, contextlib.suppress(OSError), urlopen(f"http://127.0.0.1:8080{path}") as response:
                return response.read().decode()
            return ""
        eventually(lambda: re.search('"Now serving".*"total":1}', get("/lobby.json")), 20, "the page shows the total")
        self.assertIn("<!DOCTYPE html>", get("/lobby"))

    def test_it_uses_the_host_s_names_and_time_zone_but_none_of_its_libraries(self):
        machine = self.machine
        machine.write("/etc/nsswitch.conf", "passwd: compat\ngroup: compat\nhosts: files hesiod dns\n")
        append(machine, "/etc/hosts", "127.0.0.1 in-hosts\n")
        machine.sh("ln -sf /usr/share/zoneinfo/Asia/Kolkata /etc/localtime")
        install_archive(machine)
        self.assertEqual(call(machine, "in-hosts"), (1, "FINAL"))
        self.assertIn("+05:30", machine.sh("tallyctl export"))
        machine.sh("printf 'imported,7\\n' | iconv -t UTF-16 >/srv/totals.csv")
        with self.dns(self.lan(machine), "in-dns.example.net. IN A 127.0.0.1"):
            trace = machine.sh("""export LD_DEBUG=libs LD_LIBRARY_PATH=/lib/$(uname -m)-linux-gnu
                                  agicall agi://in-dns.example.net/count hits
                                  tallyctl import /srv/totals.csv --yes
                                  tallyd -n""")
        self.assertEqual(machine.sh("tallyctl get hits; tallyctl get imported"), "2\n7\n")
        loaded = re.findall(r"calling init: (\S+)", trace)
        for pid in machine.sh("pgrep tallyd").split():
            loaded += re.findall(r"(?m) r-xp .* (/\S+)$", machine.sh(f"cat /proc/{pid}/maps"))
        self.assertEqual({os.path.dirname(path) for path in loaded},
                         {home("old") + directory for directory in ("/lib", "/lib/gconv", "/sbin")})
        self.assertEqual(machine.sh(f"readlink /proc/{master_pid(machine)}/exe"), home("old") + "/sbin/tallyd\n")
        self.assertEqual(sorted(machine.sh("env -i /usr/bin/tallyctl when hits 1 -- /usr/bin/env").split()),
                         ["TALLY_COUNTER=hits", "TALLY_TOTAL=2"])

    def test_it_imports_other_encodings_without_the_host_s_converters(self):
        machine = self.machine
        install_archive(machine)
        machine.write("/srv/list.csv", "+49301234567,Müller €\n")
        machine.sh("""iconv -f UTF-8 -t CP1252 /srv/list.csv >/srv/ansi.csv
                      iconv -f UTF-8 -t UTF-16 /srv/list.csv >/srv/wide.csv
                      mount -t tmpfs none /usr/lib/$(uname -m)-linux-gnu/gconv
                      tallyctl notes ansi --import /srv/ansi.csv --encoding windows-1252 --yes
                      tallyctl notes wide --import /srv/wide.csv --yes""")
        for name in "ansi", "wide":
            self.assertIn("Müller €", machine.sh(f"tallyctl notes {name}"))
        self.assertEqual(call(machine), (1, "FINAL"))

    def test_every_library_is_listed_with_its_version_and_license(self):
        install_archive(self.machine)
        bundled = "/usr/share/doc/tally/bundled"
        rows = [line.split("\t") for line in self.machine.sh(f"tail -n +2 {bundled}/versions.tsv").splitlines()]
        # The gconv modules are part of the package of libc.so.6.
        self.assertEqual(sorted(row[0] for row in rows),
                         sorted(self.machine.sh("ls --ignore=gconv /opt/tally/current/lib").split()))
        for _, package, version, _, _ in rows:
            self.assertEqual(run("dpkg-query", "-W", "-f", "${Version}", package).stdout, version)
        self.machine.sh(f"cd {bundled}; wc common-licenses/LGPL-2.1 " + " ".join(f"{row[1]}.copyright" for row in rows))

    def test_the_installer_refuses_an_unsuitable_system_and_changes_nothing(self):
        machine, install = self.machine, unpack(self.machine, "old")
        for prepare, undo, cause in (
                ("echo 'echo systemd 208' >/usr/sbin/systemctl; chmod +x /usr/sbin/systemctl", "rm /usr/sbin/systemctl",
                 "needs systemd 219 or later, but this system has 208"),
                ("touch /usr/bin/tallyctl", "rm /usr/bin/tallyctl", "/usr/bin/tallyctl belongs to another"),
                ("mount -t tmpfs -o size=4M tmpfs /opt", "test ! -e /opt/tally; umount /opt", "No space left"),
                ("mount -t tmpfs -o noexec tmpfs /opt", "umount /opt", "does not run on this machine.*denied")):
            machine.sh(prepare)
            refused = machine.run("sh", "-c", install, check=False)
            self.assertEqual(refused.returncode, 1)
            self.assertRegex(refused.stderr, cause)
            machine.sh(undo)
            self.assertEqual(files_of_tally(machine), "")

    def test_installing_again_repairs_a_damaged_build_on_a_file_system_of_its_own(self):
        machine = self.machine
        machine.sh("mkdir /opt/tally; mount -t tmpfs -o mode=755 tmpfs /opt/tally")
        install_archive(machine)
        machine.sh("rm /opt/tally/current/lib/libnng.so.1 /usr/bin/agicall")
        install_archive(machine)
        self.assertEqual(call(machine), (1, "FINAL"))
        machine.sh(f"rm -r {home('old')}; sh /opt/tally/install.sh --remove")
        self.assertEqual(machine.sh("ls -A /opt/tally; ps -C tallyd -o stat= | grep -v Z || :"), "")

    def test_installing_again_replaces_a_missing_configuration_and_reports_a_disabled_service(self):
        machine = self.machine
        machine.sh("touch /etc/freepbx.conf")
        install_archive(machine)
        self.assertEqual(call(machine, "127.0.0.1:4673"), (1, "FINAL"))
        # Purging the Debian package and rebooting leaves this state.
        machine.sh(f"rm {CONF}; systemctl disable --now tally")
        self.assertRegex(install_archive(machine), rf"(?s)Created {CONF} .*is disabled, so it is not started")
        machine.sh("systemctl start tally")
        self.assertEqual(call(machine, "127.0.0.1:4673"), (2, "FINAL"))

    def test_an_interrupted_installation_or_removal_can_be_removed(self):
        machine, remove = self.machine, "sh /opt/tally/install.sh --remove"
        # A directory in the place of a file stops the script before it installs the units, or after it removes them.
        machine.sh("mkdir /usr/bin/agicall.new")
        self.assertRaisesRegex(AssertionError, "Is a directory", install_archive, machine)
        machine.sh(f"rmdir /usr/bin/agicall.new; {remove}")
        install_archive(machine)
        machine.sh("rm /usr/sbin/tallyd; mkdir /usr/sbin/tallyd")
        self.assertRaisesRegex(AssertionError, "Is a directory", machine.sh, remove)
        machine.sh(f"rmdir /usr/sbin/tallyd; {remove}")
        self.assertEqual(files_of_tally(machine), "")


class OldSystemd(PortableTest):
    """These tests imitate an old systemd, unless TALLY_DEBIAN really has that version."""

    PORTS = {"tally": 4573, "tally@east": 4601}

    def start_nodes(self, version, install):
        machine = self.boot()
        imitate_systemd(machine, version)
        install(machine)
        for name, state, port in ("tally", "tally", 4573), ("east", "tally-east", 4601):
            machine.write(f"/etc/tally/{name}.conf", f"[node]\nuser = tally\nstate = /var/lib/{state}\n[fastagi]\n"
                                                     f"listen = 127.0.0.1:{port}\ndrain-time = 1s\n{SCRIPT}")
        machine.sh("systemctl reload tally; systemctl enable --now tally@east")
        return machine

    def check_upgrade_keeps_slots(self, machine, install):
        holders = [self.take_slot(machine, port) for port in self.PORTS.values()]
        self.assertNotRegex(install(machine, "new"), "not restarted|scriptlet")
        for unit in self.PORTS:
            pid = machine.sh(f"systemctl show -p MainPID {unit} | cut -d = -f 2").strip()
            self.assertEqual(machine.sh(f"readlink /proc/{pid}/exe"), home("new") + "/sbin/tallyd\n")
        machine.sh("systemctl restart tally tally@east")
        self.assertEqual([holder.is_cut() for holder in holders], [False, False])
        self.assertEqual([self.take_slot(machine, port).status for port in self.PORTS.values()], ["DENIED"] * 2)

    def check_stop(self, machine):
        machine.sh("systemctl stop tally tally@east")
        self.assertEqual(machine.sh("systemctl show -p ActiveState tally tally@east").split(),
                         ["ActiveState=inactive"] * 2)
        # Workers that were only left behind would wait a minute for their next master.
        self.assertIn("SIGTERM: accepting no more calls", machine.sh("journalctl -t tallyd"))
        eventually(lambda: not machine.sh("ps -C tallyd -o stat= | grep -v Z || :"), 15, "all processes have exited")

    def check_installer_waits_for_the_start(self, machine):
        install_archive(machine, "new")
        self.assertEqual(call(machine)[1], "FINAL")
        machine.sh("systemctl start tally@east")
        append(machine, "/etc/tally/east.conf", "no such setting\n")
        self.assertRaisesRegex(AssertionError, r"east.service: /etc/tally/east.conf:\d+", install_archive, machine)
        self.assertEqual(machine.sh("ls -d /opt/tally/[0-9]*"), home("new") + "\n")
        self.assertEqual(call(machine, "127.0.0.1:4601")[1], "FINAL")
        machine.sh("rm /etc/tally/east.conf")
        self.assertRaisesRegex(AssertionError, "a node did not start", install_archive, machine, "new")
        self.assertIn("tally@east.service was not restarted", install_archive(machine, "new"))
        append(machine, CONF, "no such setting\n")
        self.assertRaisesRegex(AssertionError, "the nodes keep running", install_archive, machine, "new")
        machine.sh("systemctl stop tally")
        self.assertRaisesRegex(AssertionError, "a node did not start", install_archive, machine, "new")

    def upgrade_under_239(self, install):
        machine = self.start_nodes(239, install)
        held, new_calls = self.start_calls(machine, "hold", 20, 0), self.start_calls(machine, "come", 10, 1)
        self.check_upgrade_keeps_slots(machine, install)
        self.assertCallsIntact(machine, held.calls() + new_calls.calls())
        (hardening,) = warnings(machine, "systemd")
        self.assertIn("ProtectProc=invisible", hardening)
        self.check_stop(machine)
        return machine

    def test_under_239_an_upgrade_of_the_archive_refuses_no_call_and_keeps_slots(self):
        self.check_installer_waits_for_the_start(self.upgrade_under_239(install_archive))

    def test_under_239_an_upgrade_of_the_rpm_refuses_no_call_and_keeps_slots(self):
        self.upgrade_under_239(install_rpm)

    def test_under_219_the_archive_serves_backs_up_runs_hooks_upgrades_and_is_removed(self):
        machine = self.start_nodes(219, install_archive)
        for unit, port in self.PORTS.items():
            backup, state = unit.replace("tally", "tally-backup"), unit.replace("@", "-")
            self.assertEqual(call(machine, f"127.0.0.1:{port}"), (1, "FINAL"))
            self.assertEqual(machine.sh(f"stat -c '%U %a' /var/lib/{state}"), "tally 700\n")
            machine.sh(f"systemctl enable --now {backup}.timer; systemctl start {backup}")
            self.assertEqual(machine.sh(f"tallyctl -d /var/backups/{state}/tally-* get hits 2>/dev/null"), "1\n")
        restarts, hardening = warnings(machine, "systemd")
        self.assertIn("keep calls in progress, but refuse new callers", restarts)
        self.assertIn("SystemCallFilter=", hardening)

        machine.sh(Walk("deploy/docs/monitoring.md", None, "Hooks").next().text)
        self.check_upgrade_keeps_slots(machine, install_archive)
        machine.sh("tallyctl remember night=on")
        eventually(lambda: machine.sh("cat /run/night-mode", check=False) == "on\n", 60, "the hook has run")
        self.assertNotRegex(machine.sh("journalctl"), r"tally\S*\.(service|timer):\d+")

        self.check_stop(machine)
        machine.sh("chown -R root:root /var/lib/tally")  # as after a copy from another machine
        self.check_installer_waits_for_the_start(machine)
        machine.sh("sh /opt/tally/install.sh --remove")
        self.assertEqual(files_of_tally(machine), "")


class Lifecycle(PortableTest):
    def check_lifecycle(self, install, remove):
        machine = self.boot()
        machine.sh("touch /etc/freepbx.conf")
        self.assertIn("port 4673, because FreePBX", install(machine))
        self.assertEqual(call(machine, "127.0.0.1:4673"), (1, "FINAL"))
        conf = f"[node]\nstate = /var/lib/tally\n[fastagi]\nlisten = 127.0.0.1:4573\n{SCRIPT}"
        machine.write(CONF, conf)
        machine.write("/etc/tally/east.conf",
                      "[node]\nstate = /var/lib/tally-east\n[fastagi]\nlisten = 127.0.0.1:4601\n")
        machine.sh("systemctl restart tally; systemctl enable --now tally@east")
        held, new_calls = self.start_calls(machine, "hold", 20, 0), self.start_calls(machine, "come", 10, 1)
        for which in ("new", "new", "old"):
            if install is install_rpm and machine.sh("readlink -f /opt/tally/current").strip() == home(which):
                continue  # Unlike the installer, rpm refuses to install a version again.
            self.run_event(machine, lambda machine, which=which: install(machine, which), 20)
            self.assertEqual(machine.sh("ls -d /opt/tally/[0-9]*"), home(which) + "\n")
            for unit in ("tally", "tally@east"):
                self.assertEqual(machine.sh(f"readlink /proc/{master_pid(machine, unit)}/exe"),
                                 home(which) + "/sbin/tallyd\n")
        self.assertCallsIntact(machine, held.calls() + new_calls.calls())
        self.assertEqual(call(machine), (2, "FINAL"))

        with self.assertRaisesRegex(AssertionError, "belongs to another installation|installed from the archive"):
            (install_archive if install is install_rpm else install_rpm)(machine, "new")
        self.assertIn("data and keys in /var/lib/tally", machine.sh(remove, limit=120))
        self.assertEqual(machine.sh("ps -C tallyd -o stat= | grep -v Z || :") + files_of_tally(machine), "")
        machine.sh("systemctl mask tally")
        self.assertIn("tally.service is masked, so it is not started", install(machine, "new"))
        machine.sh("systemctl unmask tally; systemctl start tally")
        self.assertEqual((call(machine), machine.read(CONF)), ((3, "FINAL"), conf))

    def test_the_archive_keeps_calls_and_counts_across_an_upgrade_and_a_downgrade(self):
        self.check_lifecycle(install_archive, "sh /opt/tally/install.sh --remove")

    def test_the_rpm_keeps_calls_and_counts_across_an_upgrade_and_a_downgrade(self):
        self.check_lifecycle(install_rpm, "rpm -e tally")

    def test_an_old_node_is_upgraded_only_once_it_is_stopped(self):
        for install in install_archive, install_rpm:
            machine = self.boot()
            install(machine)
            machine.run_as_old_version()
            before = files_of_tally(machine), master_pid(machine)
            with self.assertRaisesRegex(AssertionError, "Stop all nodes"):
                install(machine, "new")
            self.assertEqual((files_of_tally(machine), master_pid(machine)), before)
            self.assertEqual(call(machine), (1, "FINAL"))
            machine.sh("systemctl stop tally 'tally@*'")
            install(machine, "new")
            self.assertEqual(machine.sh("readlink -f /opt/tally/current"), home("new") + "\n")
            self.assertEqual(call(machine), (2, "FINAL"))

    def test_the_rpm_is_installed_upgraded_and_removed_in_a_root_that_is_not_booted(self):
        machine = self.boot()
        old, new = (machine.put(built(which, ".rpm")) for which in ("old", "new"))
        self.assertEqual({line.split()[0] for line in machine.sh(f"rpm -qp --requires --provides {old}").splitlines()
                          if not line.startswith(("rpmlib(", "tally"))},
                         {"/bin/sh", "systemd", "coreutils", "findutils", "gawk", "grep", "sed"})
        machine.sh("install -D /usr/lib/os-release /usr/local/lib/systemd/system/tally.service")
        self.assertRaisesRegex(AssertionError, "installed from source", install_rpm, machine)
        machine.sh("rm /usr/local/lib/systemd/system/tally.service")
        output = machine.run("unshare", "--mount", "sh", "-ec", f"""
            mount -t tmpfs tmpfs /run
            rpm -i --nodeps --noscripts {old}
            tallyd --version
            rpm -e --noscripts tally
            rpm -i --nodeps {old}
            rpm -U --nodeps {new}
            rpm -V --nodeps tally
            systemctl is-enabled tally
            tallyd -n
            rpm -e tally""", limit=120)
        self.assertIn("\nenabled\n", output.stdout)
        self.assertNotIn("scriptlet", output.stderr)
        self.assertEqual(files_of_tally(machine), "")


class Cluster(PortableTest):
    def pair(self):
        machines = [self.boot(name) for name in ("one", "two")]
        lan = self.lan(*machines)
        for machine in machines:
            # OpenSSL would refuse to work with this file.
            machine.sh("mkdir /usr/lib/ssl")
            machine.write("/usr/lib/ssl/openssl.cnf", "config_diagnostics = 1\nopenssl_conf = init\n[init]\n"
                                                      "providers = list\n[list]\nfips = fips\n[fips]\nactivate = 1\n")
            install_archive(machine)
        return lan, *machines

    def assertFinal(self, *machines, first=1):
        for machine in machines:
            eventually(lambda: machine.run("tallyctl", "status", check=False).returncode == 0, 90, "the node is OK")
        self.assertEqual([call(machine) for machine in machines * 2], [(first + n, "FINAL") for n in range(4)])

    @staticmethod
    def install_etcd(machine):
        """Stands in for the static binary of an etcd release: this machine's etcd, with its C library."""
        etcd = shutil.which("etcd")
        files = [etcd, *re.findall(r"(/\S+) \(", run("ldd", etcd).stdout)]
        machine.sh(f"mkdir /usr/local/etcd; mv {' '.join(map(machine.put, files))} /usr/local/etcd")
        machine.write("/srv/etcd", '#!/bin/sh\nd=/usr/local/etcd\nexec $d/ld-* --library-path $d $d/etcd "$@"\n')
        machine.sh("chmod 755 /srv/etcd; mv /srv/etcd /usr/local/bin/")

    def test_it_says_how_to_get_etcd_and_then_gives_final_numbers(self):
        _, one, two = self.pair()
        invited = one.sh("tallyctl cluster invite")
        self.assertRegex(invited, "github.com/etcd-io/etcd/releases to /usr/local/bin")
        self.assertNotIn("apt-get", invited)
        self.assertIn("etcd/releases", join(two, invited))
        one.sh("dpkg-deb --fsys-tarfile /var/cache/apt/archives/etcd-server_*.deb | tar -C / -x ./usr/bin/etcd")
        eventually(lambda: re.search(r"needs etcd 3\.4 or later, but /usr/bin/etcd .* 3\.3\.",
                                     " ".join(one.sh("tallyctl status", check=False).split())), 60, "3.3 is refused")
        self.assertRegex(one.sh("tallyctl cluster invite"), "etcd is too old.*etcd/releases")
        self.install_etcd(one)
        self.install_etcd(two)
        self.assertFinal(one, two)

        install_archive(one, "new")
        install_archive(two, "new")
        self.assertFinal(one, two, first=5)

    def test_an_external_etcd_is_verified_with_the_ca_bundle_of_red_hat_and_of_suse(self):
        lan, one, two = self.pair()
        folder = tempfile.mkdtemp(dir=TMP)
        self.addCleanup(shutil.rmtree, folder)
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=etcd", "-addext",
            "subjectAltName=DNS:etcd.example.net", "-keyout", f"{folder}/key", "-out", f"{folder}/ca")
        for machine, bundle in ((one, "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"),
                                (two, "/etc/ssl/ca-bundle.pem")):
            machine.sh(f"rm -rf /etc/ssl/certs; install -D -m 644 {machine.put(f'{folder}/ca')} {bundle}")
            append(machine, CONF, "\n[etcd]\nendpoint = https://etcd.example.net\n")
            restart(machine)
        url = f"https://{SERVER}:2379"
        etcd = self.server(lan, "etcd", f"--data-dir={folder}/data", f"--listen-client-urls={url}",
                           f"--advertise-client-urls={url}", f"--cert-file={folder}/ca", f"--key-file={folder}/key")
        with etcd, self.dns(lan, f"etcd.example.net. IN A {SERVER}"):
            join(two, one.sh("tallyctl cluster invite"))
            self.assertFinal(one, two)
