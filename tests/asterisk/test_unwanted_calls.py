"""The recipes against toll fraud and withheld numbers, judged by the SIP calls that connect."""

import os
import subprocess
from pathlib import Path

import pytest

from support.asterisk.dialplans import as_route, example
from support.asterisk.pbx import Call, Pbx, PbxTest
from support.cluster import Cluster
from support.harness import BIN, eventually
from support.limit_callers import wait_limits
from support.stopped_clock import StoppedClock

# A lock against toll fraud that is built from single requests: its script, its route, and the command for its alert.
LOCK = {
    "ini": """\
[script lock]
step = remember locked=new of=${arg1} if=
""",
    "dialplan": """\
 same => n,Set(number=${FILTER(0-9+,${EXTEN})})
 same => n,Gosub(tally-phone,s,1)
 same => n,Gosub(tally-request,s,1("recall,locked,of=${TALLY_PHONE}"))
 same => n,ExecIf($["${locked}" != "" | "${TALLY_STATUS}" = "DENIED"]?Hangup(21))
 same => n,GotoIf(${REGEX("^(00|[+])" ${number})}?:allowed)
 same => n,Set(TALLY_NUMBER=)
 same => n,Gosub(tally-request,s,1("count,abroad,of=${TALLY_PHONE},max=10,for=1h,rolling=yes"))
 same => n,GotoIf($["${TALLY_STATUS}" != "DENIED"]?allowed)
 same => n,GosubIf($["${TALLY_NUMBER}" != ""]?tally-request,s,1("lock,${TALLY_PHONE}"))
 same => n,Hangup(21)
 same => n(allowed),NoOp()
 same => n,Dial(PJSIP/${number}@trunk1,60)
""",
    "sh": """\
systemd-run tallyctl watch --notes locked --run '[ "$TALLY_VALUE" != new ] || {
    curl -fsS -d "Phone $TALLY_OF is locked" https://ntfy.example.org/pbx &&
    tallyctl remember locked=reported --of "$TALLY_OF" --if new; }'
""",
}
CAP_OR_CREDIT = """\
 same => n,Set(plan=minutes,max=500,per=month)
 same => n,ExecIf($["${TALLY_PHONE}" = "202"]?Set(plan=prepaid,max=0))
 same => n,Gosub(tally-minutes,s,1(${plan},of=phone))
 same => n,ExecIf($["${TALLY_STATUS}" = "DENIED"]?Busy(10))
 same => n,Dial(PJSIP/${number}@trunk1,60,U(tally-answered))
"""
CUSTOM = "[from-internal-custom]\n"
# The route's pattern also matches the emergency numbers, and the phone 202 has the context `default`.
ROUTE = (CUSTOM + example("recipes.md", "TALLY_EMERGENCY") +
         as_route("_[+01].", LOCK["dialplan"]).replace("NoOp()", "Set(CALLERID(name)=${NAME})", 1) +
         "[default]\ninclude => from-internal-custom\n")
ABROAD, HOME = "00442079460104", "0305550100"
CONNECTED, REJECTED, BUSY = 200, 403, 486


class CallTest(PbxTest):
    def attempt(self, number, caller_id="200", endpoint="phone", pbx=None, callee="trunk1"):
        """Returns the caller's SIP status. If the callee rings, it answers and the caller hangs up."""
        call = Call(pbx or self.pbx, self.folder, endpoint, caller_id, number)
        self.addCleanup(call.sipp.close)
        call.ami.wait(lambda: call.dialled() or call.events("Hangup"), "the call is routed")
        if call.dialled():
            call.talks_to(callee).hang_up()
        return call.status()


class LockTest(CallTest):
    def totals(self):
        rows = map(str.split, self.node_.ctl("quotas").stdout.splitlines())
        return {(name, key, int(total)) for name, key, _, total, *_ in rows}

    def count_calls_abroad(self, calls):
        self.node_.ctl("count", "abroad", "--of", "phone", "--by", str(calls), "--for", "1h", "--rolling", "yes")


class TollFraud(LockTest):
    def setUp(self):
        super().setUp()
        self.node_.stop()
        self.node_.write_conf(scripts=LOCK["ini"])
        self.clock = StoppedClock(self.node_, 1_800_000_000)
        self.node_.start()
        self.use(ROUTE)

    def test_the_eleventh_attempt_in_any_hour_locks_the_phone_for_good(self):
        self.assertEqual(self.attempt(ABROAD), CONNECTED)
        self.clock.set(self.clock.now + 3000)
        self.count_calls_abroad(8)
        self.assertEqual(self.attempt(HOME), CONNECTED)
        self.clock.set(self.clock.now + 1000)  # Only the first attempt has expired.
        self.assertEqual([self.attempt(number, caller_id) for number, caller_id in
                          ((ABROAD, "300"), ("+442079460104", "anonymous"), (ABROAD, "202"))],
                         [CONNECTED, CONNECTED, REJECTED])
        self.clock.set(self.clock.now + 86400)
        self.assertEqual([self.attempt(number) for number in (ABROAD, HOME, "112")], [REJECTED, REJECTED, CONNECTED])
        self.assertEqual(self.attempt(ABROAD, endpoint="202"), CONNECTED)

    def test_a_callers_name_neither_prevents_nor_causes_a_lock(self):
        self.use(ROUTE, NAME="a,max=10")
        self.assertEqual(self.attempt(ABROAD), REJECTED)
        self.use(ROUTE, NAME="a,locked=new,if=,phone")
        self.assertEqual(self.attempt(HOME), CONNECTED)
        self.count_calls_abroad(10)
        self.assertEqual([self.attempt(number) for number in (ABROAD, HOME)], [REJECTED, REJECTED])

    def test_the_lock_combines_with_a_cap_and_prepaid_credit_and_spares_emergency_calls(self):
        self.use(ROUTE.replace(" same => n,Dial(PJSIP/${number}@trunk1,60)\n", CAP_OR_CREDIT))
        self.assertEqual([self.attempt(number, endpoint="202") for number in (HOME, "112")], [BUSY, CONNECTED])
        self.node_.ctl("add", "prepaid", "-5", "--of", "202", "--per", "none", "--reason", "paid")
        self.assertEqual([self.attempt(HOME, endpoint=phone) for phone in ("202", "phone")], [CONNECTED, CONNECTED])
        expected = {("minutes", "phone", 1), ("prepaid", "202", -4)}
        eventually(lambda: self.totals() == expected, 30, "each call is counted in its own quota")
        self.node_.ctl("count", "minutes", "--of", "phone", "--per", "month", "--by", "499")
        self.assertEqual([self.attempt(number) for number in (HOME, "112")], [BUSY, CONNECTED])
        self.count_calls_abroad(10)
        self.assertEqual([self.attempt(number) for number in (ABROAD, HOME, "112")], [REJECTED, REJECTED, CONNECTED])

    def test_an_emergency_call_does_not_wait_for_a_frozen_node(self):
        self.freeze_node()
        self.assertEqual(self.attempt("112"), CONNECTED)


@pytest.mark.long
class TollFraudOn16(TollFraud):
    release = 16


class TollFraudInCluster(LockTest, Cluster):
    def start_alerts(self):
        """Runs the recipe's command, with a curl that fails once and then appends its message to the file `alerts`."""
        for name, text in (("tallyctl", f"exec '{BIN}/tallyctl' -d '{self.node_.state}' \"$@\""),
                           ("systemd-run", 'exec "$@"'),
                           ("curl", '[ -e tried ] || { : >tried; exit 7; }\necho "$3" >>alerts')):
            Path(self.folder, name).write_text(f"#!/bin/sh\n{text}\n", "utf-8")
            Path(self.folder, name).chmod(0o755)
        watch = subprocess.Popen(["sh", "-euc", "exec " + LOCK["sh"]], cwd=self.folder, stdin=subprocess.DEVNULL,
                                 env=os.environ | {"PATH": f"{self.folder}:{os.environ['PATH']}"})
        self.addCleanup(watch.wait)
        self.addCleanup(watch.terminate)
        return watch

    def alerts_after(self, phone):
        eventually(lambda: "reported" in self.node_.ctl("recall", "locked", "--of", phone, check=False).stdout, 30,
                   "the alert is sent")
        return Path(self.folder, "alerts").read_text("utf-8").splitlines()

    def test_a_phone_is_locked_on_every_pbx_with_one_alert_until_it_is_unlocked(self):
        self.node_, second_node = members = self.cluster(2, scripts=LOCK["ini"])
        wait_limits(members)
        other = Pbx(self.release, "")
        self.addCleanup(other.close)
        other.start()
        self.use(ROUTE)
        other.use(second_node, ROUTE)
        watch = self.start_alerts()
        self.count_calls_abroad(9)
        self.assertEqual([self.attempt(ABROAD), self.attempt(ABROAD, pbx=other), self.attempt(HOME),
                          self.attempt("112")], [CONNECTED, REJECTED, REJECTED, CONNECTED])
        self.assertEqual(self.alerts_after("phone"), ["Phone phone is locked"])
        watch.terminate()
        watch.wait()
        self.start_alerts()
        self.assertEqual(self.attempt(ABROAD), REJECTED)
        self.node_.ctl("remember", "locked=new", "--of", "sentinel")
        self.assertEqual(self.alerts_after("sentinel"), ["Phone phone is locked", "Phone sentinel is locked"])
        for name in "abroad", "locked":
            self.node_.ctl("forget", name, "--of", "phone")
        self.assertEqual([self.attempt(ABROAD, pbx=other), self.attempt(HOME)], [CONNECTED, CONNECTED])


class WithheldNumbers(CallTest):
    def test_only_callers_without_a_number_or_who_ask_for_privacy_are_rejected(self):
        self.use(CUSTOM + example("recipes.md", "get,callers") +
                 "exten => 71,1,Set(CALLERID(pres)=prohib_passed_screen)\n same => n,Goto(31431,1)\n"
                 "exten => 72,1,Set(CALLERID(num)=)\n same => n,Goto(31431,1)\n")
        for caller_id in "+49305550100", "201", "alice":
            self.assertEqual(self.attempt("31431", caller_id, callee="201"), CONNECTED, caller_id)
        for caller_id in "anonymous", "Restricted", "+266696687", "0000000000":
            self.assertEqual(self.attempt("31431", caller_id), REJECTED, caller_id)
        self.assertEqual([self.attempt(number, "+49305550100") for number in ("71", "72")], [REJECTED, REJECTED])
        self.assertNotRegex(self.node_.ctl("status", check=False).stdout, "(?m)^(ATTENTION|warning)")
        self.node_.stop()
        self.assertEqual([self.attempt(number, callee="201") for number in ("31431", "71")], [CONNECTED, REJECTED])
