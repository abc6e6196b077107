"""Two offices, each with a real Asterisk and its own node, become a cluster with `tallyctl cluster join --merge`."""

import collections

from support.asterisk.freepbx_office import FreepbxOffice
from support.asterisk.metered_office import hang_up_parties, number_on, reported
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


class SameExtensions(MergeTest):
    """Both sites have a prepaid 101, a locked 102 and a guest in 103. The steps are those of merging.md."""

    RULES = {"TALLY_MONTHLY_MINUTES": "100", "TALLY_PREPAID": "101"}

    def asterisk(self, office_type, node):
        office = office_type(17)
        self.addCleanup(office.close)
        office.start().use(node, **self.RULES)
        return office

    def talk(self, office, prefix, **paths):
        """Adds each call that the carrier has answered to the ledger. None lasts a minute."""
        for path, phone in paths.items():
            dialog = getattr(office, path)(phone, number_on(0))
            self.ledger[prefix + phone] += int(dialog.hang_up().duration) // 60 + 1
        hang_up_parties(office)

    def assertRefused(self, office, *phones):
        dialed, calls = office.carrier_calls(), [office[phone].call(number_on(0)) for phone in phones]
        self.assertEqual([call.result() for call in calls], [FORBIDDEN] * len(phones))
        self.assertEqual(office.carrier_calls(), dialed)

    def test_each_phone_keeps_its_credit_lock_stay_and_month(self):
        nodes = head, branch = self.site("head"), self.site("branch")
        at_head, at_branch = self.asterisk(PlainOffice, head), self.asterisk(FreepbxOffice, branch)
        self.ledger, payment = collections.Counter(), "add prepaid -10 --per none --id p1 --reason paid --of".split()
        for node, office, prefix in (head, at_head, ""), (branch, at_branch, "b-"):
            self.talk(office, prefix, direct="103")
            for command in (*payment, "101"), ("lock", "102", "--force"), ("check-out", "103"):
                node.ctl(*command)
            self.talk(office, prefix, forwarded="101", transferred_outward="103")
        self.talk(at_branch, "b-", call_forward="103")
        self.assertIn("a phone 101", self.join(branch, head, "--merge", code=1))

        branch.ctl("lock", "b-102", "--force")
        at_branch.use(branch, **self.RULES, TALLY_SITE="b-")
        self.assertRefused(at_branch, "101", "102")
        self.talk(at_branch, "b-", direct="103")
        self.join(branch, head, "--merge", "--prefix", "b-")

        self.talk(at_head, "", transferred_blindly="101", forwarded="103")
        self.talk(at_branch, "b-", transferred_blindly="101", forwarded="103")
        self.talk(at_branch, "b-", call_forward="101", transferred_attended="103")
        self.assertRefused(at_head, "102")
        head.ctl("unlock", "102")
        wait_in_sync(*nodes)
        self.assertRefused(at_branch, "102")
        self.talk(at_head, "", direct="102")
        for node, phone in (head, "b-101"), (branch, "101"):
            node.ctl(*payment, phone)
        wait_in_sync(*nodes)
        for node in nodes:
            self.assertEqual(reported(node, "minutes"), self.ledger)
            self.assertEqual({row["of"]: row["total"] for row in rows(node, "quotas prepaid")},
                             {phone: self.ledger[phone] - 10 for phone in ("101", "b-101")})
            for phone in "103", "b-103":
                self.assertEqual([(stay["to_bill"], stay["incomplete"]) for stay in rows(node, f"stays {phone}")],
                                 [(self.ledger[phone] - 1, False), (1, False)])
