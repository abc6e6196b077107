"""What the tests of restarts on booted machines share: the four kinds of restart, callers, and what has to hold for
them. With TALLY_LONG=1 they have their full size, run alone, and bound how long callers wait."""

import json
import os
import time
import unittest

from harness import LONG, TMP, die_with_parent, eventually, raise_descriptor_limit
from machine import Machine
from long_calls import Talkers

BASE = os.environ.get("TALLY_DEBIAN", "")
DEB, NEWER_DEB = os.environ.get("TALLY_DEB", ""), os.environ.get("TALLY_NEWER_DEB", "")
WAITING, COUNTERS, RATE = (10000, 100000, 50) if LONG else (100, 1000, 10)
# Seconds. Waiting calls talk on for longer than drain-time after a restart, and then end one after another.
DRAIN, ENDING = (30, 20) if LONG else (1, 1)
LONGEST_WAIT = 2


def install(machine, deb):
    machine.run("apt-get", "install", "-y", "--allow-downgrades", "-o", "Dpkg::Options::=--force-confold", deb,
                limit=120)


def master_of(machine, unit="tally"):
    return machine.run("systemctl", "show", "--value", "--property", "MainPID", unit).stdout.strip()


def status_of(machine, *options):
    """None while the node does not say it."""
    done = machine.run("tallyctl", *options, "--json", "status", check=False)
    status = json.loads(done.stdout or "{}")
    return status if "calls" in status else None


def old_calls(machine, *options):
    """How many calls old workers have."""
    status = status_of(machine, *options)
    return sum(worker["calls"] for worker in status["calls"]["old_workers"]) if status else 0


def upgrade(machine):
    install(machine, machine.put(NEWER_DEB))


def restart(machine):
    machine.run("systemctl", "restart", "tally")


def kill_master(machine):
    before = master_of(machine)
    machine.sh(f"""kill -KILL {before}
        until [ $(systemctl show --value -p MainPID tally) != {before} ] && systemctl -q is-active tally; do
            sleep 0.1
        done""")


def restart_twenty_times(machine):
    """Each follows at once when the one before has ended."""
    machine.sh("for _ in $(seq 20); do systemctl restart tally; done", limit=200)


EVENTS = (upgrade, restart, kill_master, restart_twenty_times)


class RestartTest(unittest.TestCase):
    alone = "it measures how long callers wait" if LONG else ""

    def setUp(self):
        os.makedirs(TMP, exist_ok=True)
        raise_descriptor_limit(WAITING + 1000)
        self.crowds, self.events = [], []
        if LONG:
            os.nice(-15)  # Other parts of the suite may still compute. Each test has a process of its own.

    def switch_on(self, name):
        machine = Machine(BASE, name, os.path.join(TMP, "restarts.log"))
        self.addCleanup(machine.close)
        machine.switch_on()
        return machine

    def fill(self, machine):
        machine.sh(f"seq -f 'counter-%.0f,7' {COUNTERS} | tallyctl import - --yes >/dev/null", limit=300)

    def talkers(self, machine, how, number, seconds):
        """Each crowd has an address of its own, and so ports enough."""
        crowd = Talkers(machine, f"crowd{len(self.crowds)}", f"127.0.0.{len(self.crowds) + 2}", how, number, seconds,
                        preexec_fn=die_with_parent)
        self.addCleanup(crowd.close)
        self.crowds.append(crowd)
        return crowd

    def go_through(self, machine, event, waiting):
        """The event replaces the master, and the new one names old workers with at least so many calls."""
        before, begun = master_of(machine), time.monotonic()
        event(machine)
        self.events.append((f"{machine.name}, {event.__name__}", begun, time.monotonic()))
        self.assertNotIn(master_of(machine), ("0", before))
        eventually(lambda: old_calls(machine) >= waiting, 20, f"old workers have {waiting} calls")

    def assertLogged(self, machine, counter, heard):
        """heard: (tag, number) of each count. In a cluster, the log gets FINAL numbers after their counts."""
        def final():
            lines = machine.sh(f"tallyctl export --format json --counter {counter}", limit=200).splitlines()
            counts = [(count["tag"], count["number"] if count["numbers"] == "FINAL" else count.get("final"))
                      for count in map(json.loads, lines)]
            return all(number for _, number in counts) and counts or time.sleep(1)
        logged = eventually(final, 30, "the log has all FINAL numbers")
        self.assertEqual(sorted(set(logged) ^ set(heard))[:10], [], f"in the log of {counter}, or heard, but not both")
        self.assertEqual(len(logged), len(heard))

    def assertWhole(self, machine, calls):
        """Each call went on to its end, was counted once on each counter, and heard its FINAL numbers in the log."""
        harmed = [call for call in calls if "error" in call or
                  [call.get(counter, [""])[-1] for counter in ("begun", "ended")] != ["FINAL", "FINAL"]]
        self.assertFalse(harmed[:5], f"{len(harmed)} of {len(calls)} calls were harmed; events: {self.events}\n" +
                         machine.sh("journalctl -u tally -p warning -o short-monotonic | grep -v eft-over | tail"))
        for counter in ("begun", "ended"):
            heard = sorted((call["id"], int(call[counter][0])) for call in calls)
            self.assertTrue(sorted(number for _, number in heard) == list(range(1, len(calls) + 1)), "consecutive")
            self.assertLogged(machine, counter, heard)
            self.assertEqual(machine.run("tallyctl", "get", counter).stdout.strip(), str(len(calls)))

    def assertNobodyWaitedLong(self, newcomers):
        """Prints the figures, too."""
        for name, begun, ended in self.events:
            waits = [call["waits"][0] for call in newcomers if begun <= call["came"] <= ended]
            print(f"{name}: {ended - begun:.1f} s, {len(waits)} new callers, "
                  f"longest wait {max(waits, default=0):.2f} s")
        longest = max(wait for call in newcomers for wait in call["waits"])
        print(f"{len(newcomers)} new callers in all, longest wait for either number {longest:.2f} s")
        if LONG:
            self.assertLessEqual(longest, LONGEST_WAIT)
