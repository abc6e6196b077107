"""The fraud cap and its budget cost nothing for calls on other routes."""

import statistics

import pytest

from support.asterisk.include_files import released
from support.asterisk.metered_office import number_on
from support.asterisk.pbx import BASE_INCLUDE
from support.asterisk.rules_office import PlainOffice, RulesTest
from support.harness import eventually
from support.leased_calls import log_end
from support.releases import last_release_programs


class NationalCall(RulesTest):
    office_type = PlainOffice

    def cost_of_call(self):
        """Returns the requests of an answered call, and the bytes that it adds to the log."""
        start, before = len(self.office.pbx.flush_log()), log_end(self.node_)
        call = self.office.direct("101", number_on(0))
        eventually(lambda: "@left" in " ".join(self.requests(start)), 30, "the guard asks")
        call.hang_up()
        self.office.wait_idle()
        return len(self.requests(start)), log_end(self.node_) - before

    def median_cost(self, include):
        """The median ignores the first call, which also stores the phone's terms."""
        self.use(includes=(include,), TALLY_MONTHLY_MINUTES="unlimited", TALLY_FRAUD_CAP="30,for=1h,route=abroad")
        return [statistics.median(values) for values in zip(*(self.cost_of_call() for _ in range(3)))]

    @pytest.mark.long
    def test_it_needs_no_more_requests_or_log_than_in_the_last_release(self):
        requests, stored = self.median_cost(BASE_INCLUDE)
        self.node_ = self.node("released", scripts="", workers=1)
        self.node_.programs = last_release_programs()
        self.node_.start()
        old_requests, old_stored = self.median_cost(released())
        print(f"{requests} requests and {stored} bytes; the last release has {old_requests} and {old_stored}")
        self.assertTrue(0 < requests <= old_requests and 0 < stored <= old_stored)
