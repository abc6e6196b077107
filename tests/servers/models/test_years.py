"""Compares the bills of a cluster's nodes with a ledger, through years of restores, rollbacks, joins and removals.

support/models/company_years.py has the rules. Long runs play 30 stories, with consecutive seeds from TALLY_SEED on."""

import pytest

from support.fetched_history import FetchTest
from support.harness import SEED
from support.models.company_years import Company

pytestmark = [pytest.mark.cluster, pytest.mark.slow]


class Years(FetchTest):
    def play(self, seed, events):
        company = Company(self, seed)
        try:
            company.play(events)
        finally:
            print(f"seed {seed}: {dict(company.verdicts)}", *company.story, sep="\n  ")
        return company.verdicts

    def test_a_short_story(self):
        verdicts = self.play(2, 9)
        for each in "clean", "incomplete", "declared losses", "inherited gaps":
            self.assertGreater(verdicts[each], 0, each)


def drawn_story(offset):
    @pytest.mark.long
    def test(self):
        self.assertGreater(self.play(SEED + offset, 14)["clean"], 0)
    return test


for number in range(30):
    setattr(Years, f"test_drawn_story_{number:02}", drawn_story(number))
