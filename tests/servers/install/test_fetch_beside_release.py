"""Tests clusters with 0.7.0, the last release that neither fetches history nor sends it."""

import pytest

from support.fetched_history import FetchTest
from support.releases import WITH_STAYS, programs_of

pytestmark = pytest.mark.cluster


class BesideRelease(FetchTest):
    def setUp(self):
        self.release = programs_of(WITH_STAYS)
        super().setUp()

    def assert_replicates(self, *nodes):
        for node in nodes:
            self.talk(node)
        self.end_period(*nodes)
        for node in nodes:
            node.ctl("status")
            self.assertNotRegex(node.log(), "malformed|protocol|unknown message")

    def test_the_release_invites_and_the_bill_arrives_once_it_is_upgraded(self):
        source, new = self.source(programs=self.release), self.machine("new").start()
        self.assertNotIn("still arriving", self.join(new, source))
        new.wait_fetch("no_source")
        self.assert_replicates(source, new)
        self.assert_short(new)
        source.restart()
        self.wait_fetched(new)

    def test_the_release_joins_and_invites_a_node_that_fetches_from_the_upgraded_member(self):
        source = self.source()
        old = self.newcomer(source, "old", programs=self.release)
        self.assert_replicates(source, old)
        self.assert_short(old)
        self.wait_fetched(self.newcomer(old))

    def test_an_upgrade_completes_the_bill_and_the_release_opens_the_state_afterwards(self):
        source = self.source(programs=self.release)
        node = self.newcomer(source, programs=self.release)
        self.age(node, source)
        self.assert_short(node)
        node.restart()
        source.restart()
        self.wait_fetched(node)
        backup = node.back_up("--history", "yes")

        node.restart(self.release)
        self.end_period(source, node)
        self.assert_replicates(source, node)
        self.assert_short(node)
        for command in "checkpoint", "verify", "fsck":
            node.ctl(command)
        node.back_up("--history", "yes")
        node.restart()
        self.wait_fetched(node)

        node.stop()
        node.programs = self.release
        node.restore(backup)
        self.end_period(source, node.start())
        self.assert_replicates(source, node)
