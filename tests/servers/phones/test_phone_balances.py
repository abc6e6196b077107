"""The node's request that adds credit, tops up and takes back: over HTTP, and when requests race."""

import json
import os
import re
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from support.cluster import Cluster
from support.faulty import FAULTY, Orders
from support.front_desk import BOSS, FrontDesk
from support.harness import BIN, avoid_midnight, call, eventually, free_port
from support.http_api import api_settings, request, token, wait_serving
from support.releases import last_release_programs

PREPAID = {"MONTHLY_MINUTES": "500", "PREPAID": "203,suite"}


@pytest.mark.sanitized
class Balances(FrontDesk):
    tokens = token("till", correct="prepaid")

    def pay(self, phone, amount, name="prepaid", code=200, user="boss", key=None, **options):
        body = {"phone": phone, "amount": amount, **options}
        return self.http("POST", f"phone/balances/{name}", body, code, user, key)

    def test_http_makes_the_checks_of_tallyctl(self):
        self.dial("201", MONTHLY_MINUTES="unlimited")
        self.dial("suite", outcome="no-credit", **PREPAID)
        self.ctl("phone Suite --label Penthouse")
        before = self.ctl("quotas")
        for phone, name, options, cause in (("230", "prepaid", {}, "unknown_phone"),
                                            ("Suite", "prepaid", {}, "other_case"),
                                            ("no-phone", "prepaid", {}, "no_phone"),
                                            ("201", "prepaid", {}, "not_prepaid"),
                                            ("201", "minutes", {}, "no_maximum"),
                                            ("suite", "prepaid", {"take_back": True}, "leaves_debt")):
            self.assertEqual(self.pay(phone, 5, name, 409, **options)["type"], cause)
            self.assertEqual(self.pay(phone, 5, name, preview=True, **options)["refusal"]["type"], cause)
        self.assertIn("Did you mean suite?", self.ctl("credit Suite --minutes 5", 1))
        self.pay("suite", 5, "prepiad", 404)
        for options in {"amount": 0}, {"amount": -5}, {"per": "year"}, {"per": "monthly"}, {"undoes_ms": "today"}:
            self.pay("suite", **{"amount": 5, **options}, code=400)
        self.ask(400, "POST", "/v1/phone/balances/prepaid?phone=suite&amount=5", secret="secret-of-boss")
        self.assertEqual(self.ctl("quotas"), before)
        self.assertEqual(self.pay("201", 5, force=True)["message"], "201 has 5 minutes of credit")
        self.assertEqual(self.pay("suite", 1, user="till")["message"], "suite has 1 minute of credit")
        self.assert_described()

    def test_a_preview_has_the_balance_before_and_after_and_changes_nothing(self):
        self.dial("201", 500)
        preview = self.pay("201", 60, "minutes", preview=True)
        self.assertEqual((preview["before"], preview["message"], preview["total"], preview["changed"]),
                         ("201 has 0 minutes left this month", "201 has 60 minutes left this month", 440, False))
        self.assertEqual(self.totals("201"), {"minutes": 500})
        self.assertEqual(self.pay("201", 60, "minutes")["message"], preview["message"])

    def test_a_key_counts_once_across_all_interfaces(self):
        self.ctl("phone 203 --label Room")
        first = self.pay("203", 30, key="r-1", reason="cash")
        self.assertTrue(self.correct("203", "prepaid", -30, "cash", key="r-1")["repeat"])
        self.assertIn("already been applied", self.ctl("credit 203 --minutes 30 --id r-1"))
        self.ctl("credit 203 --minutes 30 --id r-1 --take-back")
        self.assertTrue(self.pay("203", 30, key="take-back:r-1", take_back=True)["repeat"])
        self.correct("203", "prepaid", -7, "paid", key="r-2")
        self.assertFalse(self.pay("203", 7, key="r-2")["changed"])
        self.assertEqual(self.pay("203", 8, key="r-2", code=422)["type"], "id_reused")
        self.assertEqual(self.totals("203"), {"prepaid": -7})
        logged = self.http("GET", "events?name=prepaid")["events"][-1]
        self.assertEqual((logged["id"], logged["text"]), (first["id"], "boss: cash"))

    def test_a_correction_of_a_closed_stay_is_not_undone_at_the_next_guests_expense(self):
        self.ctl("phone 203 --label Room")
        made = {name: self.pay("203", 25, name)["time_ms"] for name in ("prepaid", "minutes")}
        self.dial("203", 4, **PREPAID)
        self.check_out("203")
        self.pay("203", 30)
        for name, time_ms in made.items():
            refused = self.pay("203", 25, name, 409, take_back=True, undoes_ms=time_ms, force=True)
            self.assertEqual(refused["type"], "stay_closed")
        self.assertEqual(self.totals("203"), {"prepaid": -30})
        self.http("POST", "phone/check-out/undo?phone=203")
        self.assertEqual(self.pay("203", 25, take_back=True, undoes_ms=made["prepaid"])["total"], -26)

    def test_a_top_up_checks_the_maximum_of_its_own_quota(self):
        self.dial("201", MONTHLY_MINUTES="500", MONTHLY_CALLS="unlimited")
        self.dial("202", MONTHLY_MINUTES="unlimited", MONTHLY_CALLS="50")
        self.assertIn("no monthly maximum of calls", self.ctl("top-up 201 --calls 5", 1))
        self.assertIn("202 has 54 calls left", self.ctl("top-up 202 --calls 5"))
        self.assertIn("no monthly maximum of minutes", self.ctl("top-up 202 --minutes 5", 1))
        self.assertIn("201 has 504 minutes left", self.ctl("top-up 201 --minutes 5"))

    def test_an_interrupted_command_prints_the_id_with_which_its_retry_counts_once(self):
        self.server.stop()
        orders = Orders(os.path.join(self.folder, "orders"))
        self.server.env = os.environ | {"LD_PRELOAD": os.path.abspath(FAULTY), "FAULTY": orders.path}
        self.server.start()
        self.ctl("phone 203 --label Room")
        orders.fail("fdatasync", error=-signal.SIGSTOP)
        try:
            command = subprocess.Popen([f"{BIN}/tallyctl", "-d", self.server.state, "credit", "203", "--minutes", "30"],
                                       stderr=subprocess.PIPE, text=True,
                                       preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
            eventually(lambda: orders.left("fdatasync") == 0, 20, "the node has written the payment, and hangs")
            command.send_signal(signal.SIGINT)
            advice = command.communicate(timeout=20)[1]
        finally:
            self.server.kill()
        self.server.start()
        wait_serving(self.port)
        self.assertEqual(command.returncode, -signal.SIGINT)
        for _ in range(2):
            self.ctl("credit 203 --minutes 30 " + re.search(r"--id [0-9a-f]{32}", advice)[0])
        self.assertEqual(self.totals("203"), {"prepaid": -30})

    @pytest.mark.slow
    def test_the_keys_of_the_last_releases_payments_still_count_once(self):
        commands = ("credit 203 --minutes 30 --id r-1 --force", "credit 203 --minutes 10 --id r-1 --take-back",
                    "top-up 203 --calls 5 --id r-2")
        node = self.node("upgraded")
        node.programs = last_release_programs()
        node.start()
        printed = [node.ctl("--json", *command.split()).stdout for command in commands]
        node.programs = BIN
        node.stop()
        node.start()
        for command, original in zip(commands, printed):
            repeated = json.loads(node.ctl("--json", *command.split()).stdout)
            self.assertEqual((repeated["id"], repeated["repeat"]), (json.loads(original)["id"], True))
        self.assertEqual(node.ctl("get", "prepaid", "--of", "203", "--per", "none").stdout, "-20\n")


@pytest.mark.cluster
class TwoDesks(Cluster):
    def test_simultaneous_take_backs_at_two_nodes_leave_no_debt(self):
        avoid_midnight()
        nodes = self.cluster(2, start=False)
        for node in nodes:
            node.api_port = free_port()
            node.scripts = api_settings(node.api_port, BOSS)
        self.acquainted(nodes)
        for node in nodes:
            wait_serving(node.api_port)
            eventually(lambda n=node: call(n, "count", ["probe", "of=x"]).variables["TALLY_STATUS"] == "FINAL", 30,
                       "the nodes agree")

        def send(phone, desk, options="take_back=true"):
            return request(nodes[desk % 2].api_port, "POST", "/v1/phone/balances/prepaid",
                           f"phone={phone}&amount=30&{options}", key=f"{desk}-{options}", secret="secret-of-boss")

        def race(phone):
            """Returns true if a take-back has passed its check, and has then lost the race."""
            self.assertEqual(send(phone, 0, "force=true").code, 200)
            with ThreadPoolExecutor(4) as desks:
                responses = list(desks.map(lambda desk: send(phone, desk), range(4)))
            if any(each.json.get("status") == "PROVISIONAL" for each in responses):
                return False  # A node was too slow to confirm.
            self.assertEqual(sorted(each.code for each in responses), [200, 409, 409, 409])
            self.assertEqual([send(phone, desk).code for desk in range(4)], [each.code for each in responses])
            eventually(lambda: {node.ctl("get", "prepaid", "--of", phone, "--per", "none").stdout
                                for node in nodes} == {"0\n"}, 20, "the phone has neither credit nor a debt")
            return any(each.json.get("type") == "overtaken" for each in responses)

        self.assertTrue(any(race(f"room-{number}") for number in range(100)))
