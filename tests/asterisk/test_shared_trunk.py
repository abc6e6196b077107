"""A trunk limit counts what the carrier counts, whatever the users of one or two Asterisks do with their calls."""

import collections
import os
import random
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.asterisk.carrier import Carrier
from support.asterisk.office import CHANNELS, Office
from support.asterisk.pbx import Pbx, PbxTest
from support.cluster import Cluster
from support.harness import eventually
from support.limit_callers import wait_limits
from support.reports import listing


class TrunkTest(PbxTest):
    def setUp(self):
        super().setUp()
        self.second_node = self.node_
        self.carrier, self.others = (Carrier(os.path.join(self.folder, name)) for name in ("carrier", "others"))
        self.addCleanup(self.carrier.close)
        self.addCleanup(self.others.close)

    def office(self, pbx, trunk, limit, node=None):
        office = Office(pbx, node or self.node_, self.folder, self.carrier, self.others, trunk, limit)
        self.addCleanup(office.close)
        return office

    def two_offices(self, first, second):
        other = Pbx(self.release, "systemname = branch office\n")
        self.addCleanup(other.close)
        other.start()
        return self.office(self.pbx, *first), self.office(other, *second, self.second_node)

    def expect_idle(self):
        eventually(lambda: self.carrier.counts()[-1] == 0, 30, "the carrier has no dialogs")
        self.expect_slots()

    def assert_reported_peak(self, peak):
        """Only a race between nodes can leave the report in doubt."""
        def read():
            ops = collections.Counter(event["op"] for event in listing(self.node_, "log --kind limit"))
            return ops["acquire"] == ops["release"] and listing(self.node_, "report carrier --by hour")
        rows = eventually(read, 30, "all releases are logged")
        print(f"report: {rows}")
        busiest = max(rows, key=lambda row: row["peak"])
        if self.second_node is not self.node_ and busiest["approximate"]:
            self.assertGreaterEqual(busiest["peak"], peak)
        else:
            self.assertEqual((busiest["peak"], busiest["approximate"]), (peak, False))

    def run_random_calls(self, calls, limit):
        def work(office, seed):
            rng, live, done = random.Random(seed), [], []
            for index in range(calls // 2):
                done.append(rng.choice(list(CHANNELS)))
                if number := getattr(office, done[-1])():
                    live.append(number)
                if not self.carrier.find("up", number):
                    time.sleep(0.2)  # Otherwise most calls would overflow before a watcher releases the next slot.
                # The first calls stay, so that the trunk fills up with any seed.
                keep, order = limit + 1 if index <= limit else rng.randrange(limit), rng.random()
                while len(live) > keep:
                    office.hang_up(live.pop(int(order * len(live))))
            for number in live:
                office.hang_up(number)
            return done
        offices = self.two_offices((1, f"carrier={limit}"), (3, f"carrier={limit}"))
        with ThreadPoolExecutor() as pool:
            done = sum(pool.map(work, offices, (f"{os.environ['TALLY_SEED']}-{side}" for side in "ab")), [])
        self.expect_idle()
        counts = self.carrier.counts()
        print(f"seed {os.environ['TALLY_SEED']}, limit {limit}: {len(done)} calls, {len(counts) // 2} dialogs at the "
              f"carrier, at most {max(counts)} at once ({counts.count(max(counts))} times): "
              f"{dict(collections.Counter(done))}")
        self.assertEqual(max(counts), limit)
        self.assert_reported_peak(max(counts))
        self.assertNotRegex(self.node_.ctl("status", check=False).stdout, "GOSUB|conflicting|ignored")


class SharedTrunk(TrunkTest):
    def test_each_action_holds_one_slot_for_each_of_the_carriers_channels(self):
        for action, channels in CHANNELS.items():
            office = self.office(self.pbx, 1, f"carrier={channels}")
            number = getattr(office, action)()
            # The node checks all holders before it denies this call.
            overflow = office.plain_call()
            self.assertEqual((self.carrier.counts()[-1], self.carrier.find("up", overflow)), (channels, None), action)
            office.hang_up(overflow)
            office.hang_up(number)
            self.expect_idle()

    def test_unrelated_trunks_with_one_id_have_separate_limits(self):
        for office in self.two_offices((1, "head=1"), (1, "branch=1")):
            self.assertTrue(self.carrier.find("up", office.plain_call()))
        self.expect_slots(head=1, branch=1)

    def test_30_random_calls_of_two_asterisks_reach_the_limit_and_never_exceed_it(self):
        self.run_random_calls(30, 4)

    @pytest.mark.long
    def test_500_random_calls_of_two_asterisks_reach_the_limit_and_never_exceed_it(self):
        self.run_random_calls(500, 6)


@pytest.mark.long
class SharedTrunkOn16(SharedTrunk):
    release = 16


@pytest.mark.long
class SharedTrunkInCluster(TrunkTest, Cluster):
    """Each Asterisk uses its own node."""

    def setUp(self):
        super().setUp()
        self.node_, self.second_node = members = self.cluster(2)
        wait_limits(members)

    def test_100_random_calls_reach_the_limit_and_never_exceed_it(self):
        self.run_random_calls(100, 4)

    def test_status_reports_different_maxima(self):
        for office in self.two_offices((1, "carrier=30"), (3, "carrier=20")):
            office.plain_call()
        eventually(lambda: "maximum of 20, and another at node n1 gives it 30" in
                   self.second_node.ctl("status", check=False).stdout, 10, "status warns")
