"""Two offices, each with a real Asterisk and its own node, become a cluster with `tallyctl cluster join --merge`."""

from support.asterisk.metered_office import number_on, reported
from support.asterisk.rules_office import FORBIDDEN, PlainOffice
from support.asterisk.softphones import OK
from support.merging_sites import BARRED_NUMBER, MergeTest, rows
from support.phones import causes
from support.timed_nodes import wait_in_sync


class MergedSites(MergeTest):
    def asterisk(self, node):
        office = PlainOffice(17)
        self.addCleanup(office.close)
        office.start().use(node, TALLY_BARRED="barred", TALLY_MONTHLY_MINUTES="100", TALLY_PREPAID="104")
        return office

    def talk(self, office, *phones):
        """Each call counts as one minute."""
        for phone in phones:
            call = office[phone].call(number_on(0))
            self.assertEqual(call.result(), OK)
            call.hang_up()
        office.wait_idle()

    def assertRefusals(self, office, node):
        dialed, numbers = office.carrier_calls(), {"101": BARRED_NUMBER, "102": number_on(0), "103": number_on(0)}
        calls = [office[phone].call(number) for phone, number in numbers.items()]
        self.assertEqual([call.result() for call in calls], [FORBIDDEN] * 3)
        self.assertEqual([causes(node, phone)[0] for phone in numbers], ["barred", "locked", "no-minutes"])
        self.assertEqual(office.carrier_calls(), dialed)

    def test_refusals_credit_and_a_guest_s_bill_outlast_the_merge(self):
        nodes = head, branch = self.site("head"), self.site("branch")
        at_head, at_branch = map(self.asterisk, nodes)
        self.talk(at_head, "201")
        self.talk(at_branch, "101")
        for command in ("remember barred=yes --of 0900*", "lock 102 --force", "phone 103 --minutes 1 --force",
                        "add prepaid -10 --of 104 --per none --reason paid", "check-out 101"):
            branch.ctl(*command.split())
        self.talk(at_branch, "101", "103", "104")
        self.assertRefusals(at_branch, branch)

        self.join(branch, head, "--merge")
        self.assertRefusals(at_branch, branch)
        self.assertRefusals(at_head, head)
        self.talk(at_branch, "101", "104")
        wait_in_sync(*nodes)
        head.ctl("check-out", "101")
        wait_in_sync(*nodes)
        for node in nodes:
            self.assertEqual([row["total"] for row in rows(node, "quotas prepaid")], [-8])
            self.assertEqual([(stay["to_bill"], stay["incomplete"]) for stay in rows(node, "stays 101")],
                             [(0, False), (2, False), (1, False)])
            self.assertEqual(reported(node, "minutes"), {"101": 3, "103": 1, "104": 2, "201": 1})
