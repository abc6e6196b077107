"""Tests the package's maintainer scripts and the shell commands of its unit without a booted system: absolute paths
are redirected into the test's directory, and systemd's programs are stand-ins. tests/package covers the real ones."""

import os
import re
import shutil
import subprocess

import pytest

from support.fake_systemd import SystemdNode
from support.harness import ROOT, TALLYCTL, ServerTest, run, seconds
from support.joined_cluster import JoinTest


def shipped(path):
    with open(os.path.join(ROOT, "deploy", path), encoding="utf-8") as file:
        return file.read()


def preinst():
    """Return the package's preinst, as debian/rules assembles it."""
    token, path = re.search(r"dh_installdeb -D(\w+)=@deploy/(\S+)", shipped("debian/rules")).groups()
    return shipped("debian/tally.preinst").replace(f"#{token}#", shipped(path))


def write(path, text=""):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def run_script(root, script, *args, programs=None, **variables):
    """Run a shell script with `root` as its root directory, and return its output. `programs` maps the names of
    commands to the shell code that replaces them."""
    for name, code in (programs or {}).items():
        write(f"{root}/bin/{name}", f"#!/bin/sh\n{code}\n")
        os.chmod(f"{root}/bin/{name}", 0o755)
    script = re.sub(r"(?<![\w/])/(var|etc|proc|run|usr|lib|opt)/", root + r"/\1/", script)
    return subprocess.run(["sh", "-c", script, "sh", *args], check=True, text=True, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, timeout=seconds(30),
                          env={**os.environ, "PATH": f"{root}/bin:{os.environ['PATH']}", **variables}).stdout


def unit_command(setting):
    """Return the script that a setting of the unit passes to sh -c."""
    script, = re.findall(rf"(?m)^{setting}=[-+]*/bin/sh -c '(.*)'$", shipped("systemd/tally.service.in"))
    return script.replace("$$", "$").replace("@STATE@", "tally")


@pytest.mark.cluster
class Purge(JoinTest):
    def purge(self, state):
        """Purge a state directory, and return the files that are left."""
        packaged = os.path.join(self.folder, "var/lib/tally")
        os.renames(state, packaged)
        run_script(self.folder, shipped("debian/tally.postrm"), "purge")
        if os.path.exists(packaged):
            os.renames(packaged, state)
            return sorted(run("find", state, "-mindepth", "1", "-printf", "%P\n").stdout.split())
        return []

    def test_purge_removes_every_file_that_nodes_create(self):
        nodes = first, second = self.machine(1), self.machine(2)
        for node in nodes:
            node.hear()
        second.join(first.invite()[0], "--merge")
        first.ctl("remember", "night=on")
        first.ctl("count", "song", "--once", "100", "--vote", "final")
        backup, restored = (os.path.join(self.folder, name) for name in ("backup", "restored"))
        first.ctl("backup", backup, "--with-key")
        run(TALLYCTL, "-d", restored, "restore", backup, "--skip", "0")
        for node in nodes:
            node.ctl("checkpoint")
        for node in nodes:
            node.stop()
        merged, = (name for name in os.listdir(second.state) if name.startswith("merged-"))
        shutil.copytree(second.file(merged), second.file("old"))
        self.assertLessEqual({"etcd", "admissions"}, set(os.listdir(second.state)))
        # These exist only if a join or a write was interrupted.
        shutil.copytree(second.file("old"), second.file("old2"))
        for name in ("entry.keep", "entry.drop", "entry.add", "entry.add.new", "node.key.next", "old2/to-add",
                     "entry.merge", "old2/to-merge", "former-locks", "renumber", "log.going/0000000000000001.log"):
            write(second.file(name))
        write(second.file("member-levels"))  # Only an old state directory has this file.
        for state in (first.state, second.state, restored):
            self.assertEqual(self.purge(state), [])

    def test_purge_keeps_the_administrator_s_files_and_a_new_node_starts_beside_them(self):
        node = self.machine(1)
        node.hear()
        node.stop()
        write(node.file("old", "FORMAT"), "tally state 1\n")
        write(node.file("old", "lock"))
        write(node.file("notes.txt"))
        self.assertEqual(self.purge(node.state), ["FORMAT", "notes.txt", "old", "old/FORMAT", "old/lock"])
        self.assertEqual(node.start().hear(), (1, "FINAL"))

    def test_purge_keeps_the_data_of_a_node_that_another_supervisor_runs(self):
        node = self.machine(1)
        node.hear()
        os.makedirs(f"{self.folder}/var/lib")
        os.symlink(node.state, f"{self.folder}/var/lib/tally")
        run_script(self.folder, shipped("debian/tally.postrm"), "purge")
        node.stop()
        self.assertEqual(node.start().hear(), (2, "FINAL"))


class Configure(ServerTest):
    """configure.sh, on a machine where the ports in TAKEN are in use."""

    def setUp(self):
        super().setUp()
        self.conf, self.include = (f"{self.folder}/etc/tally/{name}.conf" for name in ("tally", "extensions_tally"))
        self.template = f"{self.folder}/share/extensions_tally.conf"
        self.shipped = shipped("tally.conf").replace("/var/lib/", f"{self.folder}/var/lib/")
        write(self.conf, self.shipped)
        write(self.template, shipped("asterisk/extensions_tally.conf"))
        write(f"{self.folder}/share/tally.conf", self.shipped)
        write(f"{self.folder}/share/calling_codes.txt", shipped("asterisk/calling_codes.txt"))
        write(f"{self.folder}/share/ports.sh", """
            has_freepbx() { [ -n "$FREEPBX" ]; }
            listening() { echo "$TAKEN" | grep -qw "$1"; }
            program_on() { echo node; }""")

    def configure(self, *args, taken="", freepbx="", asterisk="exit 1", tallyctl="exit 1"):
        """Returns the listen addresses in tally.conf and the URLs in the include file."""
        self.output = run_script(self.folder, shipped("configure.sh"), *args, TAKEN=taken, FREEPBX=freepbx,
                                 programs={"dirname": f"echo {self.folder}/share", "asterisk": asterisk,
                                           "tallyctl": tallyctl, "hostname": "echo 192.0.2.1"})
        found = run("sed", "-n", r"s/^\(listen = \|TALLY=\)//p", self.conf, self.include, check=False)
        return found.stdout.splitlines()

    def test_an_upgrade_lifts_the_setups_limit_once_unless_history_is_erased(self):
        for kept in "keep-time = 70d\nerase-history = On\n", "keep-time = 700d\n", "#keep-time = 70d\n":
            write(self.conf, f"[log]\n{kept}")
            self.configure()
            self.assertEqual((run("cat", self.conf).stdout, "keep-time" in self.output), (f"[log]\n{kept}", False))
        write(self.conf, "[log]\nkeep-time = 70d\nerase-history = no\n")
        self.configure()
        self.assertIn("changed keep-time from 70d to 36500d", self.output)
        self.assertIn("\nkeep-time = 36500d\nerase-history = no\n", run("cat", self.conf).stdout)
        run("sed", "-i", "s/36500d/70d/", self.conf)
        self.configure()
        self.assertIn("\nkeep-time = 70d\n", run("cat", self.conf).stdout)

    def add_process(self, pid, uid, program, name, network=1):
        process = f"{self.folder}/proc/{pid}"
        write(f"{process}/status", f"Uid:\t0\t{uid}\t0\t{uid}\n")
        write(f"{process}/cmdline", f"{name}\0-f\0")
        os.mkdir(f"{process}/ns")
        os.symlink(f"net:[{network}]", f"{process}/ns/net")
        os.symlink(f"/usr/sbin/{program}", f"{process}/exe")

    def setting(self, name):
        return re.findall(rf"(?m)^{name} = (\S+)", run("cat", self.conf).stdout)

    def upgrade(self, listen, url, console=True):
        """Upgrades a node without allow-user, whose Asterisk calls `url`. Returns the admitted users."""
        write(f"{self.folder}/var/lib/tally/node.key")
        write(self.conf, f"[node]\nstate = own\n[fastagi]\nlisten = {listen}\n")
        write(self.include, f"TALLY={f'agi://{listen}' if console else url}\n")
        self.configure(asterisk=f"echo '   TALLY={url}'" if console else "exit 1")
        return self.setting("allow-user")

    def start_asterisk(self):
        self.add_process("self", 0, "sh", "sh")
        self.add_process(11, 4101, "asterisk", "asterisk")

    def test_an_upgrade_admits_an_asterisk_that_calls_the_node_directly_once(self):
        self.start_asterisk()
        for case in (("127.0.0.1:4573", "agi://localhost"), ("0.0.0.0:5000", "agi://192.0.2.1:5000/"),
                     ("[::]:4573", "agi://[::1]"), ("127.0.0.1:4573", "agi://127.0.0.1:4573", False)):
            run("rm", "-f", f"{self.folder}/etc/tally/allow-user.written")
            self.assertEqual(self.upgrade(*case), ["asterisk", "4101"], case)
            self.assertIn("set allow-user = any", self.output)
        self.assertEqual((self.upgrade(*case), "allow-user" in self.output), ([], False))

    def test_an_upgrade_only_prints_the_line_unless_it_sees_that_asterisk_calls_the_node_directly(self):
        def check(*case):
            self.assertEqual(self.upgrade(*case), [], case)
            self.assertIn("\n    allow-user = asterisk\n", self.output)
        direct = "127.0.0.1:4573", "agi://127.0.0.1:4573"
        check(*direct)
        self.start_asterisk()
        for url in "agi://127.0.0.1:4580", "agi://127.0.0.2:4573", "hagi://tally.example.com", "":
            check("127.0.0.1:4573", url)
            check("127.0.0.1:4573", url, False)
        check("0.0.0.0:4573", "agi://192.0.2.2")
        write(f"{self.folder}/proc/net/tcp", "0: 0100007F:9C40 0100007F:11DD 01 0:0 0:0 0 4102\n"
                                             "1: 0100007F:11DD 0100007F:9C40 01 0:0 0:0 0 4103\n")
        check(*direct)

    def test_an_upgrade_only_prints_the_line_while_the_configuration_cannot_be_changed(self):
        direct, sed = ("127.0.0.1:4573", "agi://127.0.0.1:4573"), f"{self.folder}/bin/sed"
        self.start_asterisk()
        # This is how sed fails on a file that is immutable, or a mount point.
        write(sed, f'#!/bin/sh\n[ "$1" != -i ] || exit 4\nexec {shutil.which("sed")} "$@"\n')
        os.chmod(sed, 0o755)
        self.assertEqual(self.upgrade(*direct), [])
        self.assertIn("\n    allow-user = asterisk\n    allow-user = 4101\n", self.output)
        os.remove(sed)
        self.assertEqual(self.upgrade(*direct), ["asterisk", "4101"])

    def test_a_reinstallation_restores_a_deleted_configuration_unless_only_instances_run(self):
        self.configure()
        write(f"{self.folder}/var/lib/tally/node.key")
        write(f"{self.folder}/usr/share/zoneinfo/zone.tab", "DE\t+5230+01322\tEurope/Berlin\n")
        os.symlink("/usr/share/zoneinfo/Europe/Berlin", f"{self.folder}/etc/localtime")

        def restored(**programs):
            os.remove(self.conf)
            self.configure(**programs)
            return self.setting("allow-user") + self.setting("country")
        self.assertEqual(restored(), ["asterisk", "49"])
        write(f"{self.folder}/var/backups/tally/tally-2026-12-24.1/FORMAT", '{"made_ms":1,"country":41}\n')
        self.assertEqual(restored(), ["asterisk", "41"])
        self.assertEqual(restored(tallyctl="""echo '{"settings":{"country":43}}'"""), ["asterisk", "43"])
        os.rename(self.conf, f"{self.folder}/etc/tally/east.conf")
        self.configure()
        self.assertEqual((os.path.exists(self.conf), "configure.sh --create" in self.output), (False, True))

    def test_a_first_installation_admits_a_stopped_asterisk_and_one_in_a_container_on_its_network(self):
        write(f"{self.folder}/etc/asterisk/asterisk.conf", "[options]\n;runuser = old\nrunuser = pbx ; The user.\n")
        write(f"{self.folder}/etc/default/asterisk", '#AST_USER="old"\nAST_USER="voip"\n')
        for pid, uid, program, name, network in (("self", 0, "sh", "sh", 1), (11, 4101, "asterisk", "asterisk", 1),
                                                 (12, 4101, "asterisk", "asterisk", 1),
                                                 (13, 4102, "asterisk", "rasterisk", 1),
                                                 (14, 4103, "asterisk", "asterisk", 2), (15, 4104, "sh", "asterisk", 1),
                                                 (16, 0, "asterisk", "asterisk", 1)):
            self.add_process(pid, uid, program, name, network)
        self.configure()
        self.assertCountEqual(re.findall(r"(?m)^allow-user = (.*)", run("cat", self.conf).stdout),
                              ["asterisk", "pbx", "voip", "4101"])

    def test_the_package_insists_on_a_configuration_only_at_a_first_installation_and_purges_it(self):
        write(f"{self.folder}/usr/share/tally/configure.sh", 'echo "$@"')
        os.chmod(f"{self.folder}/usr/share/tally/configure.sh", 0o755)
        self.assertEqual([run_script(self.folder, shipped("debian/tally.postinst"), "configure", installed)
                          for installed in ("", "9.0.0")], ["--create\n", "\n"])
        run_script(self.folder, shipped("debian/tally.postrm"), "purge")
        self.assertFalse(os.path.exists(os.path.dirname(self.conf)))

    def test_a_new_node_takes_the_first_free_port_and_keeps_it_if_its_configuration_is_recreated(self):
        chosen = ["127.0.0.1:4773", "agi://127.0.0.1:4773"]
        self.assertEqual(self.configure(taken="4573 4673"), chosen)
        self.assertEqual(self.configure(taken="4773"), chosen)
        write(f"{self.folder}/var/lib/tally/node.key")
        os.remove(self.conf)
        self.assertEqual(self.configure("--create"), chosen)
        write(self.conf, "[fastagi]\nlisten = 127.0.0.1:5000\n")
        self.assertEqual(self.configure("--create")[0], "127.0.0.1:5000")

    def test_an_existing_node_keeps_4573(self):
        write(f"{self.folder}/var/lib/tally/node.key")
        self.assertEqual(self.configure(taken="4573", freepbx="yes"), ["127.0.0.1:4573", "agi://127.0.0.1:4573"])
        self.assertIn("Warning: FreePBX needs port 4573", self.output)

    def test_a_new_node_with_a_prepared_include_file_leaves_4573_to_freepbx(self):
        for before, after in ("192.0.2.1:4573", "192.0.2.1:4573"), ("127.0.0.1:4573", "127.0.0.1:4673"):
            write(self.conf, self.shipped)
            write(self.include, f"[globals]\nTALLY=agi://{before}\n")
            self.assertEqual(self.configure(freepbx="yes"), ["127.0.0.1:4673", f"agi://{after}"])

    def test_a_new_node_with_a_prepared_configuration_leaves_4573_to_freepbx(self):
        for text in "[node]\nstate = new", self.shipped.replace("#country", "country"):
            run("rm", "-f", self.include)
            write(self.conf, text)
            for _ in range(2):
                self.assertEqual(self.configure(freepbx="yes"), ["127.0.0.1:4673", "agi://127.0.0.1:4673"])
        for line in ("listen = 0.0.0.0:4573\n", "listen = 127.0.0.1:4573\r\n", ' Listen="0.0.0.0:4573" # all\n',
                     "listen => '0.0.0.0:4573'\n", "listen = 127.0.0.1:4573\nlisten = [::]:4573\nlisten = /tmp/agi\n"):
            run("rm", "-f", self.include)
            write(self.conf, "[node]\nstate = new\n[fastagi]\n" + line)
            self.assertEqual(self.configure(freepbx="yes")[-1], "agi://127.0.0.1:4673")
            self.assertNotIn(":4573", run("cat", self.conf).stdout)

    def test_an_existing_node_with_its_own_state_directory_and_a_witness_are_not_moved(self):
        write(f"{self.folder}/etc/tally/My State/node.key")
        for text in '[ Node ]\n State="My State" # here\n', "[node]\nstate = new\n[fastagi]\nworkers = 0\n":
            run("rm", "-f", self.include)
            write(self.conf, text)
            self.assertEqual(self.configure(taken="4573", freepbx="yes"), ["agi://127.0.0.1:4573"])

    def test_an_existing_node_keeps_4573_whichever_port_the_include_file_names(self):
        self.configure(taken="4573")
        write(f"{self.folder}/var/lib/tally/node.key")
        write(self.conf, self.shipped)
        for freepbx in "", "yes":
            self.assertEqual(self.configure(taken="4573", freepbx=freepbx), ["127.0.0.1:4573", "agi://127.0.0.1:4673"])
            self.assertRegex(self.output, "Warning: .* names port 4673")

    def test_a_recreated_configuration_does_not_take_the_port_of_another_node(self):
        write(f"{self.folder}/etc/tally/other.conf", "[fastagi]\nlisten = 127.0.0.1:4773\n")
        write(self.include, "TALLY=agi://127.0.0.1:4773\n")
        os.remove(self.conf)
        self.assertEqual(self.configure("--create"), ["127.0.0.1:4573", "agi://127.0.0.1:4773"])

    def test_an_existing_node_is_recognized_in_any_syntax_that_tallyd_accepts(self):
        def check(text, port):
            run("rm", "-f", self.include)
            write(self.conf, text)
            self.assertEqual(self.configure(taken="4573"), [f"agi://127.0.0.1:{port}"], text)
        write(f"{self.folder}/etc/tally/own/node.key")
        for text in "\ufeff[node]\nstate = own\n", "[node];x\nstate: own\n", "[node]\nstate => 'own'\n":
            check(text, 4573)
            check(text + "[fastagi]\nlisten => 0.0.0.0:5000\n", 5000)
        write(f"{self.folder}/var/lib/tally/node.key")
        check(f"[node]\nstate = \u201c{self.folder}/var/lib/tally\u201d\n", 4573)

    def test_an_edited_configuration_is_kept_and_gives_the_url(self):
        for addresses, urls in ((["192.0.2.1:4573"], ["agi://192.0.2.1:4573"]),
                                (['"127.0.0.1:5000" # ours'], ["agi://127.0.0.1:5000"]),
                                (["/tmp/agi", "[::]:5000"], ["agi://[::1]:5000"]), (["/tmp/agi"], [])):
            run("rm", "-f", self.include)
            write(self.conf, "[web]\nlisten=127.0.0.1:80\n[fastagi]\n" + "".join(f"listen = {a}\n" for a in addresses))
            self.assertEqual(self.configure(freepbx="yes"), addresses + urls)

    def test_an_upgrade_replaces_the_include_file_unless_more_than_its_url_was_edited(self):
        self.configure()
        for edit, replaced in (("s|^TALLY=.*|TALLY=agi://pbx|", True), ("/^TALLY_WATCHER=/s/yes/no/", False)):
            run("sed", "-i", edit, self.include)
            run("sed", "-i", f"1i ; newer {replaced}", self.template)
            self.assertEqual(self.configure(), ["127.0.0.1:4573", "agi://pbx"])
            self.assertEqual(f"; newer {replaced}" in run("cat", self.include).stdout, replaced)


class Unit(ServerTest):
    def drops_sockets(self, result):
        return "FDSTOREREMOVE=1" in run_script(self.folder, unit_command("ExecStopPost"), SERVICE_RESULT=result,
                                               programs={"systemd-notify": 'echo "$@"', "sleep": ":"})

    def test_callers_stay_queued_after_a_crash_but_not_after_a_start_that_failed_in_any_way(self):
        node = SystemdNode(os.path.join(self.folder, "n"))
        self.nodes.append(node)
        node.env["RUNTIME_DIRECTORY"] = os.path.join(self.folder, "run/tally")
        os.makedirs(node.env["RUNTIME_DIRECTORY"])
        node.start().master.kill()
        node.master.wait()
        self.assertFalse(self.drops_sockets("signal"))
        for result in ("signal", "core-dump", "timeout", "oom-kill", "exit-code"):
            self.assertTrue(self.drops_sockets(result), result)
        self.assertFalse(self.drops_sockets("success"))
        node.start()
        self.assertTrue(self.drops_sockets("exit-code"))

    def test_the_unit_waits_for_the_result_of_a_reload(self):
        self.assertEqual(re.findall(r"(?m)^ExecReload=(.*)", shipped("systemd/tally.service.in"))[-1],
                         "@SBIN@/tallyd -r -c @CONF@")

    def test_the_oom_killer_does_not_stop_the_service(self):
        self.assertIn("\nOOMPolicy=continue\n", shipped("systemd/tally.service.in"))

    def test_an_installation_starts_a_failed_instance_that_is_not_enabled_unless_policy_forbids_it(self):
        if not shutil.which("deb-systemd-invoke"):
            self.skipTest("there is no deb-systemd-invoke: install init-system-helpers")
        os.makedirs(os.path.join(self.folder, "run/systemd/system"))
        write(f"{self.folder}/usr/share/tally/configure.sh")
        os.chmod(f"{self.folder}/usr/share/tally/configure.sh", 0o755)
        shutil.copy(os.path.join(ROOT, "deploy", "restart_instances.sh"), f"{self.folder}/usr/share/tally")
        systemctl = """case "$*" in
            list-units*) printf 'tally@%s.service loaded %s - Tally\\n' down failed up active ;;
            *is-enabled*) echo disabled ;;
            *is-active*down*) exit 3 ;;
            *restart*) echo "$*" ;;
            esac"""

        def restarted():
            output = run_script(self.folder, shipped("debian/tally.postinst"), "configure", "9.0.0",
                                programs={"systemctl": systemctl}, DPKG_ROOT=self.folder)
            return re.findall(r"(\S*restart) tally@(\w+)", output)
        self.assertEqual(restarted(), [("reload-or-restart", "down"), ("restart", "up")])
        policy = os.path.join(self.folder, "usr/sbin/policy-rc.d")
        write(policy, "#!/bin/sh\nexit 101\n")
        os.chmod(policy, 0o755)
        self.assertEqual(restarted(), [])


class FailedInstance(ServerTest):
    def upgrade(self, script, arguments, state):
        """Runs a script while tally@bad is in `state` and cannot start. Returns the restarts and the exit status."""
        share = f"{self.folder}/usr/share/tally"
        os.makedirs(f"{self.folder}/run/systemd/system", exist_ok=True)
        for name, text in (("configure.sh", ""), ("restart_instances.sh", shipped("restart_instances.sh")),
                           ("upgrade.sh", re.sub(" /(run|usr)/", rf" {self.folder}/\1/", script))):
            write(f"{share}/{name}", text)
            os.chmod(f"{share}/{name}", 0o755)
        systemctl = f"""case "$*" in
            list-units*) printf 'tally@%s.service loaded %s - Tally\\n' bad {state} good active ;;
            *restart*bad*) exit 1 ;;
            restart*) echo "$2" ;;
            esac"""
        return run_script(self.folder, f"/usr/share/tally/upgrade.sh {arguments}; echo $?",
                          programs={"systemctl": systemctl, "deb-systemd-invoke": systemctl}).split()

    def test_a_portable_upgrade_restarts_the_other_nodes_and_fails_only_if_the_instance_was_running(self):
        for state, status in ("active", "1"), ("failed", "0"), ("activating", "0"):
            self.assertEqual(self.upgrade(shipped("portable/service.sh"), "restart", state),
                             ["tally@good.service", "tally.service", status], state)

    def test_the_portable_build_enables_the_nightly_backup_once_and_starts_it_only_while_it_is_enabled(self):
        def actions(command, timer):
            systemctl = f"""case "$*" in
                *is-enabled*timer) [ $1 = --quiet ] || echo {timer}; [ {timer} = enabled ] ;;
                *timer) echo "$*" ;;
                esac"""
            return run_script(self.folder, f"/usr/share/tally/upgrade.sh {command}",
                              programs={"systemctl": systemctl, "systemd-sysusers": ""})

        self.upgrade(shipped("portable/service.sh"), "restart", "active")
        self.assertEqual([actions("setup", timer) for timer in ("disabled", "masked")],
                         ["--quiet enable tally-backup.timer\n", ""])
        self.assertEqual([actions("restart", timer) for timer in ("enabled", "disabled")],
                         ["start tally-backup.timer\n", ""])

    def test_the_debian_package_restarts_the_other_nodes_and_is_configured(self):
        postinst = shipped("debian/tally.postinst").replace("#DEBHELPER#", "systemctl restart tally.service")
        self.assertEqual(self.upgrade(postinst, "configure 9.0.0", "active"),
                         ["tally@good.service", "tally.service", "0"])


class BesideThePortableBuild(ServerTest):
    def test_the_package_is_not_unpacked_over_the_portable_build(self):
        run_script(self.folder, preinst(), "install")
        write(f"{self.folder}/opt/tally/manifest")
        with self.assertRaises(subprocess.CalledProcessError):
            run_script(self.folder, preinst(), "install")

    def test_purging_a_removed_package_keeps_the_data_that_a_portable_or_source_installation_uses(self):
        files = [f"{self.folder}/{path}" for path in
                 ("var/lib/tally/FORMAT", "var/lib/tally/node.key", "etc/tally/extensions_tally.conf")]
        for path in files:
            write(path, "tally state 1\n")
        for prefix in ("usr", "usr/local"):
            unit = f"{self.folder}/{prefix}/lib/systemd/system/tally.service"
            write(unit)
            self.assertIn("so it stays", run_script(self.folder, shipped("debian/tally.postrm"), "purge"))
            self.assertEqual([path for path in files if not os.path.exists(path)], [])
            os.remove(unit)


class Chroots(ServerTest):
    def test_concurrent_requests_for_one_chroot_create_it_once(self):
        script = shipped("debian/root.sh") + """
            for _ in 1 2 3; do { keep_root sid "$1" && ls "$1"; } & done
            wait"""
        mmdebstrap = 'shift 4; echo created; mkdir "$1"; sleep 0.5'
        output = run_script(self.folder, script, os.path.join(self.folder, "chroots", "sid"),
                            programs={"mmdebstrap": mmdebstrap}, DEBIAN_MIRROR="unused")
        self.assertEqual(output.split(), ["created"] + ["complete"] * 3)
