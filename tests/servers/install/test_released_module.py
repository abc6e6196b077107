"""Tests what the FreePBX modules of 0.9.0 and later releases have stored, in FreePBX and in its node.

tests/released/freepbx-*.json has the module's data with FreePBX's trunks and routes, and its part of a FreePBX
backup. Trunk 3, route 4 and destination 8 have been deleted.

module/ in tests/released/state-*.tar.xz is the node of a FreePBX with the prefix b-. On 20 January 2026, it took
calls, and changes that named users made through the module's two kinds of token."""

import calendar
import json
import os
import re
from pathlib import Path

from support.freepbx.machine import Browser, Machine
from support.harness import TALLYCTL, ServerTest, free_port, run
from support.http_api import api_settings, request, token, wait_serving
from support.phones import describe
from support.released_nodes import RELEASED, SUFFIXES, also_for_later_releases, unpack
from support.stopped_clock import StoppedClock

GLOBALS = {"PREPAID": "101,b-103", "BARRED": "barred", "MONTHLY_CALLS": "50,102=unlimited", "SITE": "b-",
           "MONTHLY_MINUTES": "500,102=unlimited", "FREE_ROUTES": "2", "BILL_NUMBERS": "yes", "WARNING_TONE": "30",
           "MAX_2": "5", "LIMIT_1": "carrier=30", "FRAUD_CAP": "10,for=1h,route=3&deleted"}
# The subroutine that each destination calls, and where it continues.
DESTINATIONS = {"1": ["tally-limit,s,1(support=10)", "ext-queues,400,1"],
                "2": ["tally-trunk-destination,s,1(1)", "ext-trunk,1,1"],
                "3": ["tally-blacklist,s,1()", "ext-tally,1,1"],
                "4": ["tally-night,s,1(*201)", "ext-tally,3,1"],
                "5": ["tally-last-agent,s,1(15)", "from-did-direct,101,1"],
                "6": ["tally-ticket,s,1(tickets)", "ivr-1,s,1"],
                "7": ["app-blackhole,congestion,1"]}


class ReleasedSettings(ServerTest):
    release = "0.9.0"

    def setUp(self):
        super().setUp()
        self.released = json.loads(Path(RELEASED, f"freepbx-{SUFFIXES[self.release]}.json").read_text(encoding="utf-8"))
        self.machine = Machine(self, self.node(scripts="", workers=1).start()).install()

    def assertInForce(self):
        variables, calls = self.machine.apply_config()
        self.assertEqual({name: value for name, value in variables.items() if value}, GLOBALS)
        targets = {}
        for call in calls:
            if call[:2] == ["add", "ext-tally"]:
                targets.setdefault(str(call[2]), []).extend(
                    re.findall(r"tally-[\w-]+,s,1\([^)]*\)|(?<=Goto\()[^)]+", call[4]))
        self.assertEqual({number: targets.get(number) for number in DESTINATIONS}, DESTINATIONS)
        self.assertIn(["splice", "macro-dialout-trunk"], [call[:2] for call in calls])
        names = [each["description"] for each in self.machine.evaluate("return tally_destinations();")]
        self.assertEqual(names, ["Support", "Carrier", "Blacklist", "Night", "Last agent", "Tickets &amp; café",
                                 "Old carrier"])

    def test_stored_settings_stay_in_force_through_an_upgrade_and_no_id_is_reused(self):
        self.machine.change(**self.released["stored"])
        self.machine.setup("--refresh")
        self.assertInForce()
        self.assertEqual(self.machine.evaluate("return $tally->bulkExport('trunks');"),
                         [{"tally_limit": "carrier=30"}, {"tally_limit": "none"}])
        Browser(self.machine).add_destination("blacklist", name="New")
        self.assertEqual(list(self.machine.state["store"]["destinations"]), [*DESTINATIONS, "9"])

    def test_a_backup_restores_the_settings(self):
        self.machine.change(**self.released["stored"] | {"store": {}})
        self.machine.evaluate(f"$tally->pbx()->restore(json_decode('{json.dumps(self.released['backup'])}', true));")
        self.assertInForce()

    def test_an_uninstall_bypasses_the_stored_destinations(self):
        self.machine.change(**self.released["stored"])
        self.machine.setup("--remove")
        self.assertEqual(self.machine.state["inbound"], {"main": "ext-queues,400,1"})
        self.assertIn("exten => 6,1,Goto(ivr-1,s,1)", self.machine.read("extensions_custom"))


@also_for_later_releases
class SettingsWithLabels(ReleasedSettings):
    release = "0.10.0"

    def test_labels_reported_locks_and_the_mail_address_survive_an_upgrade_and_a_restore(self):
        backup = self.released["backup"]
        groups = "state", "labels", "reported_locks", "deleted", "limit_names"
        self.machine.change(**self.released["stored"])
        self.machine.setup("--refresh")
        self.assertEqual([self.machine.state["store"][name] for name in groups], [backup[name] for name in groups])
        self.machine.change(store={})
        self.machine.evaluate(f"$tally->pbx()->restore(json_decode('{json.dumps(backup)}', true));")
        self.assertEqual([self.machine.state["store"][name] for name in groups], [backup[name] for name in groups])


@also_for_later_releases
class ReleasedNode(ServerTest):
    release = "0.9.0"

    def setUp(self):
        super().setUp()
        unpack("state", self.release, self.folder, "module")

    def rows(self, directory, command, *columns, code=0):
        done = run(TALLYCTL, "-d", f"{self.folder}/module/{directory}", "--json", *command.split(),
                   env=os.environ | {"TZ": "UTC0"}, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return [tuple(map(json.loads(line).get, columns)) for line in done.stdout.splitlines()]

    def test_the_log_and_its_backup_have_the_bill_and_the_user_who_checked_out(self):
        for directory, code in ("state", 0), ("backup", 4):  # The backup was made before the month's end.
            self.assertEqual(self.rows(directory, "bill --month 2026-01", "of", "prepaid", "to_bill", code=code),
                             [("b-201", 3, 0), ("b-202", 0, 4), ("b-203", 0, 8), ("no-phone", 0, 16), (None, 3, 28)])
            self.assertEqual(self.rows(directory, "stays b-203", "by", "to_bill"), [(None, 0), ("freepbx/bert", 8)])

    def test_phones_keep_their_prefix_their_settings_and_the_users_who_changed_them(self):
        port = free_port()
        node = self.node("module", node="country = 49", log="keep-time = 36500d",
                         scripts=api_settings(port, token("freepbx", read="*", history="*", correct="*"))
                         .replace("listen", "fallback-listen"))
        StoppedClock(node, calendar.timegm((2026, 2, 3, 12, 0, 0)))
        node.start()
        wait_serving(port)
        self.assertIn("site=b-", node.ctl("recall", "TALLY_terms", "--of", "b-201").stdout)
        self.assertEqual(describe(node, "b-204")["manual_lock"]["by"], "no-console/Carl_Meier__night_des")
        self.assertEqual([(each["max"], each["by"]) for each in describe(node, "b-202")["allowances"]],
                         [(700, "no-console/dora")])
        self.assertEqual(self.rows("state", "locks", "phone"), [("b-206",)])
        events = request(port, "GET", "/v1/events?changes=true&since=2026-01-01&until=2026-02-01",
                         secret="secret-of-freepbx").json["events"]
        self.assertIn({"action": "unlock-fraud", "by": "freepbx/emil"}, [each.get("phone_change") for each in events])
        payment = request(port, "POST", "/v1/corrections/prepaid", "by=-60&of=b-201&per=none&reason=paid",
                          secret="secret-of-freepbx", key="payment-1")
        self.assertEqual((payment.json["repeat"], self.rows("state", "get prepaid --of b-201 --per none", "total")),
                         (True, [(-57,)]))
        node.ctl("verify")
