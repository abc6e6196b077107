"""Tests the former labels and abandoned calls of 0.12.0 and later releases, in tests/released/handed-*.tar.xz.

In January 2026, the phones of `house` changed their users: 201 and 205 by a new label, and 203 and 204 by a removal.
The label of 202 was corrected, and a total of 302 was deleted. A call of 201 was abandoned, and became a gap.

killed    `house`, killed on 3 February during another call of 201, with a backup
merged    afterwards, `shed` has joined with --merge --prefix s-"""

from support.released_nodes import ReleasedNodesTest, also_for_later_releases

JANUARY = [("201", "Anna Alt", 1), ("201", "Bert Neu", 8), ("202", "Ben Okafor", 34), ("203", "Carl", 4),
           ("203", "Dora", 32), ("204", "(former user)", 8), ("204", None, 32), ("205", "Emli", 16),
           ("205", "Emil", 32), ("302", None, 22), ("303", None, 5), (None, None, 194)]


@also_for_later_releases
class ReleasedHandovers(ReleasedNodesTest):
    kind, release = "handed", "0.12.0"
    addresses = {"house": 66, "shed": 67}

    def bill(self, node, options="", backup=False):
        return self.rows(node, f"bill --month 2026-01 --labels {options}", "of", "label", "minutes", backup=backup)

    def test_each_user_keeps_their_calls(self):
        house, = self.start("killed", "house")
        self.assertEqual([self.bill(house), self.bill(house, backup=True)], [(0, JANUARY)] * 2)
        self.assertEqual(self.rows(house, "stays 302", "began", "minutes")[1], [("log", 22)])
        house.ctl("verify")

    def test_the_gap_of_an_abandoned_call_still_names_it_and_can_be_dismissed(self):
        def abandoned():
            return [gap[1:] for gap in self.rows(house, "gaps", "cause", "id", "calls")[1] if gap[0] == "abandoned"]

        house, = self.start("killed", "house")
        (gap_id, (call,)), = abandoned()
        self.assertLessEqual({"call_id": "1768910280.1", "of": "201", "route": "national", "seconds": 119}.items(),
                             call.items())
        house.ctl("gaps", "--dismiss", gap_id)
        self.assertEqual(abandoned(), [])

    def test_a_voter_who_looks_like_a_date_is_no_phone_number(self):
        house, = self.start("killed", "house")
        self.assertEqual([self.rows(house, f"count {poll} --once 2026-11-1", "repeat")[1]
                          for poll in ("poll", "dated-poll")], [[(True,)], [(None,)]])

    def test_a_merge_has_carried_a_former_label_and_a_reset(self):
        house, _ = self.start("merged", "house", "shed")
        self.assertEqual(self.bill(house, "--prefix s-")[1][:2], [("s-201", "Anna Alt", 1), ("s-201", "Bert Neu", 8)])
        self.assertEqual(self.rows(house, "stays s-302", "began", "minutes")[1], [("log", 22)])
