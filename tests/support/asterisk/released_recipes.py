"""Recipes from the manuals of 0.4.0 and 0.5.0, which users have pasted into their dialplans and tally.conf."""

SCRIPTS = """[script sim7]
counter = sim7-%Y%m
by = ${arg1}
[script prepaid]
counter = prepaid
of = ${callerid}
by = ${arg1}
"""

SIM_CARD = """\
 same => n,Gosub(tally-request,s,1("get,sim7-%Y%m"))
 same => n,Set(via=${IF($[0${TALLY_TOTAL} >= 3000 | "${TALLY_STATUS}" = "DENIED"]?trunk1:sim7)})
 same => n,ExecIf($["${via}" = "sim7"]?Set(CHANNEL(hangup_handler_push)=sim7-minutes,s,1))
 same => n,Dial(PJSIP/${EXTEN}@${via},60)
"""

PREPAID = """\
 same => n,Gosub(tally-request,s,1("limit,prepaid-calls=1,of=agi_callerid"))
 same => n,ExecIf($["${TALLY_STATUS}" != "FINAL"]?Busy(10))
 same => n,Gosub(tally-request,s,1("get,prepaid,of=agi_callerid"))
 same => n,ExecIf($["${TALLY_STATUS}" = "" | "${TALLY_TOTAL:0:1}" != "-"]?Congestion(10))
 same => n,Set(CHANNEL(hangup_handler_push)=prepaid-minutes,s,1)
 same => n,Dial(PJSIP/${EXTEN}@trunk1,60,S($[${TALLY_TOTAL:1} * 60]))
"""

HANDLERS = """\
[sim7-minutes]
exten => s,1,GosubIf($[0${ANSWEREDTIME} > 0]?tally-request,s,1(\
"sim7,${MATH($[0${ANSWEREDTIME} + 59]/60,int)}"))
 same => n,Return()
[prepaid-minutes]
exten => s,1,ExecIf($[0${ANSWEREDTIME} > 0]?AGI(${TALLY}/prepaid,${MATH($[0${ANSWEREDTIME} + 59]/60,int)}))
 same => n,Return()
"""

# The blocks of "Lock a hacked phone" in 0.5.0, by their kind.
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
