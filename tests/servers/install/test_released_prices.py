"""Tests the prices, payments and removed phones of 0.11.0 and later releases, in tests/released/priced-*.tar.xz.

killed/lodge    On 20 January 2026, the price of `abroad` rose, and a change of `mobile` was undone. The price of
                `national` rises in March, and the site b- has its own. `premium` has none. 303 has credit, and 202 and
                301 have top-ups. 202 was removed with a new label, and 204 without one. The price of calls without a
                route and 303's second payment are newer than the nightly backup.
merged/         `hut` has joined with --prefix c-, and has kept its price"""

import glob
import shutil

from support.harness import eventually
from support.released_nodes import ReleasedNodesTest, also_for_later_releases

PRICE_COLUMNS = "site", "route", "since_ms", "price", "currency"
# When each release's archive got its second price of `abroad` and the price of b-, and when 202 and 204 were removed.
TIMES = {"0.11.0": (1768910400388, 1768046400806, 1768910400519, 1768910400561),
         "0.12.0": (1768910402336, 1768046405955, 1768910404159, 1768910404964)}
CHARGE_COLUMNS = "of", "to_bill", "charge", "currency"
# The charges of b-201 and of the total are in two currencies, so they have no sum.
JANUARY = [("202", 40, "4.00", "EUR"), ("204", 3, "0.30", "EUR"), ("301", 21, "10.758", "EUR"), ("303", 0, "0", None),
           ("b-201", 20, None, None), (None, 84, None, None)]
FEBRUARY = "--since 2026-02-01 --until 2026-02-03T12:05"


@also_for_later_releases
class ReleasedPrices(ReleasedNodesTest):
    kind, release = "priced", "0.11.0"
    addresses = {"lodge": 61, "hut": 62}
    now = 2026, 2, 3, 12, 5, 0

    def prices(self):
        abroad_ms, site_ms, _, _ = TIMES[self.release]
        return [(None, "abroad", None, "0.50", "EUR"), (None, "abroad", abroad_ms, "0.60", "EUR"),
                (None, "mobile", None, "0.029", "EUR"), (None, "national", None, "0.10", "EUR"),
                (None, "national", 1772323200000, "0.12", "EUR"), (None, "no-route", None, "0.20", "EUR"),
                ("b-", "national", site_ms, "0.15", "CHF")]

    def stopped_lodge(self):
        self.unpack("killed")
        return self.member("killed/lodge")

    def charges(self, node, options=""):
        return self.rows(node, f"bill --month 2026-01 --prices {options}", *CHARGE_COLUMNS)

    def test_each_call_is_charged_at_the_price_of_its_route_site_and_time(self):
        lodge = self.stopped_lodge()
        lodge.ctl("verify")
        self.assertEqual(self.rows(lodge, "price", *PRICE_COLUMNS), (0, self.prices()))
        self.assertEqual(self.charges(lodge), (0, JANUARY))
        self.assertEqual(self.charges(lodge, "--prefix b- --by route")[1][:2],
                         [("b-201", 10, "5.00", "EUR"), ("b-201", 10, "1.50", "CHF")])
        self.assertEqual(self.rows(lodge, "bill --of 301 --stay last --prices", "route", "charge"),
                         (0, [("national", "0.10"), ("abroad", "1.00"), ("mobile", "0.058"), ("abroad", "9.60"),
                              (None, "10.758")]))
        self.assertEqual([self.rows(lodge, f"bill --of {phone} {FEBRUARY} --prices", "charge", "unpriced")
                          for phone in (301, 305)], [(4, [(None, 1)] * 2), (0, [("1.40", 0)] * 2)])

    def test_a_backup_restores_the_prices_and_charges(self):
        lodge = self.stopped_lodge()
        shutil.rmtree(lodge.state)
        lodge.ctl("restore", *glob.glob(f"{lodge.folder}/nightly/tally-*"), "--skip", "0")
        self.assertEqual(self.rows(lodge, "price", *PRICE_COLUMNS)[1],
                         [price for price in self.prices() if price[1] != "no-route"])
        self.assertEqual(self.charges(lodge), (0, JANUARY))

    def test_stored_prices_can_be_changed_and_undone(self):
        lodge, = self.start("killed", "lodge")
        self.assertEqual(self.rows(lodge, "price abroad 0.45 --since 2026-01-05 --force")[0], 0)
        self.assertEqual(self.charges(lodge, "--of 301")[1][0], ("301", 21, "10.658", "EUR"))
        self.assertEqual(self.rows(lodge, "price national --undo")[0], 0)
        self.assertEqual(self.rows(lodge, "price national", "site", "price"), (0, [(None, "0.10"), ("b-", "0.15")]))

    def test_payments_and_top_ups_that_are_repeated_add_nothing(self):
        lodge, = self.start("killed", "lodge")
        for command, expected in (("credit 303 --minutes 10 --id payment-1", (True, -9)),
                                  ("credit 303 --minutes 5 --id payment-2", (True, -9)),
                                  ("top-up 301 --minutes 20 --id bonus-3", (True, -19)),
                                  ("credit 303 --minutes 3 --id payment-3", (False, -12))):
            self.assertEqual(self.rows(lodge, command, "repeat", "total"), (0, [expected]), command)

    def test_removed_phones_keep_the_bills_of_their_former_users(self):
        _, _, first_ms, second_ms = TIMES[self.release]
        # A removal by 0.11.0 did not store the label.
        anna, temp = ["(former user)"] * 2 if self.release == "0.11.0" else ["Anna Alt", "Temp"]
        lodge, = self.start("killed", "lodge")
        self.assertEqual(self.rows(lodge, "phones", "phone", "label"),
                         (0, [("202", "Ada Byron"), ("301", None), ("303", "Room 303"), ("305", None),
                              ("b-201", None)]))
        self.assertEqual(self.rows(lodge, "phone 202", "manual_lock", "allowances"), (0, [(None, [])]))
        self.assertEqual(self.rows(lodge, "stays 202 --prices", "to_bill", "charge", "removed_ms"),
                         (0, [(32, "3.20", None), (8, "0.80", first_ms)]))
        self.assertEqual(self.rows(lodge, "bill --month 2026-01 --prices --labels", "of", "label", "charge")[1][:3],
                         [("202", anna, "0.80"), ("202", "Ada Byron", "3.20"), ("204", temp, "0.30")])
        self.assertEqual(self.rows(lodge, "stays 204", "to_bill", "removed_ms"), (0, [(0, None), (3, second_ms)]))
        lodge.clock.set(lodge.clock.now + 30)  # After an outage, check-outs wait for late reports.
        lodge.ctl("check-out", "202")
        calls = self.rows(lodge, "statement minutes --of 202 --month 2026-01 --labels", "type", "label")[1]
        self.assertEqual({label for kind, label in calls if kind == "call"}, {anna, "Ada Byron"})

    def test_a_merged_site_keeps_its_own_price(self):
        lodge, hut = self.start("merged", "lodge", "hut")
        eventually(lambda: self.charges(lodge, "--prefix c-") == (0, [("c-301", 2, "140", "JPY"),
                                                                      (None, 2, "140", "JPY")]), 30, "c- is billed")
        self.assertEqual(self.charges(hut, "--of 301")[1][0], ("301", 21, "10.758", "EUR"))
