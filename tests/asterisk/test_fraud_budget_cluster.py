"""The calls of one phone at two PBXs of a cluster share its daily budget."""

import math

import pytest

from support.asterisk.freepbx_office import FreepbxOffice
from support.asterisk.metered_office import number_on
from support.asterisk.rules_office import FORBIDDEN, PlainOffice
from support.cluster import Cluster
from support.fraud_budget import minutes_used
from support.harness import avoid_midnight, eventually
from support.phones import locked

BUDGET = 9


class TwoPbxs(Cluster):
    def asterisk(self, office_type, node):
        office = office_type(17)
        self.addCleanup(office.close)
        office.start().use(node, TALLY_FRAUD_CAP="30,for=1h,route=national&2", TALLY_FRAUD_MINUTES=BUDGET,
                           TALLY_MONTHLY_MINUTES="unlimited")
        return office

    @pytest.mark.long
    def test_short_long_transferred_and_forwarded_calls_get_the_budget_and_no_more(self):
        avoid_midnight()
        nodes = self.cluster(2)
        offices = head, branch = self.asterisk(PlainOffice, nodes[0]), self.asterisk(FreepbxOffice, nodes[1])
        short = [office.direct("101", number_on(0)).hang_up() for office in offices]
        paths = head.direct, branch.direct, head.transferred_blindly, branch.forwarded, branch.transferred_attended
        long = [path("101", number_on(0)) for path in paths]
        eventually(lambda: all(call.ended for call in long), 150, "the calls are cut off")

        billed = sum(math.ceil(call.duration / 60) for call in short + long)
        print(f"the carriers bill {billed} minutes:", [round(call.duration) for call in short + long])
        self.assertIn(billed, range(BUDGET, BUDGET + len(long) + 1))
        self.assertGreater(min(call.duration for call in long), 30)
        for office, node in zip(offices, nodes):
            self.assertEqual(list(locked(node)), ["101"])
            self.assertGreaterEqual(minutes_used(node, "101"), billed)
            self.assertEqual(office["101"].call(number_on(0)).result(), FORBIDDEN)
            office.direct("102", number_on(0)).hang_up()
