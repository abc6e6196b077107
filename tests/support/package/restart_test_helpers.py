"""Shared code for the restart tests on booted machines: the four kinds of restart, call generators and assertions. With
TALLY_LONG=1 the tests run at full scale, one at a time, and also check an upper bound on call latency."""

import json
import os
import time
import unittest

import pytest

from support.harness import LONG, TMP, die_with_parent, eventually, raise_descriptor_limit
from support.package.long_call_generator import CallGenerator
from support.package.machine import Machine

BASE = os.environ.get("TALLY_DEBIAN", "")
DEB, NEWER_DEB = os.environ.get("TALLY_DEB", ""), os.environ.get("TALLY_NEWER_DEB", "")
HELD_CALLS, COUNTERS, RATE = (10000, 100000, 50) if LONG else (100, 1000, 10)
# In seconds. Held calls stay up for longer than drain-time (DRAIN) after a restart. Their hangups are then spread over
# HANGUP_SPREAD.
DRAIN, HANGUP_SPREAD = (30, 20) if LONG else (1, 1)
# Upper bound on call latency, in seconds. A short run shares the machine with other tests, so its bound only catches a
# call that is stuck.
LONGEST_WAIT = 2 if LONG else 30


def install(machine, deb):
    machine.run("apt-get", "install", "-y", "--allow-downgrades", "-o", "Dpkg::Options::=--force-confold", deb,
                limit=120)


def master_pid(machine, unit="tally"):
    return machine.run("systemctl", "show", "--value", "--property", "MainPID", unit).stdout.strip()


def node_status(machine, *options):
    """Return the output of `tallyctl status` as a dict, or None if the node is not responding yet."""
    result = machine.run("tallyctl", *options, "--json", "status", check=False)
    status = json.loads(result.stdout or "{}")
    return status if "calls" in status else None


def old_worker_calls(machine, *options):
    """Return the number of calls still served by workers from before a restart."""
    status = node_status(machine, *options)
    return sum(worker["calls"] for worker in status["calls"]["old_workers"]) if status else 0


def upgrade(machine):
    install(machine, machine.put(NEWER_DEB))


def restart(machine):
    machine.run("systemctl", "restart", "tally")


def kill_master(machine):
    before = master_pid(machine)
    machine.sh(f"""kill -KILL {before}
        until [ $(systemctl show --value -p MainPID tally) != {before} ] && systemctl -q is-active tally; do
            sleep 0.1
        done""")


def restart_twenty_times(machine):
    """Restart the service twenty times back to back."""
    machine.sh("for _ in $(seq 20); do systemctl restart tally; done", limit=200)


EVENTS = (upgrade, restart, kill_master, restart_twenty_times)


class RestartTest(unittest.TestCase):
    pytestmark = [pytest.mark.alone("measures how long callers wait")] if LONG else []

    def setUp(self):
        os.makedirs(TMP, exist_ok=True)
        raise_descriptor_limit(HELD_CALLS + 1000)
        self.generators, self.events = [], []

    def switch_on(self, name):
        machine = Machine(BASE, name, os.path.join(TMP, "restarts.log"))
        self.addCleanup(machine.close)
        machine.switch_on()
        return machine

    def create_counters(self, machine):
        machine.sh(f"seq -f 'counter-%.0f,7' {COUNTERS} | tallyctl import - --yes >/dev/null", limit=300)

    def start_calls(self, machine, mode, number, seconds):
        """Start a CallGenerator. Each one gets its own source address, so that ephemeral ports do not run out."""
        generator = CallGenerator(machine, f"crowd{len(self.generators)}", f"127.0.0.{len(self.generators) + 2}",
                                  mode, number, seconds, preexec_fn=die_with_parent)
        self.addCleanup(generator.close)
        self.generators.append(generator)
        return generator

    def run_event(self, machine, event, held):
        """Run `event`, a function that restarts or upgrades the node. Assert that it replaces the master process, and
        that the previous master's workers still serve at least `held` calls."""
        before, started = master_pid(machine), time.monotonic()
        event(machine)
        self.events.append((f"{machine.name}, {event.__name__}", started, time.monotonic()))
        self.assertNotIn(master_pid(machine), ("0", before))
        eventually(lambda: old_worker_calls(machine) >= held, 20, f"old workers have {held} calls")

    def assertLogged(self, machine, counter, heard):
        """Assert that the log holds exactly the (call's tag, number) pairs in `heard`. This polls, because a cluster
        logs a count first, and the FINAL number that etcd assigns to it later."""
        def final():
            lines = machine.sh(f"tallyctl export --format json --counter {counter}", limit=200).splitlines()
            counts = [(count["tag"], count["number"] if count["numbers"] == "FINAL" else count.get("final"))
                      for count in map(json.loads, lines)]
            return all(number for _, number in counts) and counts or time.sleep(1)
        logged = eventually(final, 30, "the log has all FINAL numbers")
        self.assertEqual(sorted(set(logged) ^ set(heard))[:10], [], f"in the log of {counter}, or heard, but not both")
        self.assertEqual(len(logged), len(heard))

    def assertCallsIntact(self, machine, calls):
        """Assert that every call completed, was counted once per counter, and got the FINAL numbers in the log."""
        failed = [call for call in calls if "error" in call or
                  [call.get(counter, [""])[-1] for counter in ("begun", "ended")] != ["FINAL", "FINAL"]]
        self.assertFalse(failed[:5], f"{len(failed)} of {len(calls)} calls were harmed; events: {self.events}\n" +
                         machine.sh("journalctl -u tally -p warning -o short-monotonic | grep -v eft-over | tail"))
        for counter in ("begun", "ended"):
            heard = sorted((call["id"], int(call[counter][0])) for call in calls)
            self.assertTrue(sorted(number for _, number in heard) == list(range(1, len(calls) + 1)), "consecutive")
            self.assertLogged(machine, counter, heard)
            self.assertEqual(machine.run("tallyctl", "get", counter).stdout.strip(), str(len(calls)))

    def assertLatencyBounded(self, new_calls):
        """Print the latency of new calls during each event. In a long run, assert that none exceeded LONGEST_WAIT."""
        for name, started, ended in self.events:
            waits = [call["waits"][0] for call in new_calls if started <= call["came"] <= ended]
            print(f"{name}: {ended - started:.1f} s, {len(waits)} new callers, "
                  f"longest wait {max(waits, default=0):.2f} s")
        longest = max(wait for call in new_calls for wait in call["waits"])
        print(f"{len(new_calls)} new callers in all, longest wait for either number {longest:.2f} s")
        self.assertLessEqual(longest, LONGEST_WAIT)
