"""Tests that the data of every release opens completely.

Fixtures in tests/released/:
state-1             first release: the state directory of a killed node, and a backup of it
static-1            first release: three nodes that tally.conf lists, without etcd
cluster-1           first release with votes and etcd: three killed nodes, and one up-to-date etcd member's data
votes-1             same release as cluster-1: a node killed in the middle of a vote
state-5e97553       first release with limits and notes: a killed node with both
cluster-5e97553     same release: three joined nodes and their etcd members
state-e9fd1fd       0.2.0: a killed node with notes, quotas and watched slots, and an earlier backup of it
cluster-e9fd1fd     0.2.0: three joined nodes and their etcd members, killed while a late=fail write was undecided
state-ce8e617       as state-e9fd1fd, with an archive, closed counters and slots of dialed channels; a node with
                    calendar quotas, written on 2026-01-14 at 12:00 UTC; and a node in Argentina
cluster-ce8e617     as cluster-e9fd1fd, but killed while node-1 had locked two notes and node-3 had missed a deletion;
                    and two nodes of another cluster, of which one joined while the other was down
state-7d2c606       as state-ce8e617, with changes and nightly backups of 14 and 15 January 2026. The node in
                    Argentina ran with erase-history on four days of March 2025, and has the file `clock`
cluster-7d2c606     as cluster-ce8e617
state-d5495a8       as state-7d2c606, with a node that FreePBX's outbound rules used from 20 January 2026 until it was
                    killed on 3 February at 12:00 UTC, and a node whose history keep-size has cut short
cluster-d5495a8     as cluster-ce8e617
state-3df1536       as state-7d2c606 without its nightly backups, and with the nodes of test_released_phones.py
cluster-3df1536     as cluster-ce8e617
state-0743e2b       as state-7d2c606 without its nightly backups, and with the node of test_released_stays.py
cluster-0743e2b     as cluster-ce8e617, with manual locks, an allowance and a check-out
state-36e4992       as state-0743e2b, with a node that took calls on 3 February 2026 until 12:13 UTC,
                    and compacted its quotas once on each side of its last checkpoint
cluster-36e4992     as cluster-0743e2b
state-e30b8bc       0.9.0: every node of state-7d2c606 to state-36e4992, and that of test_released_module.py
cluster-e30b8bc     as cluster-0743e2b
state-d8c542f       0.10.0: as state-e30b8bc, with the node of test_released_routes.py
cluster-d8c542f     as cluster-0743e2b
state-305c520       0.11.0: as state-d8c542f, without the node that compacted its quotas
cluster-305c520     as cluster-0743e2b
state-d06293b       0.12.0: as state-305c520
cluster-d06293b     as cluster-0743e2b, without the two nodes of another cluster

The other fixtures are described in the test_released_*.py that use them."""

import calendar
import json
import os
import shutil
import time

from support.cluster import Cluster
from support.cluster_callers import ask
from support.etcd import SHORT_FINAL_WAIT, Etcd
from support.harness import TALLYCTL, ServerTest, call, eventually, free_port, run
from support.http_api import api_settings, request, token, wait_serving
from support.joined_cluster import JoinTest, JoiningNode
from support.limit_callers import in_use
from support.models.history_recorder import wait_final_writes
from support.netns import Net
from support.released_nodes import also_for_later_releases, releases_since, unpack
from support.stopped_clock import StoppedClock

TOTALS = {"hits": 8, "load": 3840, "old": 7, "radio-2026": 1, "tickets": 5000}
CLUSTER = {"heat-1": 3, "hits": 9, "load": 1000, "old": 3, "round-1": 3, "song-1": 3, "song-2": 3, "tickets": 3}


def restore_backup(node):
    key = shutil.move(os.path.join(node.state, "node.key"), node.folder)
    shutil.rmtree(node.state)
    run(TALLYCTL, "-d", node.state, "restore", os.path.join(node.folder, "backup"), "--skip", "0", "--key", key)
    return node


class Released(ServerTest):
    def setUp(self):
        super().setUp()
        unpack("state", "build 1", self.folder)
        self.node_ = self.node("one")

    def test_a_state_directory_of_the_first_release_opens_completely_and_counting_continues(self):
        node = self.node_.start()
        self.assertEqual({name: node.total(name) for name in TOTALS}, TOTALS)
        repeated = call(node, "count", ["tickets", "id=call-1", "by=3", "tag=web"])
        self.assertEqual(repeated.number, 3, "a repeat gets the first answer")
        self.assertEqual(call(node, "count", ["hits"]).number, 9)
        node.stop()
        run(TALLYCTL, "-d", node.state, "verify")

    def assertRepeatVote(self, node, counter, number):
        result = call(node, "count", [counter, f"once={number}", "vote=final"])
        self.assertEqual((result.number, result.variables["TALLY_REPEAT"]), (1, "1"), number)

    def test_a_vote_open_during_the_upgrade_recognises_its_voters_in_any_number_format(self):
        unpack("votes", "build 2", self.folder)
        node = self.node("votes", node="country = 49").start()
        # In the fixture, each voter chose a different song and used a different number format.
        for voter in range(1, 5):
            for number in (f"+4930111000{voter}", f"004930111000{voter}", f"4930111000{voter}", f"030 111000{voter}"):
                self.assertRepeatVote(node, f"song-{voter}", number)
        self.assertRepeatVote(node, "song-5", "+49 30 1110005")  # exactly as written in the original vote
        self.assertEqual([node.total(f"song-{voter}") for voter in range(1, 6)], [1] * 5)

    def test_a_backup_of_the_first_release_is_restored(self):
        node = restore_backup(self.node_).start()
        self.assertEqual({name: node.total(name) for name in TOTALS}, TOTALS)


class ReleasedCluster(Cluster):
    def test_a_cluster_of_the_first_release_gives_final_numbers_once_it_has_etcd(self):
        unpack("static", "build 1", self.folder)
        etcd = Etcd(os.path.join(self.folder, "etcd")).start()
        self.addCleanup(etcd.kill)
        nodes = self.acquainted([self.member(f"node-{i}", scripts=f"[etcd]\nendpoint = {etcd.url}\n")
                                 for i in (1, 2, 3)])
        for number, node in enumerate(nodes, 1580):
            eventually(lambda: node.status()["numbers"] == "FINAL", 30, f"{node.name} gives FINAL numbers")
            response = ask(node, "hits", *SHORT_FINAL_WAIT)
            self.assertEqual((response.status, response.number), ("FINAL", number))
        self.assertVerified(nodes)

    def test_a_released_cluster_keeps_its_votes_ids_and_final_numbers(self):
        unpack("cluster", "build 2", self.folder)
        etcd = Etcd(os.path.join(self.folder, "etcd"), "--force-new-cluster", name="node-1").start()
        self.addCleanup(etcd.kill)
        scripts = f"[etcd]\nendpoint = {etcd.url}\n"
        nodes = self.acquainted([self.member(f"node-{i}", scripts=scripts) for i in (1, 2, 3)])
        for node in nodes:
            eventually(lambda n=node: n.status()["numbers"] == "FINAL", 30, f"{node.name} gives FINAL numbers")
            self.assertEqual({name: node.total(name) for name in CLUSTER}, CLUSTER)
        for node, counter, args, wanted in (
                (0, "hits", "tag=new", ("FINAL", 10, False)),
                (1, "tickets", "id=order-0", ("FINAL", 1, True)),  # originally counted on node-1
                (2, "tickets", "id=order-1", ("FINAL", 2, True)),
                (1, "song-2", "once=493001 vote=final", ("FINAL", 1, True)),
                (0, "song-1", "once=493022 vote=final", ("FINAL", 3, True)),
                (0, "song-1", "once=493077 vote=final", ("FINAL", 4, False)),
                (2, "heat-1", "once=49312 vote=heat", ("FINAL", 2, True)),
                # the vote "heat" is closed, so a new count is denied
                (2, "heat-1", "once=49319 vote=heat", ("DENIED", None, False)),
                # the vote "round" is closed, and the record of who voted is deleted
                (0, "round-1", "once=49329 vote=round", ("DENIED", None, False))):
            with self.subTest(counter=counter, args=args):
                response = ask(nodes[node], counter, *args.split(), *SHORT_FINAL_WAIT)
                self.assertEqual((response.status, response.number, response.repeat), wanted)
        for node in nodes:
            node.ctl("verify")


def added_until(release, additions):
    """Returns the items that this release and earlier ones have added to a fixture."""
    return [item for first, items in additions.items() if release in releases_since(first) for item in items]


def notes_of(node):
    notes = map(json.loads, node.ctl("--json", "notes").stdout.splitlines())
    return {(note["name"], note.get("of")): note["value"] for note in notes}


def quotas_of(node):
    quotas = map(json.loads, node.ctl("--json", "quotas").stdout.splitlines())
    return [(quota["name"], quota.get("of"), quota["total"]) for quota in quotas]


def redeem(node, code):
    return call(node, "remember", ["voucher=used", f"of={code}", "if=new", "late=fail"]).variables["TALLY_STATUS"]


class NotesAndQuotasTest(ServerTest):
    BACKED_UP = {("agent", "4930123456"): "201", ("agent", "anna"): "202", ("blacklist", "+44*"): "abroad",
                 ("blacklist", "0900*"): "premium", ("blacklist", "499001234567"): "allowed",
                 ("greeting", None): 'Grüß Gott, "Anna"', ("night", None): "on", ("phone", "192.168.1.11"): "hall",
                 ("phone", "192.168.11.1"): "desk", ("voucher", "48151"): "new", ("voucher", "48152"): "used",
                 ("voucher", "48153"): "new"}
    QUOTAS = [("both", None, 2), ("credit", "anna", 3), ("credit", "carl", 1), ("faxes", "4930555", 2),
              ("sms", "anna", 5), ("twice", "anna", 1), ("twice", "anna", 4)]
    WRITTEN_LATER = {("blacklist", "09005*"): "longer", ("forward", "207"): "0301234", ("voucher", "48153"): "used"}

    def released_node(self, release, name="one", country=49):
        unpack("state", release, self.folder, name)
        return self.node(name, node=f"country = {country}")

    def assert_data_is_kept(self, node, quotas):
        self.assertEqual(in_use(node, "watched"), 3)
        self.assertEqual(notes_of(node), self.BACKED_UP | self.WRITTEN_LATER)
        self.assertCountEqual(quotas_of(node), quotas)
        self.assertEqual((node.total("tickets"), call(node, "count", ["hits"]).number), (4992, 9))
        self.assertEqual([redeem(node, code) for code in (48151, 48152, 48153)], ["FINAL", "DENIED", "DENIED"])
        node.ctl("verify")


class EarlyNodes(NotesAndQuotasTest):
    def test_a_node_of_the_first_release_with_limits_keeps_its_notes_quotas_and_slots(self):
        node = self.released_node("build 3").start()
        self.assertEqual(in_use(node, "trunk1"), 1)
        self.assertEqual(notes_of(node), {key: value for key, value in (self.BACKED_UP | self.WRITTEN_LATER).items()
                                          if key[0] not in ("blacklist", "phone")})
        self.assertCountEqual(quotas_of(node), [("faxes", "4930555", 2), ("sms", "anna", 5)])
        self.assertEqual((node.total("tickets"), call(node, "count", ["hits"]).number), (4992, 9))
        node.ctl("verify")

    def test_a_node_of_0_2_0_keeps_its_notes_quotas_and_slots(self):
        self.assert_data_is_kept(self.released_node("0.2.0").start(), self.QUOTAS)

    def test_a_backup_of_0_2_0_is_restored(self):
        node = restore_backup(self.released_node("0.2.0")).start()
        self.assertEqual((notes_of(node), node.total("tickets")), (self.BACKED_UP, 4990))

    def test_released_logs_are_reported(self):
        for release, node, name, code, expected in (
                ("0.2.0", "one", "faxes", 4, [("for=36500d", 1, 0)]),
                ("0.2.0", "one", "credit", 4, [("none", 0, -7)]),
                ("0.3.0", "calendar", "calls", 0,
                 [("per=hour", 2, 0), ("per=day", 4, 0), ("per=week", 6, 0), ("per=month", 8, -1)])):
            folder = os.path.join(self.folder, name)
            os.makedirs(folder)
            unpack("state", release, folder, node)
            done = run(TALLYCTL, "-d", os.path.join(folder, node, "state"), "--json", "report", name, check=False)
            rows = [(row["period"], row["amount"], row["corrections"])
                    for row in map(json.loads, done.stdout.splitlines())]
            self.assertEqual((done.returncode, rows), (code, expected))

    def test_released_slots_and_archives_are_reported(self):
        def report(node, name, *columns):
            done = run(TALLYCTL, "-c", node.conf, "--json", "report", name, "--by", "month", check=False)
            return [tuple(map(json.loads(line).get, columns)) for line in done.stdout.splitlines()], done.returncode
        node = self.released_node("0.2.0")
        self.assertEqual(report(node, "watched", "calls", "peak", "max"), ([(3, 3, 3)], 4))
        shutil.rmtree(node.state)
        unpack("state", "0.3.0", self.folder, "one")
        node.write_conf(log=f"archive = {node.folder}/archive")
        self.assertEqual(report(node, "dialed", "calls", "peak", "max"), ([(2, 2, 2)], 0))
        rows, code = report(node, "tickets", "amount", "corrections")
        self.assertEqual((sum(map(sum, rows)), code), (4992, 0))

    def test_the_log_of_notes_omits_the_undo_entries_of_0_2_0(self):
        unpack("cluster", "0.2.0", self.folder)
        changes = run(TALLYCTL, "-d", os.path.join(self.folder, "node-1", "state"), "--json", "log", "--notes",
                      "voucher", "--of", "48152").stdout
        self.assertEqual([json.loads(line)["value"] for line in changes.splitlines()], ["new", "used"])


@also_for_later_releases
class ArchivingNode(NotesAndQuotasTest):
    release = "0.3.0"
    ADDED_QUOTAS = {"0.3.0": [("ended", "anna", 4)], "0.4.0": [("budget", None, 9)],
                    "0.5.0": [("attempts", "anna", 1), ("talk", "anna", 7)]}

    def test_notes_quotas_slots_closed_counters_and_the_archive_are_kept(self):
        node = self.released_node(self.release).start()
        self.assertEqual(in_use(node, "dialed"), 2)
        self.assert_data_is_kept(node, self.QUOTAS + added_until(self.release, self.ADDED_QUOTAS))
        self.assertEqual([ask(node, f"poll-{i}").status for i in (1, 2, 3)], ["DENIED", "DENIED", "FINAL"])
        node.stop()
        node.write_conf(log=f"archive = {node.folder}/archive")
        counts = run(TALLYCTL, "-c", node.conf, "--json", "export", "--counter", "tickets")
        self.assertEqual(sum(json.loads(line)["amount"] for line in counts.stdout.splitlines()), 4992)

    def test_calendar_quotas_keep_their_periods(self):
        node = self.released_node(self.release, "calendar")
        StoppedClock(node, calendar.timegm((2026, 1, 14, 12, 5, 0)))
        node.start()
        self.assertEqual([call(node, "count", ["calls", "of=anna", f"per={period}"]).number
                          for period in ("hour", "day", "week", "month")], [3, 5, 7, 8])
        self.assertEqual(notes_of(node), {("voucher", "7"): "used"})

    def test_irregular_phone_numbers_are_found_in_both_forms(self):
        node = self.released_node(self.release, "argentina", 54).start()
        for number in ("0111555550100", "+5491155550100", "0111555550101", "+5491155550101"):
            self.assertEqual(call(node, "recall", ["blacklist", f"of={number}"]).variables["blacklist"], "1")
            self.assertEqual(ask(node, "calls", f"of={number}", "max=1").status, "DENIED")
            self.assertTrue(ask(node, "song", f"once={number}").repeat)

    def test_a_backup_is_restored(self):
        node = restore_backup(self.released_node(self.release)).start()
        self.assertEqual((notes_of(node), ask(node, "poll-1").status), (self.BACKED_UP, "DENIED"))
        if self.release in releases_since("0.4.0"):
            self.assertEqual(node.total("jan-tickets"), 28)


class CompactedQuotas(NotesAndQuotasTest):
    release = "0.8.0"

    def test_compacted_quotas_keep_their_totals_and_ids(self):
        node = self.released_node(self.release, "compacted")
        StoppedClock(node, calendar.timegm((2026, 2, 3, 12, 14, 0)))
        node.start()
        retry = ask(node, "minutes", "of=202", "per=month", "by=3", "id=m8-155-1")
        self.assertEqual((retry.repeat, retry.number), (True, 156))
        self.assertEqual(quotas_of(node), [("minutes", "200", 52), ("minutes", "201", 104), ("minutes", "202", 156)])
        node.ctl("verify")


class CompactedQuotasOf090(CompactedQuotas):
    release = "0.9.0"


class CompactedQuotasOf0100(CompactedQuotas):
    release = "0.10.0"


class ReleasedHistory(ServerTest):
    """Tests what 0.4.0 was the first release to store."""

    release = "0.4.0"

    def setUp(self):
        super().setUp()
        unpack("state", self.release, self.folder, "one", "argentina")

    def rows(self, node, command, *columns):
        done = run(TALLYCTL, "-c", node.conf, "--json", *command.split(), env=os.environ | {"TZ": "UTC0"})
        return [tuple(map(json.loads(line).get, columns)) for line in done.stdout.splitlines()]

    def test_a_past_month_is_billed_from_the_archive(self):
        node = self.node("one", log=f"archive = {self.folder}/one/archive").start()
        january = "--since 2026-01-14 --until 2026-02-01"
        self.assertEqual(self.rows(node, f"report jan-calls --by month {january}", "of", "amount", "corrections"),
                         [("4930123456", 9, 0), ("anna", 9, -2)])
        self.assertEqual(self.rows(node, f"report jan-trunk {january}", "start", "calls", "peak"),
                         [("2026-01-14", 2, 2), ("2026-01-15", 1, 1)])
        self.assertEqual(self.rows(node, f"export --name jan-tickets {january}", "amount", "text"),
                         [(14, "door"), (15, "door"), (-1, "boss: a-mistake")])
        self.assertEqual(self.rows(node, "votes jan-vote desk-vote", "closed", "voters"), [(True, 2), (False, 2)])

    def test_a_correction_that_is_retried_after_the_upgrade_is_not_applied_again(self):
        port = free_port()
        node = self.node("one", scripts=api_settings(port, token("office", correct="desk-*"))).start()
        wait_serving(port)
        response = request(port, "POST", "/v1/corrections/desk-tickets", "by=-20&reason=new-day",
                           secret="secret-of-office", key="reset-1")
        self.assertEqual((response.json["repeat"], node.total("desk-tickets")), (True, 10))

    def test_the_rotation_of_nightly_backups_continues(self):
        node = self.node("one").start()
        made_ms = json.loads(node.ctl("--json", "status", check=False).stdout)["last_backup_ms"]
        self.assertEqual(time.gmtime(made_ms / 1000)[:3], (2026, 1, 15))
        nightly, restored = f"{node.folder}/nightly", f"{self.folder}/restored"
        self.assertEqual(self.rows(node, f"backup {nightly} --keep 2", "deleted"),
                         [([f"{nightly}/tally-2026-01-14.1"],)])
        run(TALLYCTL, "-d", restored, "restore", f"{nightly}/tally-2026-01-15.2", "--skip", "0")
        self.assertEqual(run(TALLYCTL, "-d", restored, "get", "jan-tickets").stdout, "28\n")

    def test_segments_that_ended_early_and_the_confirmed_time_are_read(self):
        node = self.node("argentina", log="erase-history = yes\nkeep-time = 36500d")
        StoppedClock(node, calendar.timegm((2027, 3, 3, 13, 0, 0)))
        status = json.loads(node.start().ctl("--json", "status", check=False).stdout)
        # The node never ran for a whole day, so its confirmed time is still 3 March 2025.
        self.assertEqual(status["clock_jump_ms"] // 86400000, 2 * 365)
        self.assertEqual(self.rows(node, "report days --by day", "start", "amount"),
                         [(f"2025-03-0{day}", day) for day in (3, 5, 7, 9)])
        node.ctl("verify")


class HistoryOf090(ReleasedHistory):
    release = "0.9.0"


class HistoryOf0100(ReleasedHistory):
    release = "0.10.0"


class HistoryOf0110(ReleasedHistory):
    release = "0.11.0"


class HistoryOf0120(ReleasedHistory):
    release = "0.12.0"


class ReleasedOutboundRules(ServerTest):
    """Tests what 0.5.0 was the first release to store."""

    release = "0.5.0"

    def setUp(self):
        super().setUp()
        unpack("state", self.release, self.folder, "freepbx", "cut")

    def node_on(self, month, day, scripts=""):
        node = self.node("freepbx", node="country = 49", log="keep-time = 70d", scripts=scripts)
        StoppedClock(node, calendar.timegm((2026, month, day, 12, 5, 0)))
        return node

    def bill(self, node, name, month):
        """Returns the exit code of the report, and the amount and corrections by phone."""
        done = node.ctl("--json", "report", name, "--by", "month", "--month", month, "--utc", check=False)
        return done.returncode, {row["of"]: (row["amount"], row["corrections"])
                                 for row in map(json.loads, done.stdout.splitlines())}

    def test_credit_locks_and_rolling_counts_are_kept(self):
        node = self.node_on(2, 3).start()
        self.assertLessEqual({("prepaid", "205", -70), ("prepaid", "206", 0), ("minutes", "208", 501),
                              ("minutes", "211", -30), ("outbound", "209", 5), ("sim7", None, 40),
                              ("toll-fraud", "201", 2)}, set(quotas_of(node)))
        self.assertEqual([node.ctl("get", "toll-fraud", "--of", phone, "--for", "3650d").stdout.strip()
                          for phone in ("201", "203", "204", "210")], ["0", "1", "1", "0"])
        retry = ask(node, "prepaid", "of=205", "by=3", "id=m1770120000-1804289383-846930886")
        self.assertEqual((retry.repeat, retry.number), (True, -70))
        node.ctl("verify")

    def test_payments_that_are_repeated_a_month_later_add_nothing(self):
        port = free_port()
        node = self.node_on(3, 1, api_settings(port, token("boss", correct="*"))).start()
        before = quotas_of(node)
        for phone, amount, payment in ("205", 60, 1042), ("207", 30, 1044), ("205", 20, 1045):
            node.ctl(*f"add prepaid -{amount} --of {phone} --per none --id payment-{payment} --reason paid".split())
        wait_serving(port)
        response = request(port, "POST", "/v1/corrections/prepaid", "by=-10&of=206&per=none&reason=paid",
                           secret="secret-of-boss", key="payment-1043")
        self.assertEqual((response.json["repeat"], quotas_of(node)), (True, before))

    def test_both_months_are_billed_and_the_gap_of_a_restore_is_declared(self):
        node = self.node_on(3, 1).start()
        self.assertEqual(self.bill(node, "minutes", "2026-01"), (4, {"201": (51, -15), "202": (22, 0), "205": (7, 0)}))
        self.assertEqual(self.bill(node, "prepaid", "2026-02"), (0, {"205": (3, -20), "206": (10, 0)}))

    def test_a_backup_with_gaps_is_restored(self):
        node = restore_backup(self.node_on(2, 3)).start()
        self.assertLessEqual({("minutes", "202", 600), ("toll-fraud", "203", 1)}, set(quotas_of(node)))
        self.assertEqual(self.bill(node, "minutes", "2026-01")[0], 4)

    def test_history_that_was_cut_short_is_still_reported(self):
        node = self.node("cut", log="erase-history = yes\nkeep-size = 1")
        StoppedClock(node, calendar.timegm((2025, 3, 9, 12, 5, 0)))
        status = json.loads(node.start().ctl("--json", "status", check=False).stdout)
        self.assertEqual((status["history"]["cut_short"], node.total("days")), ("keep-size", 24))


class OutboundRulesOf090(ReleasedOutboundRules):
    release = "0.9.0"


class OutboundRulesOf0100(ReleasedOutboundRules):
    release = "0.10.0"


class OutboundRulesOf0110(ReleasedOutboundRules):
    release = "0.11.0"


class OutboundRulesOf0120(ReleasedOutboundRules):
    release = "0.12.0"


class JoinedClusterTest(JoinTest):
    def start_nodes(self, release, addresses, settings=""):
        # The nodes' addresses and ports are stored in their data, so they run in a network namespace.
        net = Net(1)
        self.addCleanup(net.close)
        unpack("cluster", release, self.folder, *addresses)
        for name, address in addresses.items():
            node = JoiningNode(os.path.join(self.folder, name), name, address, 19574, settings)
            node.host = net.hosts[0]
            self.nodes.append(node.launch())
        for node in self.nodes:
            node.wait_serving()

    def assert_cluster_continues(self, release, *more_quotas):
        self.start_nodes(release, {f"node-{i}": f"127.0.0.1{i}" for i in (1, 2, 3)})
        for node in self.nodes:
            eventually(lambda: node.status()["numbers"] == "FINAL", 60, f"{node.name} gives FINAL numbers")
        wait_final_writes(self.nodes)
        expected = {("agent", "4930123456"): "201", ("blacklist", "+49900*"): "premium", ("forward", "207"): "0301234",
                    ("night", None): "on", ("voucher", "48151"): "new", ("voucher", "48152"): "used",
                    ("voucher", "48154"): "new"}
        for node in self.nodes:
            eventually(lambda: expected.items() <= notes_of(node).items(), 30, f"{node.name} has the notes")
            self.assertCountEqual(quotas_of(node), [("credit", "anna", 3), ("faxes", "4930555", 2), *more_quotas])
            self.assertEqual({name: node.total(name) for name in CLUSTER}, CLUSTER)
        first, second, third = self.nodes
        eventually(lambda: third.hear("hits", "id=next", "late=fail") == (10, "FINAL"), 60, "numbers continue")
        self.assertEqual(redeem(first, 48152), "DENIED")
        eventually(lambda: redeem(second, 48154) == "FINAL", 30, "the restored voucher is redeemed")
        for node in self.nodes:
            node.ctl("verify")


class EarlyJoinedCluster(JoinedClusterTest):
    def test_the_first_joined_cluster_keeps_its_totals_and_continues_its_final_numbers(self):
        self.start_nodes("build 3", {f"node-{i}": f"127.0.0.1{i}" for i in (1, 2, 3)})
        for node in self.nodes:
            eventually(lambda: node.status()["numbers"] == "FINAL", 60, f"{node.name} gives FINAL numbers")
            self.assertEqual({name: node.total(name) for name in CLUSTER}, CLUSTER)
            node.ctl("verify")
        eventually(lambda: self.nodes[2].hear("hits", "id=next", "late=fail") == (10, "FINAL"), 60, "numbers continue")

    def test_a_cluster_of_0_2_0_keeps_its_data_and_withdraws_its_undecided_write(self):
        self.assert_cluster_continues("0.2.0")


@also_for_later_releases
class JoinedCluster(JoinedClusterTest):
    release = "0.3.0"
    ADDED_QUOTAS = {"0.5.0": [("attempts", "anna", 2), ("talk", "anna", 8)], "0.7.0": [("prepaid", "403", 0)]}

    def test_the_cluster_keeps_its_data_and_releases_its_locks(self):
        self.assert_cluster_continues(self.release, *added_until(self.release, self.ADDED_QUOTAS))
        for node in self.nodes:
            notes = notes_of(node)
            self.assertEqual((notes["voucher", "48155"], notes["coupon", "7"]), ("new", "used"))
            self.assertNotIn(("voucher", "48156"), notes)
            self.assertEqual(ask(node, "poll-1").status, "DENIED")


@also_for_later_releases(until="0.11.0")
class ProofOfAdmission(JoinedClusterTest):
    release = "0.3.0"

    def test_a_proof_of_admission_is_accepted(self):
        self.start_nodes(self.release, {"absent": "127.0.0.16", "newcomer": "127.0.0.17"}, "[etcd]\nendpoint = none")
        eventually(lambda: [node.total("hits") for node in self.nodes] == [11, 11], 60, "the nodes replicate")
