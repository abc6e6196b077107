"""Mixed SIP calls through two Asterisks and two nodes, of which one is restarted and the other killed.
For each phone, `tallyctl report` equals the carrier's own ledger, and its statement does so call by call."""

import collections
import concurrent.futures
import itertools
import json
import math
import random
import shutil
import time
from functools import partial

import pytest

from support.asterisk.dialplans import example
from support.asterisk.metered_office import CALL_PATHS, TRUNKS, MeteredOffice, number_on, reported, talk
from support.asterisk.softphones import BUSY, OK, RINGING, UNAVAILABLE
from support.cluster import Cluster
from support.harness import LONG, avoid_midnight, eventually

CALLS, CONCURRENT = (300 if LONG else 60), 8
# Asterisk and the carrier may round a call differently if it ends this close to a whole second.
TOLERANCE = 0.2
ITEMIZED = "unit=second,number=${EXTEN}"
POSTPAID = ("101", "102", "front-desk")
# Prepaid phones with their route and credit in seconds. The first two call only while both nodes are up.
PREPAID = {"103": (1, CALLS // 20), "104": (2, CALLS // 20), "105": (1, CALLS // 12), "106": (2, CALLS // 12)}
CALM_PREPAID, LATER_PREPAID = ("103", "104"), ("105", "106")


def route(arguments):
    """Returns the manual's route with a SIM card and overflow, which counts seconds."""
    lines = example("minutes.md", "(overflow)").replace("max=3000", f"max=3000,{ITEMIZED}")
    first, _, rest = lines.replace("gateway=4", "gateway=20").partition("\n")
    return (first.replace("minutes,of=phone,per=month", f"{arguments},{ITEMIZED}") +
            f'\n same => n,ExecIf($["${{TALLY_STATUS}}" = "DENIED"]?Hangup(21))\n{rest} same => n,Hangup()\n')


def bounds(dialogs):
    """Returns the least and the most that the carrier's calls may be billed."""
    return tuple(sum(max(1, math.ceil(dialog.duration + margin)) for dialog in dialogs)
                 for margin in (-TOLERANCE, TOLERANCE))


class Ledger(Cluster):
    release = 17

    def open_office(self, node):
        office = MeteredOffice(self.release)
        self.addCleanup(office.close)
        office.start().use(node, dict(enumerate(map(route, (
            "minutes,of=phone,max=100000,per=month", "prepaid,of=phone,max=0",
            "prepaid,of=phone,max=0,calls=3,longest=2s")))))
        self.addCleanup(shutil.copy, f"{office.pbx.root}/log/full", f"{node.folder}/asterisk.log")
        office["sim7"].respond = lambda number: self.sim_responses[number] or office.carrier_response(number)
        return office

    def new_number(self, phone, sim_response=None):
        number = number_on(PREPAID[phone][0] if phone in PREPAID else 0)
        self.payers[number], self.sim_responses[number] = phone, sim_response
        return number

    def answered_call(self, office, phone, path, fails_over):
        talk(path(office, phone, self.new_number(phone, UNAVAILABLE if fails_over else None)), random.randint(1, 3))

    def busy_call(self, office, phone):
        self.assertGreater(office[phone].call(self.new_number(phone, BUSY)).result(), OK)

    def unanswered_call(self, office, phone):
        call = office[phone].call(number := self.new_number(phone, RINGING))
        office["sim7"].gets(number)
        time.sleep(1)
        call.hang_up()

    def prepaid_call(self, office, phone, is_forwarded):
        """The call may be denied. Otherwise it lasts until it is cut off, or for three seconds."""
        number = self.new_number(phone)
        call = office["201"].call(f"*{phone}*{number}") if is_forwarded else office[phone].call(number)
        if call.result() == OK:
            dialog = office.answered(number)
            office.phones.wait(lambda: dialog.ended or time.monotonic() > dialog.answered + 2.3, "the call lasts")
            talk(dialog)

    def draw_calls(self, count, prepaid_phones):
        """Returns calls of all kinds, as functions with their arguments, in a random order."""
        calls = []
        for kind in itertools.islice(self.kinds, count):
            office, phone = random.choice(self.offices), random.choice(POSTPAID)
            if kind in CALL_PATHS:
                calls.append((self.answered_call, office, phone, kind, random.random() < 0.3))
            elif kind == self.prepaid_call:
                calls.append((kind, office, random.choice(prepaid_phones), random.random() < 0.3))
            else:
                calls.append((kind, office, phone))
        random.shuffle(calls)
        return calls

    def kill_during_call(self, office, node):
        """Kills the node, and ends one of its calls, because the random calls might all outlast the outage."""
        dialog = office.direct("101", self.new_number("101"))
        node.kill()
        talk(dialog)
        eventually(lambda: office.log_lines("/@report': Connection refused"), 30, "a report fails")

    def place(self, calls, stop=None, node=None):
        """Places the calls. Once a third of them have ended, `stop` keeps `node` down until four more have."""
        with concurrent.futures.ThreadPoolExecutor(CONCURRENT) as pool:
            futures = [pool.submit(*call) for call in calls]
            for ended, future in enumerate(concurrent.futures.as_completed(futures), 1):
                future.result()
                if stop and ended == len(calls) // 3:
                    stop(node)
                    restart_at = min(len(calls), sum(each.done() for each in futures) + 4)
                elif stop and ended > len(calls) // 3 and node.master.poll() is not None and ended >= restart_at:
                    node.start()

    def assert_statement(self, node, account, dialogs, billed):
        name, phone = account
        output = node.ctl("--json", "statement", name, *(("--of", phone) if phone else ())).stdout
        *items, total = map(json.loads, output.splitlines())
        calls = sorted((item for item in items if item["type"] == "call"), key=lambda item: item["number"])
        dialogs = sorted(dialogs, key=lambda dialog: dialog.number)
        self.assertEqual([call["number"] for call in calls], [dialog.number for dialog in dialogs], account)
        for call, dialog in zip(calls, dialogs):
            least, most = bounds([dialog])
            self.assertTrue(least <= call["seconds"] == call["amount"] <= most, (call, dialog.duration))
            self.assertIn(call["call_id"], self.call_ids[dialog.number], call)
        payments = [-PREPAID[phone][1]] if phone in PREPAID else []
        self.assertEqual([item["corrections"] for item in items[len(calls):]], payments, account)
        self.assertEqual((total["amount"], total["corrections"]), (billed, sum(payments)), account)

    def test_the_report_equals_the_carriers_ledger(self):
        avoid_midnight(900)
        nodes = self.cluster(2)
        self.payers, self.sim_responses = {}, {}
        self.offices = [self.open_office(node) for node in nodes]
        self.kinds = itertools.cycle((*CALL_PATHS, self.busy_call, self.unanswered_call, *3 * [self.prepaid_call]))
        for phone, (_, credit) in PREPAID.items():
            nodes[0].ctl("add", "prepaid", f"-{credit}", "--of", phone, "--reason", "payment")
        self.wait_same(nodes)

        self.place(self.draw_calls(CALLS // 3, CALM_PREPAID))
        self.place(self.draw_calls(CALLS // 3, LATER_PREPAID), type(nodes[0]).stop, nodes[0])
        self.place(self.draw_calls(CALLS // 3, LATER_PREPAID),
                   partial(self.kill_during_call, self.offices[1]), nodes[1])
        for office in self.offices:
            office.wait_idle()
            self.assertEqual(office.log_lines("Tally has not confirmed") + office.log_lines("not counted"), [])
        self.wait_same(nodes)

        ledger = collections.defaultdict(list)
        for office, trunk in itertools.product(self.offices, TRUNKS):
            for dialog in (dialog for dialog in office[trunk].received if dialog.answered):
                phone = self.payers[dialog.number]
                ledger["prepaid" if phone in PREPAID else "minutes", phone].append(dialog)
                if trunk == "sim7":
                    ledger["sim7", ""].append(dialog)
        self.call_ids = {}
        for office in self.offices:
            records = office.pbx.flush_records(0)
            for dialog in (dialog for trunk in TRUNKS for dialog in office[trunk].received if dialog.answered):
                self.call_ids[dialog.number] = {record["UniqueID"] for record in records
                                                if f"/{dialog.number}@" in record["LastData"]}
        for node in nodes:
            billed = {(name, key): amount for name in ("minutes", "prepaid", "sim7") for key, amount in
                      eventually(lambda: reported(node, name), 30, f"the report of {name} is complete").items()}
            self.assertEqual(billed.keys(), ledger.keys())
            for account, dialogs in sorted(ledger.items()):
                least, most = bounds(dialogs)
                result = f"{account}: {len(dialogs)} calls, carrier {least} to {most} s, Tally {billed[account]} s"
                print(node.name, result)
                self.assertTrue(least <= billed[account] <= most, result)
                self.assert_statement(node, account, dialogs, billed[account])
        # minutes.md: in a pair, the credit can be spent twice while a node is unreachable.
        for phone, (_, credit) in PREPAID.items():
            self.assertLessEqual(billed.get(("prepaid", phone), 0), credit * (1 if phone in CALM_PREPAID else 2), phone)


@pytest.mark.long
class LedgerOn16(Ledger):
    release = 16
