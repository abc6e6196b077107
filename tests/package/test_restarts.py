"""Tests upgrading and restarting a single node under a real systemd while calls are in progress."""

import os
import re
import time

import pytest

from support.harness import LONG, eventually
from support.package.long_call_generator import SCRIPT
from support.package.restart_test_helpers import (DEB, DRAIN, EVENTS, HANGUP_SPREAD, HELD_CALLS, NEWER_DEB, RATE,
                                                  RestartTest, install, master_pid, node_status, old_worker_calls,
                                                  restart, upgrade)

# Shell script that builds a newer, broken package: its tallyd links against a library that does not exist.
BUILD_BROKEN = """
dpkg-deb -R {deb} /srv/broken
sed -i 's/^Version: .*/&+broken/' /srv/broken/DEBIAN/control
sed -i 's/libsodium\\.so/libmissed.so/' /srv/broken/usr/sbin/tallyd
dpkg-deb -Znone -b /srv/broken /srv/broken.deb
"""


def conf(state="tally", more=""):
    """Return a tally.conf. A long run uses the default timeouts; a short run lowers them so that calls outlast them."""
    return (f"[node]\nstate = /var/lib/{state}\n[fastagi]\nlisten = 127.0.0.1:4573\nallow = 127.0.0.0/8\nworkers = 2\n"
            f"drain-time = {DRAIN}s\n{more}\n{SCRIPT}")


def installed_release(machine):
    return re.search(r"\d+\.\d+\.\d+", machine.sh("dpkg-query -W tally"))[0]


def running_release(machine):
    return re.match(r"\d+\.\d+\.\d+", node_status(machine)["version"])[0]


class Restarts(RestartTest):
    def setUp(self):
        super().setUp()
        self.machine = self.switch_on("vm").wait_up()
        self.deb = self.machine.put(DEB)
        self.machine.run("dpkg", "--install", self.deb)
        self.configure(conf())

    def configure(self, text):
        self.machine.write("/etc/tally/tally.conf", text)
        restart(self.machine)

    def processes(self):
        return self.machine.sh("ps -C tallyd -o stat=,args= | grep -v ^Z || :")

    def is_refused(self):
        return "refused" in self.machine.sh("agicall agi://127.0.0.1/hits", check=False, limit=20)

    def test_calls_survive_an_upgrade_a_restart_a_killed_master_and_twenty_quick_restarts(self):
        machine = self.machine
        self.create_counters(machine)
        new_calls = self.start_calls(machine, "come", RATE, 2)
        for round_number, event in enumerate(EVENTS, 1):
            self.start_calls(machine, "hold", HELD_CALLS, HANGUP_SPREAD)
            self.run_event(machine, event, round_number * HELD_CALLS)
        time.sleep(DRAIN + 1)
        for generator in self.generators[1:]:
            generator.release()
        held_results = [call for generator in self.generators[1:] for call in generator.calls()]
        new_results = new_calls.calls()
        print(f"{len(held_results)} waiting calls, {node_status(machine)['counters']} counters")
        self.assertEqual(len(held_results), len(EVENTS) * HELD_CALLS)
        self.assertCallsIntact(machine, held_results + new_results)
        self.assertLatencyBounded(new_results)
        eventually(lambda: self.processes().count("worker") == 2, 20, "old workers have ended with their calls")

    @pytest.mark.long
    @pytest.mark.platform
    def test_calls_survive_the_upgrade_from_a_released_package(self):
        machine = self.machine = self.switch_on("released").wait_up()
        install(machine, machine.put(os.environ["TALLY_RELEASED_DEB"]))
        self.configure(conf())
        released = installed_release(machine)
        self.assertEqual(running_release(machine), released)
        self.create_counters(machine)
        new_calls = self.start_calls(machine, "come", RATE, 2)
        held = self.start_calls(machine, "hold", HELD_CALLS, HANGUP_SPREAD)
        self.run_event(machine, upgrade, HELD_CALLS)
        self.assertNotEqual(installed_release(machine), released)
        self.assertEqual(running_release(machine), installed_release(machine))
        held_results, new_results = held.calls(), new_calls.calls()
        self.assertEqual(len(held_results), HELD_CALLS)
        self.assertCallsIntact(machine, held_results + new_results)
        self.assertLatencyBounded(new_results)

    def test_calls_survive_restarts_during_startup_or_reload_but_a_stop_ends_them(self):
        machine = self.machine
        held, new_calls = self.start_calls(machine, "hold", 20, 0), self.start_calls(machine, "come", RATE, 1)
        machine.sh("""
            for pause in 0 0.01 0.02 0.04 0.06 0.08 0.1 0.15 0.2 0.3; do
                systemctl --no-block restart tally; sleep $pause
                systemctl --no-block restart tally; sleep $pause
                systemctl --no-block reload tally || :
            done
            systemctl restart tally""")
        self.assertCallsIntact(machine, held.calls() + new_calls.calls())
        held = self.start_calls(machine, "hold", 20, 0)
        self.run_event(machine, restart, 20)
        stop = machine.begin("systemctl", "stop", "tally")
        eventually(self.is_refused, 20, "new callers are refused")
        self.assertEqual(stop.communicate()[0], "")
        self.assertEqual(self.processes(), "")
        self.assertEqual(machine.sh("systemctl show --value -p Result tally"), "success\n")
        self.assertEqual([call for call in held.calls() if "ended" in call], [])

    def test_template_unit_instance_keeps_its_calls_across_an_upgrade(self):
        machine, east = self.machine, ("-d", "/var/lib/tally-east")
        machine.write("/etc/tally/east.conf", conf("tally-east"))
        machine.sh("systemctl disable --now tally; systemctl start tally@east")
        held, before = self.start_calls(machine, "hold", 20, 0), master_pid(machine, "tally@east")
        install(machine, machine.put(NEWER_DEB))
        self.assertNotEqual(master_pid(machine, "tally@east"), before)
        eventually(lambda: old_worker_calls(machine, *east) == 20, 20, "the new master names the calls")
        self.assertEqual(sorted(int(call["ended"][0]) for call in held.calls()), list(range(1, 21)))

    def install_broken(self):
        """Upgrade to a package that cannot start. Return a time.monotonic() value from before the old master exited."""
        self.machine.sh(BUILD_BROKEN.format(deb=self.deb))
        started = time.monotonic()
        install(self.machine, "/srv/broken.deb")
        self.assertIn("libmissed.so", self.machine.sh("journalctl --sync; journalctl -u tally -o cat"))
        return started

    def test_calls_survive_a_broken_upgrade_until_it_is_rolled_back(self):
        machine = self.machine
        if not LONG:
            self.configure(conf(more="answer-time = 3s"))
        # The calls in `counting` make their second count while no state process is running.
        counting, held = (self.start_calls(machine, "hold", HELD_CALLS // 2, 1) for _ in range(2))
        started = self.install_broken()
        counting.release()
        eventually(self.is_refused, 20, "new callers are refused, so that they try another node")
        time.sleep(max(0, started + 57 - time.monotonic()) if LONG else 4.5)
        install(machine, self.deb)
        eventually(lambda: old_worker_calls(machine) == HELD_CALLS // 2, 20,
                   "the old version names the calls that still talk")
        calls = counting.calls() + held.calls()
        self.assertCallsIntact(machine, calls)
        longest = max(call["waits"][1] for call in calls)
        print(f"{len(calls)} calls went on; the longest wait for a number was {longest:.1f} s")
        self.assertGreater(longest, 10 if LONG else 3, "longer than answer-time")

    @pytest.mark.long
    def test_old_workers_exit_after_a_minute_plus_drain_time_if_no_new_version_starts(self):
        counting, held = (self.start_calls(self.machine, "hold", 10, 0) for _ in range(2))
        self.install_broken()
        started = time.monotonic()
        self.assertEqual([call.get("ended") for call in counting.calls()], [["UNAVAILABLE"]] * 10)
        failed = time.monotonic() - started
        eventually(lambda: "worker" not in self.processes(), DRAIN + 10, "old workers have ended")
        ended = time.monotonic() - started
        print(f"counts failed after {failed:.0f} s, the workers ended after {ended:.0f} s")
        self.assertGreater(failed, 55)
        self.assertGreater(ended, 55 + DRAIN)
        self.assertEqual([call.get("ended") for call in held.calls()], [None] * 10)
