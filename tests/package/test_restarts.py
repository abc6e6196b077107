"""Upgrades and restarts of one node under a real systemd, in the middle of calls."""

import time

from harness import LONG, eventually
from restarts import (DEB, DRAIN, ENDING, EVENTS, NEWER_DEB, RATE, WAITING, RestartTest, install, master_of, old_calls,
                      restart, status_of)
from long_calls import SCRIPT

# A newer package whose tallyd needs a library that there is not.
BREAK = """
dpkg-deb -R {deb} /srv/broken
sed -i 's/^Version: .*/&+broken/' /srv/broken/DEBIAN/control
sed -i 's/libsodium\\.so/libmissed.so/' /srv/broken/usr/sbin/tallyd
dpkg-deb -Znone -b /srv/broken /srv/broken.deb
"""


def conf(state="tally", more=""):
    """The long run has the default times. The short one has short ones, so that calls outlast them."""
    return (f"[node]\nstate = /var/lib/{state}\n[fastagi]\nlisten = 127.0.0.1:4573\nallow = 127.0.0.0/8\nworkers = 2\n"
            f"drain-time = {DRAIN}s\n{more}\n{SCRIPT}")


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

    def test_no_call_notices_an_upgrade_a_restart_a_killed_master_or_twenty_quick_restarts(self):
        machine = self.machine
        self.fill(machine)
        newcomers = self.talkers(machine, "come", RATE, 2)
        for turn, event in enumerate(EVENTS, 1):
            self.talkers(machine, "hold", WAITING, ENDING)
            self.go_through(machine, event, turn * WAITING)
        time.sleep(DRAIN + 1)
        for crowd in self.crowds[1:]:
            crowd.release()
        waited = [call for crowd in self.crowds[1:] for call in crowd.calls()]
        came = newcomers.calls()
        print(f"{len(waited)} waiting calls, {status_of(machine)['counters']} counters")
        self.assertEqual(len(waited), len(EVENTS) * WAITING)
        self.assertWhole(machine, waited + came)
        self.assertNobodyWaitedLong(came)
        eventually(lambda: self.processes().count("worker") == 2, 20, "old workers have ended with their calls")

    def test_restarts_in_the_middle_of_starts_and_reloads_end_no_call_and_a_stop_ends_all(self):
        machine = self.machine
        waiting, newcomers = self.talkers(machine, "hold", 20, 0), self.talkers(machine, "come", RATE, 1)
        machine.sh("""
            for pause in 0 0.01 0.02 0.04 0.06 0.08 0.1 0.15 0.2 0.3; do
                systemctl --no-block restart tally; sleep $pause
                systemctl --no-block restart tally; sleep $pause
                systemctl --no-block reload tally || :
            done
            systemctl restart tally""")
        self.assertWhole(machine, waiting.calls() + newcomers.calls())
        waiting = self.talkers(machine, "hold", 20, 0)
        self.go_through(machine, restart, 20)
        stop = machine.begin("systemctl", "stop", "tally")
        eventually(self.is_refused, 20, "new callers are refused")
        self.assertEqual(stop.communicate()[0], "")
        self.assertEqual(self.processes(), "")
        self.assertEqual(machine.sh("systemctl show --value -p Result tally"), "success\n")
        self.assertEqual([call for call in waiting.calls() if "ended" in call], [])

    def test_an_instance_of_the_template_keeps_its_calls_through_an_upgrade(self):
        machine, east = self.machine, ("-d", "/var/lib/tally-east")
        machine.write("/etc/tally/east.conf", conf("tally-east"))
        machine.sh("systemctl disable --now tally; systemctl start tally@east")
        waiting, before = self.talkers(machine, "hold", 20, 0), master_of(machine, "tally@east")
        install(machine, machine.put(NEWER_DEB))
        self.assertNotEqual(master_of(machine, "tally@east"), before)
        eventually(lambda: old_calls(machine, *east) == 20, 20, "the new master names the calls")
        self.assertEqual(sorted(int(call["ended"][0]) for call in waiting.calls()), list(range(1, 21)))

    def install_broken(self):
        """Returns when the old master had not ended yet."""
        self.machine.sh(BREAK.format(deb=self.deb))
        begun = time.monotonic()
        install(self.machine, "/srv/broken.deb")
        self.assertIn("libmissed.so", self.machine.sh("journalctl --sync; journalctl -u tally -o cat"))
        return begun

    def test_a_version_that_does_not_start_harms_no_call_until_the_old_package_is_put_back(self):
        machine = self.machine
        if not LONG:
            self.configure(conf(more="answer-time = 3s"))
        # The first crowd asks for its numbers while there is no state process.
        asking, waiting = (self.talkers(machine, "hold", WAITING // 2, 1) for _ in range(2))
        begun = self.install_broken()
        asking.release()
        eventually(self.is_refused, 20, "new callers are refused, so that they try another node")
        time.sleep(max(0, begun + 57 - time.monotonic()) if LONG else 4.5)
        install(machine, self.deb)
        eventually(lambda: old_calls(machine) == WAITING // 2, 20, "the old version names the calls that still talk")
        calls = asking.calls() + waiting.calls()
        self.assertWhole(machine, calls)
        longest = max(call["waits"][1] for call in calls)
        print(f"{len(calls)} calls went on; the longest wait for a number was {longest:.1f} s")
        self.assertGreater(longest, 10 if LONG else 3, "longer than answer-time")

    if LONG:
        def test_without_a_version_that_starts_old_workers_end_after_a_minute_and_drain_time(self):
            asking, waiting = (self.talkers(self.machine, "hold", 10, 0) for _ in range(2))
            self.install_broken()
            begun = time.monotonic()
            self.assertEqual([call.get("ended") for call in asking.calls()], [["UNAVAILABLE"]] * 10)
            failed = time.monotonic() - begun
            eventually(lambda: "worker" not in self.processes(), DRAIN + 10, "old workers have ended")
            ended = time.monotonic() - begun
            print(f"counts failed after {failed:.0f} s, the workers ended after {ended:.0f} s")
            self.assertGreater(failed, 55)
            self.assertGreater(ended, 55 + DRAIN)
            self.assertEqual([call.get("ended") for call in waiting.calls()], [None] * 10)
