"""deploy/docs/outbound-rules.md, with the same SIP calls on FreePBX and on plain Asterisk."""

import re
import time

import pytest

from support.asterisk.metered_office import number_on, reported
from support.asterisk.pbx import BASE_INCLUDE, FREEPBX_INCLUDE, read
from support.asterisk.rules_office import ALL_RULES, LISTED, LOCKED, NO_CALLS, NO_MINUTES, PlainOffice, RulesTest
from support.asterisk.softphones import BUSY, OK, UNAVAILABLE
from support.harness import ROOT, eventually

HOME, ABROAD, PREMIUM = "0305550100", "00442079460104", "09005550100"
NEUTRAL, SILENT = "please-try-call-later", ""

# Each case has its settings, and its calls: the phone, the number, and OK or what the refused caller hears.
# The cases run in order on one node. *102*N rings 102, which redirects the call to N.
CASES = (
    ({"BARRED": '"barred",'}, [("101", PREMIUM, LISTED), ("101", HOME, OK), ("101", f"*102*{PREMIUM}", SILENT)]),
    ({"MONTHLY_CALLS": "10=5, 102 = unlimited, 1,"}, [("101", HOME, OK), ("101", HOME, NO_CALLS), ("102", HOME, OK)]),
    ({"MONTHLY_MINUTES": "5,103=0"}, [("103", HOME, NO_MINUTES), ("102", HOME, OK), ("sim7", f"*103*{HOME}", SILENT)]),
    ({"PREPAID": "room-101 103,"}, [("103", HOME, NO_MINUTES), ("101", HOME, OK)]),
    ({"FRAUD_CAP": "route={abroad}, for=1h, 1,"},
     [("104", HOME, OK), ("104", ABROAD, OK), ("104", ABROAD, LOCKED), ("104", HOME, LOCKED), ("104", "112", OK),
      ("104", f"*102*{HOME}", SILENT), ("101", f"*104*{HOME}", SILENT), ("101", f"*102*{HOME}", OK)]),
    ({"FRAUD_CAP": "ten an hour|"}, [("104", HOME, LOCKED), ("101", ABROAD, OK)]),
    ({"FRAUD_CAP": '""'}, [("104", HOME, LOCKED)]),
    ({"FREE_ROUTES": "{national}", "PREPAID": "105", "MONTHLY_CALLS": "0", "MONTHLY_MINUTES": "0", "BARRED": "barred",
      "FRAUD_CAP": "1,for=1h"},
     [("105", HOME, OK), ("105", ABROAD, NO_MINUTES), ("105", PREMIUM, LISTED), ("105", HOME, LOCKED)]),
    # Together, these exceed what Asterisk 16 returns for one expression.
    ({"MONTHLY_CALLS": "9999=1," * 500 + "106=0", "PREPAID": "9999," * 700 + "107"},
     [("106", HOME, NO_CALLS), ("107", HOME, NO_MINUTES)]),
)

# 103 pays for the queue's agent. 401 calls that agent once, and then three times at once. 402 calls it twice in a row.
AGENT = "Local/agent@from-internal/n"
QUEUE = f"""[from-internal-custom]
exten => agent,1,Set(TALLY_PAYER=103)
 same => n,Goto(from-internal,{ABROAD},1)
exten => 400,1,Answer()
 same => n,Queue(agents,r)
exten => 401,1,Dial({AGENT})
 same => n,Wait(1)
 same => n,Dial({AGENT}&{AGENT}&{AGENT})
exten => 402,1,Dial({AGENT},,gS(1))
 same => n,Wait(1)
 same => n,Dial({AGENT})
"""


class Shared:
    """The tests for both kinds of dialplan. `routes` has the names of their routes."""

    def rules(self, custom="", **settings):
        names = "BARRED", "MONTHLY_CALLS", "MONTHLY_MINUTES", "PREPAID", "FRAUD_CAP", "FREE_ROUTES", "BILL_NUMBERS"
        self.use(custom, **{f"TALLY_{name}": settings.get(name, "").format(**self.routes) for name in names})

    def lock(self, phone):
        self.node_.ctl("count", "toll-fraud", "--of", phone, "--max", "1", "--for", "3650d")

    def outcome(self, phone, number):
        start, dialed = len(self.office.pbx.flush_log()), self.office.carrier_calls()
        call = self.office[phone].call(number)
        eventually(lambda: time.sleep(0.02) or call.status or self.heard(start), 40, f"{number} has a result")
        if call.status == OK:
            call.hang_up()
            return OK
        call.hang_up()  # An announcement takes seconds.
        self.office.pbx.flush_log()
        self.assertEqual(self.office.carrier_calls(), dialed)
        return self.heard(start)

    def heard(self, start):
        return " ".join(re.findall(r'"silence/1&sorry&(.*),noanswer"', self.office.pbx.log()[start:])).replace("&", " ")

    def wait_attempts(self, count):
        eventually(lambda: len(self.office.carrier_calls()) >= count, 40, f"the carrier gets {count} calls")

    def test_table_of_cases(self):
        self.run_guide_command("remember barred=.*\\*")
        for settings, calls in CASES:
            self.rules(**settings)
            self.assertEqual([(phone, number, self.outcome(phone, number)) for phone, number, _ in calls], calls)
        self.assertBilled(outbound={"101": 1, "102": 1}, minutes={"102": 1}, prepaid={})
        self.assertEqual([warning.split(":")[0] for warning in self.warnings()], ["TALLY_FRAUD_CAP"])

    def test_no_request_is_sent_without_a_rule_or_for_an_emergency_call(self):
        start = len(self.office.pbx.flush_log())
        self.rules(FREE_ROUTES="{national}")
        self.connects("101")
        self.use(**ALL_RULES)
        self.connects("201", "112")
        self.office.wait_idle()
        self.assertEqual(self.requests(start), [])

    def test_retries_of_a_queue_count_once_and_stop_at_a_lock(self):
        self.rules(QUEUE, MONTHLY_CALLS="100", FRAUD_CAP="2,for=1h")
        self.office["trunk1"].respond = lambda _: BUSY
        self.office["sim7"].call("400")
        self.wait_attempts(4)
        self.assertEqual([reported(self.node_, name) for name in ("outbound", "toll-fraud")], [{"103": 1}] * 2)
        self.lock("103")
        eventually(lambda: "TALLY_CAUSE=locked" in self.office.pbx.log()[self.log_start:], 30, "a retry is refused")
        self.assertQuiet()

    def test_attempts_that_overlap_or_follow_an_answer_each_count(self):
        self.rules(QUEUE, MONTHLY_CALLS="100")
        self.office["101"].call("402")
        self.wait_attempts(2)
        self.assertEqual(reported(self.node_, "outbound"), {"103": 2})
        self.office.ringing.add(ABROAD)
        self.office["102"].call("401")
        self.wait_attempts(3)
        self.office.carrier_calls()[2].respond(BUSY)
        self.wait_attempts(6)
        self.assertEqual(reported(self.node_, "outbound"), {"103": 5})

    def test_transferred_party_does_not_hear_the_payers_cause(self):
        self.rules(PREPAID="101")
        start, colleague = len(self.office.pbx.flush_log()), number_on(9)
        self.office.talks("101", colleague).transfer(HOME)
        self.office["202"].find(colleague).wait_ended()
        self.assertEqual((self.heard(start), self.office.carrier_calls()), (NEUTRAL, []))

    def test_locked_phone_cannot_transfer_a_call_to_a_forwarded_colleague(self):
        # 5000 waits until the locked phone has left the call. The rules then search all channels for the other party.
        self.rules("[from-internal-custom]\nexten => 5000,1,Wait(0.1)\n"
                   f" same => n,GotoIf(${{LEN(${{CHANNELS(PJSIP/201)}})}}?1:from-internal,*102*{ABROAD},1)\n",
                   FRAUD_CAP="5,for=1h")
        self.lock("201")
        self.office.talks("101", number_on(9))
        self.office.talks("201", colleague := number_on(9)).transfer("5000")
        eventually(lambda: self.office["202"].find(colleague).ended or self.office.carrier_calls(), 30, "a result")
        self.assertEqual(self.office.carrier_calls(), [])
        self.assertIn("TALLY_CAUSE=locked", self.office.pbx.flush_log()[self.log_start:])
        self.run_guide_command("unlock")
        self.connects("201")

    def consult_forwarded_colleague(self, number, by_callee):
        """101 calls the locked phone 202, and one of them begins a transfer. Returns the calls at the carrier."""
        self.rules("[from-internal-custom]\nexten => 5000,1,Dial(PJSIP/5000@202,,tT)\n"
                   "exten => 5002,1,Dial(Local/5000@from-internal/n)\n"
                   f"exten => 5001,1,Goto(from-internal,*102*{ABROAD},1)\n", FRAUD_CAP="5,for=1h")
        self.lock("202")
        caller = self.office["101"].call(number)
        self.assertEqual(caller.result(), OK)
        self.office.wait_bridged("5000")
        self.office.consult(self.office["202"].find("5000") if by_callee else caller, "5001")
        eventually(lambda: "TALLY_CAUSE=locked" in self.office.pbx.log()[self.log_start:] or
                   self.office.carrier_calls(), 30, "a result")
        return self.office.carrier_calls()

    def test_locked_phone_cannot_consult_a_forwarded_colleague_during_an_incoming_call(self):
        self.assertEqual(self.consult_forwarded_colleague("5002", by_callee=True), [])

    def test_caller_of_a_locked_phone_can_consult_a_forwarded_colleague(self):
        self.assertEqual(len(self.consult_forwarded_colleague("5000", by_callee=False)), 1)

    def test_free_route_after_a_failed_one_uses_no_minutes(self):
        self.rules(self.failover, MONTHLY_MINUTES="5", PREPAID="201", FREE_ROUTES="{national}")
        self.pay_for_an_hour()
        self.office["trunk2"].respond = lambda _: UNAVAILABLE
        self.connects("201", "5000")
        self.assertEqual(len(self.office.carrier_calls()), 2)
        self.assertBilled(minutes={}, prepaid={})
        self.assertQuiet()

    def test_dialed_number_is_stored_only_with_its_setting(self):
        for number, setting in (HOME, ""), (ABROAD, "yes"):
            self.rules(MONTHLY_MINUTES="unlimited", BILL_NUMBERS=setting)
            self.connects("101", number)
        self.assertBilled(minutes={"101": 2})
        self.assertEqual(re.findall(f"{HOME}|{ABROAD}", self.node_.ctl("statement", "minutes", "--of", "101").stdout),
                         [ABROAD])

    def test_while_tally_is_down_routes_stay_free_and_minutes_count_later(self):
        self.rules(PREPAID='"room-101, 201 202,"', FREE_ROUTES="other&{national}", MONTHLY_MINUTES="1102=5, 101 = 5,")
        self.node_.stop()
        calls = [("201", HOME, OK), ("201", ABROAD, NEUTRAL), ("101", ABROAD, OK), ("101", HOME, OK),
                 ("102", ABROAD, OK)]
        self.assertEqual([(phone, number, self.outcome(phone, number)) for phone, number, _ in calls], calls)
        self.node_.start()
        self.assertBilled(minutes={"101": 1, "102": 1})
        self.assertEqual(re.findall(r"WARNING.* (?:func_|ast_expr).*", self.office.pbx.log()[self.log_start:]), [])

    def test_doctor_reports_locks_that_are_not_in_force(self):
        self.lock("101")
        self.rules()
        self.assertRegex(self.doctor(), "the lock of 101 is not in force")
        self.rules(FRAUD_CAP="10,for=1h,route={abroad}")
        self.assertRegex(self.doctor(), "^ok toll fraud cap: .*$")


# As FreePBX's dialparties.agi does, 46 dials the number that follows it in place of one of the group's members.
RING_GROUP = """[from-internal-custom]
exten => _46X.,1,MSet(__BLKVM_CHANNEL=${CHANNEL},TARGET=${EXTEN:2})
 same => n,CALL(ring,20,r,${MEMBERS})
 same => n,Hangup()
exten => _47X.,1,MSet(__BLKVM_CHANNEL=${CHANNEL},__TARGET=${EXTEN:2})
 same => n,Dial(Local/nested@from-internal/n)
 same => n,Hangup()
exten => nested,1,CALL(ring,20,r,${MEMBERS})
[macro-ring]
exten => s,1,Set(__DIALPARTIES=1)
 same => n,Dial(Local/${TARGET}@from-internal/n)
 same => n,Hangup()
"""


class OnFreepbx(Shared, RulesTest):
    routes = {"national": "2", "abroad": "3"}
    failover = ("[from-internal-custom]\nexten => 5000,1,Gosub(route,s,1(3))\n"
                f" same => n,CALL(dialout-trunk,2,{ABROAD},,off)\n same => n,Goto(from-internal,{HOME},1)\n")

    def test_member_of_a_ring_group_pays_for_its_forward(self):
        busy, outside, nested = number_on(0), number_on(0), number_on(0)
        self.use(RING_GROUP, MEMBERS=f"103-104-{outside}#-105-106", TALLY_MONTHLY_CALLS=5, TALLY_PREPAID=106)
        for forward in (f"CF 102 {HOME}", f"CF 103 {HOME}", f"CFB 104 {busy}", f"CF 107 {outside}", f"CF 105 {nested}",
                        f"CF 106 {ABROAD}"):
            self.ami.cli(f"database put {forward}")
        for caller in "101", "sim7":
            self.assertEqual([self.outcome(caller, number) for number in (
                f"46{HOME}", f"46{busy}", f"46{outside}", f"47{nested}", f"46{ABROAD}")], [OK] * 4 + [SILENT])
        self.connects("sim7", f"4310847{nested}")  # 108 follows itself to the number to which 105 forwards.
        self.assertBilled(outbound={"103": 2, "104": 2, "105": 2, "108": 1, "101": 1, "no-phone": 1})
        self.assertQuiet()

    def test_call_forward_neither_serves_a_locked_phone_nor_explains_itself_to_a_customer(self):
        self.rules(FRAUD_CAP="5,for=1h")
        self.lock("101")
        for phone in "101", "102":
            self.ami.cli(f"database put CF {phone} {ABROAD}")
        self.assertEqual([self.outcome("101", "41102"), self.outcome("sim7", "41101")], [NEUTRAL, NEUTRAL])

    def test_hacked_phone_that_is_forwarded_abroad_and_called_thirty_times_has_no_call_after_a_minute(self):
        self.use(**ALL_RULES | {"TALLY_FRAUD_CAP": "10,for=1h,route=3"})
        self.ami.cli(f"database put CF 101 {ABROAD}")
        # This call was answered before the lock, so only a later request of its guard can end it.
        self.office.direct("101", HOME)
        started, calls = time.monotonic(), [self.office.from_outside("41101") for _ in range(30)]
        for call in calls:
            call.result()
        self.assertEqual(len(self.office.carrier_calls()), 1 + 10)
        eventually(lambda: all(call.ended for call in self.office.carrier_calls()), started + 60 - time.monotonic(),
                   "the lock ends all calls")
        self.assertBilled(minutes={"101": 11})

    def test_doctor_reports_the_types_of_routes_and_a_lock_that_ends_no_call(self):
        routes = ("[outbound-allroutes]\ninclude => outrt-4\ninclude => outrt-5\n"
                  "[outrt-1]\nexten => 110,1,Set(EMERGENCYROUTE=YES)\n" +
                  "".join(f"[outrt-{n}]\nexten => _3{n}X,1,Set(INTRACOMPANYROUTE=YES)\n" for n in (4, 5)))
        self.rules(routes, FRAUD_CAP="10,for=1h,route=1,3", MONTHLY_CALLS="5", FREE_ROUTES="4")
        self.assertEqual(re.findall(r"\S+ route \d+", self.doctor()), ["emergency route 1", "Intra-Company route 5"])
        self.use(override=False, TALLY_FRAUD_CAP="10,for=1h")
        self.assertRegex(self.doctor(), "a lock cannot end calls.*is not loaded")


class OnAsterisk(Shared, RulesTest):
    office_type, routes = PlainOffice, {"national": "national", "abroad": "abroad"}
    failover = (f"exten => 5000,1,Gosub(tally-rules,s,1({ABROAD},abroad))\n"
                f" same => n,Dial(PJSIP/{ABROAD}@trunk2,,U(tally-answered))\n same => n,Goto(from-internal,{HOME},1)\n")

    def test_both_include_files_apply_the_rules_with_the_same_lines(self):
        base, freepbx = (re.search(r"(?ms)^; From here to the end.*?^exten => refuse,.*?n,Goto\(play\)$",
                                   read(ROOT, "deploy", "asterisk", name))[0]
                         for name in (BASE_INCLUDE, FREEPBX_INCLUDE))
        self.assertEqual(base, freepbx)

    def test_endpoint_is_named_in_settings_and_the_route_learns_the_cause(self):
        self.rules("exten => h,1,UserEvent(Sent,What: ${TALLY_CAUSE})\n", PREPAID="front-desk")
        self.assertEqual(self.refusal("front-desk"), NO_MINUTES)
        self.ami.wait(lambda: self.ami.find("UserEvent", What="no-credit"), "the route's extension h runs")

    def test_number_can_neither_choose_its_route_nor_add_a_destination(self):
        self.rules(FRAUD_CAP="0,for=1h,route=abroad")
        calls = [self.office["101"].call(number) for number in (
            f"{ABROAD}%2Cnational", f"{ABROAD}%2Cnational%5C", f"{ABROAD}(", f"{HOME}%26PJSIP%2F{ABROAD}")]
        self.assertEqual(({call.result() for call in calls}, self.office.carrier_calls()), ({403}, []))
        self.connects("101")

    def test_lock_of_the_caller_ends_a_call_without_minutes_that_a_colleague_pays_for(self):
        self.rules(FRAUD_CAP="5,for=1h")
        self.office.ringing.add(HOME)
        self.office["101"].call(f"*102*{HOME}")
        call = self.office["trunk1"].gets(HOME)
        self.lock("101")
        call.respond(OK)
        call.wait_ended()

    def test_doctor_reports_routes_that_do_not_apply_the_rules(self):
        self.rules()
        for update, finding in (((r"Gosub\(.*", "NoOp()"), "FAIL no outbound rule applies"),
                                ((r",U\(tally-answered\)", ""), "FAIL no minutes .*\n.*a lock cannot end calls"),
                                (("abroad", "abroad2"), "FAIL TALLY_FRAUD_CAP names the route abroad,"),
                                (("EMERGENCY=1.", r"\g<0>\n same => n,Gosub(tally-rules,s,1(112,abroad))"),
                                 "FAIL an emergency route calls tally-rules")):
            self.use(update=update, TALLY_FRAUD_CAP="10,for=1h,route=abroad", TALLY_PREPAID=201)
            self.assertRegex(self.doctor(), finding)


@pytest.mark.long
class OnFreepbx16(OnFreepbx):
    release = 16


@pytest.mark.long
class OnAsterisk16(OnAsterisk):
    release = 16
