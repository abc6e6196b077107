"""A payment counts once and is reported as a correction, whatever its id, interface and node."""

import collections
import json
import random
import uuid
from typing import NamedTuple

import pytest

from support.cluster import Cluster
from support.harness import LONG, avoid_midnight, call, eventually, free_port
from support.http_api import ApiTest, api_settings, request, token, wait_serving

SHOP = token("shop", correct="*", read="*")
PHONES = ("201", "front-desk", "+49305550100")
# Each turns a random UUID into an id.
ID_SHAPES = (str, lambda u: u.hex, lambda u: u.hex.upper(), lambda u: u.hex * 2, lambda u: u.hex[:16],
             lambda u: str(u.int)[:32], lambda u: str(u.int)[:10], lambda u: f"payment-{u.time_low}",
             lambda u: f"+49 30 {u.time_low}", lambda u: f"shop:order/{u.time_low}=a&b%20")
ROUNDS = 40 if LONG else 4


class Payment(NamedTuple):
    id: str
    amount: int
    phone: str = "201"


def rows_of(done):
    return [json.loads(line) for line in done.stdout.splitlines()]


def by_tallyctl(node, payment, per="none"):
    return rows_of(node.ctl("--json", "add", "prepaid", str(payment.amount), "--of", payment.phone, "--id", payment.id,
                            "--reason", "paid", *(("--per", per) if per else ())))[0]


def by_http(node, payment, per="none", code=200):
    body = {"by": payment.amount, "of": payment.phone, "reason": "paid", **({"per": per} if per else {})}
    response = request(node.api_port, "POST", "/v1/corrections/prepaid", body, key=payment.id, secret="secret-of-shop")
    assert response.code == code, response.text
    return response.json


def new_id(shape):
    return shape(uuid.UUID(int=random.getrandbits(128)))


@pytest.mark.cluster
class TwoNodes(Cluster):
    def open_shop(self):
        avoid_midnight(600)
        self.pair = self.cluster(2, start=False)
        for node in self.pair:
            node.api_port = free_port()
            node.scripts = api_settings(node.api_port, SHOP)
        self.acquainted(self.pair)
        self.ledger = collections.defaultdict(collections.Counter)
        self.settle()
        return self.pair

    def settle(self):
        """Waits until each node has all that the other has logged, which a FINAL count proves."""
        for node in self.pair:
            wait_serving(node.api_port)
            eventually(lambda n=node: call(n, "count", ["probe", "of=x"]).variables["TALLY_STATUS"] == "FINAL", 30,
                       "the nodes agree")

    def pay(self, interface, node, payment, per="none"):
        self.assertFalse(interface(node, payment, per).get("repeat"), payment)
        self.ledger[payment.phone].update({
            "corrections": payment.amount,
            "credit_added" if payment.amount < 0 else "credit_removed": abs(payment.amount)})

    def use(self, node, phone):
        minutes = random.randint(1, 30)
        call(node, "count", ["prepaid", f"of={phone}", f"by={minutes}", "tag=paid"])
        self.ledger[phone]["amount"] += minutes

    def assert_ledger(self, node):
        for phone, sums in self.ledger.items():
            self.assertEqual(int(node.ctl("get", "prepaid", "--of", phone, "--per", "none").stdout),
                             sums["amount"] + sums["corrections"], phone)
            row, = rows_of(node.ctl("--json", "report", "prepaid", "--by", "month", "--of", phone, check=False))
            for member in "amount", "corrections", "credit_added", "credit_removed":
                self.assertEqual(row.get(member, 0), sums[member], (phone, member))

    def repeat(self, payment):
        """Repeats the payment through both interfaces, and with any id that was printed."""
        for interface in random.sample((by_http, by_tallyctl), 2):
            node = random.choice(self.pair)
            result = interface(node, payment, random.choice(("none", None)))
            self.assertTrue(result.get("repeat"), (payment, interface.__name__))
            if "id" in result:
                self.assertTrue(by_tallyctl(node, payment._replace(id=result["id"])).get("repeat"), payment)

    def test_balances_and_reports_equal_the_ledger_of_random_payments_and_repeats(self):
        nodes, payments = self.open_shop(), []
        for number in range(ROUNDS):
            # Four rounds give each shape both signs at both interfaces.
            interface, sign = (by_http, by_tallyctl)[number % 2], (-1, 1)[number // 2 % 2]
            fresh = [Payment(new_id(shape), sign * random.randint(1, 500), random.choice(PHONES))
                     for shape in ID_SHAPES]
            for payment in fresh:
                node = random.choice(nodes)
                self.use(node, payment.phone)
                self.pay(interface, node, payment, random.choice(("none", None)))
            payments += fresh
            self.settle()
            for payment in random.sample(payments, 5):
                self.repeat(payment)
            node = random.choice(nodes)
            random.choice((node.stop, node.kill))()
            node.start()
            self.settle()
            for payment in fresh:
                self.repeat(payment)
        self.settle()
        for node in nodes:
            self.assert_ledger(node)


@pytest.mark.sanitized
class OneNode(ApiTest):
    def setUp(self):
        super().setUp()
        avoid_midnight()
        self.start(SHOP)
        self.server.api_port = self.port

    def test_another_amount_is_a_new_payment_for_tallyctl_and_an_error_for_http(self):
        node = self.server
        by_tallyctl(node, Payment("p1", -60))
        self.assertTrue(by_http(node, Payment("p1", -60))["repeat"])
        by_http(node, Payment("p1", -50), code=422)
        self.assertEqual(by_tallyctl(node, Payment("p1", -50))["total"], -110)
        by_tallyctl(node, Payment("p2", -1))
        self.assertEqual(by_http(node, Payment("p2", -2))["total"], -113)

    def test_a_hexadecimal_id_with_another_amount_is_a_new_payment_unless_tallyctl_has_printed_it(self):
        node, key = self.server, "5d41402abc4b2a76b9719d911017c592"
        self.assertEqual([by_tallyctl(node, Payment(key, amount))["total"] for amount in (-20, -5, -20, -5)],
                         [-20, -25, -25, -25])
        self.assertTrue(by_http(node, Payment(key, -5))["repeat"])
        self.assertEqual([rows_of(node.ctl("--json", "credit", "201", "--minutes", minutes, "--id", key))[0]["total"]
                          for minutes in ("5", "7", "7", "20")], [-25, -32, -32, -32])
        overdraft = node.ctl("credit", "201", "--minutes", "99", "--take-back", "--id", key, check=False)
        self.assertIn("--force", overdraft.stderr)
        printed = by_tallyctl(node, Payment("p", -1))["id"]
        reused = node.ctl("credit", "201", "--minutes", "2", "--id", printed, check=False)
        self.assertIn("the id was used", reused.stderr)

    def test_the_same_id_for_another_phone_or_period_is_a_new_payment(self):
        by_http(self.server, Payment("p", -60))
        self.assertNotIn("repeat", by_tallyctl(self.server, Payment("p", -60, "202")))
        self.assertNotIn("repeat", by_tallyctl(self.server, Payment("p", -60), "month"))

    def test_a_new_phones_payment_without_a_period_warns_if_it_could_expire(self):
        node, warning = self.server, "where it may expire"
        for period in "none", "day":
            call(node, "count", ["prepaid", "of=201", f"per={period}"])
            outputs = [str(by_http(node, Payment("p", -60, f"http-{period}"), None)),
                       *(node.ctl(verb, "prepaid", "-60", "--of", f"{verb}-{period}", "--reason", "paid").stderr
                         for verb in ("add", "set"))]
            self.assertEqual([warning in output for output in outputs], 3 * [period == "day"])
        self.assertNotIn("warnings", by_http(node, Payment("p", -60, "202")))

    def test_a_counters_negative_correction_is_reported_as_one_whatever_its_id(self):
        self.server.ctl("count", "tickets", "--by", "9")
        self.server.ctl("add", "tickets", "-2", "--id", new_id(lambda u: u.hex), "--reason", "tests")
        row, = rows_of(self.server.ctl("--json", "report", "tickets"))
        self.assertEqual((row["amount"], row["corrections"]), (9, -2))

    def test_per_none_names_the_total_that_a_count_without_a_period_goes_into(self):
        node = self.server
        for name, key in ("sims", ["of=7"]), ("trunk", []):
            options, query = [*(f"--{each}" for each in key), "--per=none"], "&".join([*key, "per=none"])
            call(node, "count", [name, *key])
            call(node, "count", [name, *key, "per=none"])
            node.ctl("count", name, *options)
            self.ask(200, "POST", f"/v1/counters/{name}", query, key="c")
            self.ask(200, "POST", f"/v1/corrections/{name}", f"{query}&by=1", key="p", secret="secret-of-shop")
            call(node, "count", [name, *key, "per=day", "by=100"])
            self.assertEqual(call(node, "get", [name, *key]).variables["TALLY_TOTAL"], "100")
            self.assertEqual(call(node, "get", [name, *key, "per=none"]).variables["TALLY_TOTAL"], "5")
            self.assertEqual(self.ask(200, "GET", f"/v1/counters/{name}?{query}").json["total"], 5)
            self.assertEqual(node.ctl("when", name, "5", *options, "--", "printenv", "TALLY_TOTAL").stdout, "5\n")
            node.ctl("set", name, "42", *options)
            self.assertEqual(node.ctl("get", name, *options).stdout, "42\n")
            self.assertEqual(node.ctl("get", name, *options[:-1], "--per=day").stdout, "100\n")
            for verb in "count", "get":
                self.assertIn("cannot be combined",
                              call(node, verb, [name, *key, "per=none", "for=1h"]).variables["TALLY_ERROR"])
