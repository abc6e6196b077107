"""The farm of deployments.md while its Asterisks stop, freeze and return."""

import os
import signal
import time

import pytest

from support.asterisk.deployments import FORBIDDEN
from support.asterisk.metered_office import number_on
from support.asterisk.pbx import Manager, read, write
from support.asterisk.proxy_farm import EMERGENCY, FarmTest, on_page
from support.asterisk.softphones import CANCELLED, OK, UNAVAILABLE
from support.harness import alive, assert_latency, eventually, seconds

pytestmark = [pytest.mark.slow, pytest.mark.full_suite]

TIMEOUT, SERVER_ERROR = 408, 500  # A proxy relays 503 as 500.
CALL_SETUP = 2  # The seconds that a call may take in addition to the time that the page gives the proxy.


class ProxyFarmFailover(FarmTest):
    trunk_limit = 2

    def arrivals(self):
        """Returns how many calls from the proxy each Asterisk has begun since it started."""
        return [pbx.flush_log().count("@from-proxy:1] GotoIf") for pbx in self.pbxs]

    def shut_down(self, index, manner):
        with self.pbxs[index].host.namespace:
            console = Manager(self.pbxs[index].ami_port)  # The command blocks its session.
        console.send("Command", Command=f"core stop {manner}")

    def refuses_channels(self, index):
        return self.pbxs[index].ami.action("Originate", Channel="Local/s@sentinel",
                                           Application="NoOp")["Response"] == "Error"

    def wait_exited(self, index):
        eventually(lambda: not alive(self.pbxs[index].pid), 60, "Asterisk exits")
        self.pbxs[index].pid = None

    def restart(self, index):
        self.pbxs[index].start()
        self.configure(index)

    def send_signal(self, number, *indexes):
        for index in indexes:
            os.kill(self.pbxs[index].pid, number)

    def check_next_calls(self, survivor):
        """Each of the callers was last on the other Asterisk. 201 is locked."""
        limit, = on_page(r"Reaches another within (\d+) s")
        for user, number in ("201", EMERGENCY), ("202", EMERGENCY), ("203", number_on("00")):
            start, call = time.monotonic(), self.phones[user].call(number)
            self.assertEqual(call.result(), OK)
            print(f"{number} connects after {call.answered - start:.1f} s")
            self.assertLess(call.answered - start, int(limit) + seconds(CALL_SETUP))
            assert_latency(call.answered - start, int(limit), f"the call to {number}")
            self.answered(number, user if number != EMERGENCY else None)
            call.hang_up()
        self.gets_outside_call("204", survivor).hang_up()

    def for_each_asterisk(self):
        """Yields each Asterisk's index, with the callers on it. Afterwards, it must carry calls again."""
        self.lock("201")
        for index in 0, 1:
            for user in "201", "202", "203", "205":
                self.pin(user, index)
            yield index
            self.pin("203", index)
            before = self.arrivals()[index]
            self.talk("203", payer="203")
            self.assertEqual(self.arrivals()[index], before + 1)
            self.assertLedger()

    def test_each_asterisk_is_stopped(self):
        for index in self.for_each_asterisk():
            self.shut_down(index, "now")
            self.wait_exited(index)
            self.check_next_calls(1 - index)
            self.restart(index)

    def test_each_asterisk_waits_for_its_last_call_before_it_stops(self):
        for index in self.for_each_asterisk():
            last, at_carrier = self.talk("205", payer="205")
            self.shut_down(index, "gracefully")
            eventually(lambda: self.refuses_channels(index), 30, "the shutdown begins")
            self.check_next_calls(1 - index)
            self.assertIsNone(at_carrier.ended)
            last.hang_up()
            self.wait_exited(index)
            self.restart(index)

    def test_each_asterisk_is_killed(self):
        for index in self.for_each_asterisk():
            self.pbxs[index].kill()
            self.check_next_calls(1 - index)
            self.restart(index)

    def test_each_machine_drops_all_packets(self):
        for index in self.for_each_asterisk():
            self.pbxs[index].host.set_cable(False)
            self.check_next_calls(1 - index)
            self.pbxs[index].host.set_cable(True)
            self.wait_well(self.members)

    def test_an_asterisk_that_thaws_does_not_place_the_calls_that_it_missed(self):
        self.pin("201", 0)
        self.send_signal(signal.SIGSTOP, 0)
        self.talk("201", payer="201")
        self.send_signal(signal.SIGCONT, 0)
        self.gets_outside_call("202", 0)  # Asterisk reads this call after those that were waiting.
        self.assertLedger()
        self.assertEqual(self.arrivals(), [0, 1])

    def test_a_call_waits_for_slow_asterisks_and_is_placed_once(self):
        self.send_signal(signal.SIGSTOP, 0, 1)
        call, abandoned = (self.phones[user].call(number_on("00")) for user in ("201", "202"))
        self.phones.wait(lambda: abandoned.is_proceeding, "the proxy has accepted the call")
        self.assertEqual(abandoned.hang_up().status, CANCELLED)
        time.sleep(3)  # By now, a probe of each Asterisk has timed out.
        self.send_signal(signal.SIGCONT, 0, 1)
        self.assertEqual(call.result(), OK)
        self.answered(call.number, "201")
        self.assertLedger()
        self.assertEqual(sum(self.arrivals()), 1)

    def test_a_slow_route_and_a_refusal_stay_on_their_asterisk(self):
        self.lock("201")
        self.assertEqual(self.phones["202"].call(number := number_on("01")).result(), OK)
        self.answered(f"0{number}", "202")
        self.assertEqual(self.phones["201"].call(number_on("00")).result(), FORBIDDEN)
        self.assertLedger()
        self.carrier.respond = lambda _: UNAVAILABLE
        self.assertEqual(self.phones["202"].call(number_on("00")).result(), SERVER_ERROR)
        self.carrier.respond = lambda _: OK
        self.finish()
        for _ in range(self.trunk_limit):
            self.talk("203")
        self.assertEqual(self.phones["202"].call(number_on("00")).result(), SERVER_ERROR)
        self.assertEqual(sum(self.arrivals()), 4 + self.trunk_limit)

    def test_a_call_leaves_an_asterisk_at_maxcalls_but_not_one_whose_carrier_is_congested(self):
        self.pbxs[0].kill()
        write(self.pbxs[0].folder, asterisk=read(self.pbxs[0].folder, "asterisk.conf") + "maxcalls = 1\n")
        self.restart(0)
        self.gets_outside_call("202", 0)
        self.assertEqual(self.phones["202"].call(EMERGENCY).result(), OK)
        self.finish()
        self.assertEqual(self.arrivals(), [0, 1])

        # Whether Congestion() sends the gateway's cause or its own is a race in Asterisk, so that call is repeated.
        numbers = [number_on("020"), *(number_on("021") for _ in range(10))]
        for number in numbers:
            self.assertEqual(self.phones["202"].call(number).result(), SERVER_ERROR)
        self.assertEqual(self.arrivals(), [0, 1 + len(numbers)])
        self.assertEqual(self.pbxs[1].flush_log().count("Cause 42"), len(numbers))

    def test_calls_fail_while_all_asterisks_are_down_and_connect_once_one_is_back(self):
        self.pin("201", 0)
        for pbx in self.pbxs:
            pbx.kill()
        start, call = time.monotonic(), self.phones["201"].call(EMERGENCY)
        self.assertEqual(call.result(), TIMEOUT)
        self.assertLess(call.ended - start, int(*on_page(r"Fails after (\d+) s")) + seconds(CALL_SETUP))
        self.restart(1)
        self.assertEqual(self.phones["201"].call(EMERGENCY).result(), OK)
