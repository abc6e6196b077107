"""Test fixture: the office of metered_office.py behind a dialplan structured like FreePBX's, with more call paths.

Numbers that begin with 0 take the route 2, over trunk1 and then trunk2. Those with 00 take the route 3,
and those with 112 the emergency route."""

import os
import re

from support.asterisk.metered_office import CALL_PATHS, MeteredOffice
from support.asterisk.pbx import BASE_INCLUDE, CONFIGS, FREEPBX_INCLUDE, OVERRIDE_INCLUDE, read, write
from support.asterisk.softphones import BUSY, OK
from support.harness import ROOT

# 112 is the emergency number.
EXTENSIONS = [str(number) for number in (*range(101, 110), *range(120, 140), 201, 202)]
DEVICES = {extension: extension for extension in EXTENSIONS} | {"99101": "101"}

# The first digits choose what the called extension EEE does with the outside number N:
#   *EEE*N  the phone redirects the call       41EEE    Call Forward, as in AstDB
#   43EEEN  Follow Me with ringallv2           44EEEN   Follow Me with hunt
#   45N     a ring group with an outside member
DIALPLAN = """
[from-pstn-custom]
exten => _[*124].,1,Set(__FROM_DID=${EXTEN})
 same => n,Goto(from-internal,${EXTEN},1)

[from-internal-custom]
exten => _[12][023]X,1,Set(__PICKUPMARK=${EXTEN})
 same => n,Dial(PJSIP/${EXTEN},,t)
 same => n,Hangup()
exten => _*.,1,Set(__PICKUPMARK=${CUT(EXTEN,*,2)})
 same => n,Dial(PJSIP/${CUT(EXTEN,*,3)}@${PICKUPMARK})
 same => n,Hangup()
exten => _9XXX.,1,Set(__PICKUPMARK=202)
 same => n,Dial(PJSIP/${EXTEN}@202,,T)
 same => n,Hangup()
exten => _41XXX,1,Set(__PICKUPMARK=${EXTEN:2})
 same => n,GotoIf(${DB_EXISTS(CF/${PICKUPMARK})}?from-internal,${DB_RESULT},1)
 same => n,Dial(PJSIP/busy@${PICKUPMARK})
 same => n,Dial(Local/${DB(CFB/${PICKUPMARK})}@from-internal/n)
 same => n,Hangup()
exten => _43X.,1,MSet(__PICKUPMARK=${EXTEN:2:3},__EXTTOCALL=${EXTEN:5})
 same => n,Dial(Local/${EXTEN:5}@from-internal)
 same => n,Hangup()
exten => _44X.,1,MSet(_FMGRP=${EXTEN:2:3},__EXTTOCALL=${EXTEN:5})
 same => n,Dial(Local/${EXTEN:5}@from-internal/n)
 same => n,Hangup()
exten => _45X.,1,Dial(Local/${EXTEN:2}@from-internal/n)
 same => n,Hangup()
exten => 700,1,Park(default,s)
 same => n,Hangup()
exten => _7XX,1,ParkedCall(default,${EXTEN})
 same => n,Hangup()

[outbound-allroutes]
exten => _112X.,1,MSet(_ROUTEID=1,EMERGENCYROUTE=YES)
 same => n,CALL(dialout-trunk,1,${EXTEN},,off)
 same => n,Hangup(34)
exten => _00X.,1,Gosub(route,s,1(3))
 same => n,CALL(dialout-trunk,1,${EXTEN},,off)
 same => n,Hangup(34)
"""


class FreepbxOffice(MeteredOffice):
    """Outside callers come from the trunk sim7, with the caller ID of the extension 201."""

    phone_names = tuple(DEVICES)

    def __init__(self, release):
        super().__init__(release)
        self.shape = self.pbx.expand(read(CONFIGS, "freepbx", "extensions.conf"))
        write(self.pbx.folder, extensions=self.shape)

    def start(self):
        super().start()
        for device, user in DEVICES.items():
            self.ami.cli(f"database put DEVICE/{device} user {user}")
            self.ami.cli(f"database put AMPUSER/{user} device {device}")
        return self

    def use(self, node, custom="", override=OVERRIDE_INCLUDE, update=("", ""), includes=(BASE_INCLUDE, FREEPBX_INCLUDE),
            **variables):
        """`update` is a regular expression and its replacement in FreePBX's own dialplan."""
        write(os.path.join(self.pbx.root, "etc"), extensions=re.sub(*update, self.shape),
              extensions_override_freepbx=read(ROOT, "deploy", "asterisk", override) if override else "")
        self.pbx.use(node, DIALPLAN + custom, includes, **variables)

    def phone_response(self, number):
        return BUSY if number == "busy" else super().phone_response(number)

    def from_outside(self, number):
        return self["sim7"].call(number, caller_id="201")

    def _reach(self, caller, dialed, number):
        self.from_outside(dialed) if caller == "outside" else self[caller].call(dialed)
        return self.answered(number)

    # Each of these makes `phone` cause a call to `number`, and returns the carrier's dialog.

    def with_forged_caller_id(self, phone, number):
        self[phone].call(number, caller_id="201")
        return self.answered(number)

    def from_dialer(self, phone, number):
        """Click-to-call, which names the extension only in the caller ID."""
        self.ami.send("Originate", Channel=f"Local/{number}@from-internal", Context="from-internal", Exten=f"9{number}",
                      Priority=1, CallerID=phone, Codecs="ulaw", Async="yes")
        self.wait_bridged(f"9{number}")
        return self.answered(number)

    def call_forward(self, phone, number, caller="201", kind="CF"):
        self.ami.cli(f"database put {kind} {phone} {number}")
        return self._reach(caller, f"41{phone}", number)

    def call_forward_from_outside(self, phone, number):
        return self.call_forward(phone, number, "outside")

    def call_forward_busy(self, phone, number):
        return self.call_forward(phone, number, kind="CFB")

    def call_forward_busy_from_outside(self, phone, number):
        return self.call_forward(phone, number, "outside", "CFB")

    def redirected_from_outside(self, phone, number):
        return self._reach("outside", f"*{phone}*{number}", number)

    def follow_me(self, phone, number):
        return self._reach("201", f"43{phone}{number}", number)

    def follow_me_from_outside(self, phone, number):
        return self._reach("outside", f"43{phone}{number}", number)

    def follow_me_hunt(self, phone, number):
        return self._reach("201", f"44{phone}{number}", number)

    def follow_me_hunt_from_outside(self, phone, number):
        return self._reach("outside", f"44{phone}{number}", number)

    def ring_group(self, phone, number):
        return self._reach(phone, f"45{number}", number)

    def ring_group_from_outside(self, number):
        return self._reach("outside", f"45{number}", number)

    def _takes_outside_call(self, phone):
        """The phone must have had no call before."""
        assert self.from_outside(phone).result() == OK
        self.ami.wait(lambda: any(name.startswith(f"PJSIP/{phone}-") for name in self.bridged_channels()),
                      "the call is connected")
        return self[phone].gets(phone)

    def outside_caller_transferred(self, phone, number):
        self._takes_outside_call(phone).transfer(number)
        return self.answered(number)

    def transferred_by_keys(self, phone, number):
        return self.transfer_by_keys(self._takes_outside_call(phone), number)

    def forwarded_after_a_transfer(self, phone, number):
        """201 transfers a colleague to the phone, which has Call Forward."""
        self.ami.cli(f"database put CF {phone} {number}")
        self.talks("201", f"9{number}").transfer(f"41{phone}")
        return self.answered(number)


FREEPBX_PATHS = (*(path.__name__ for path in CALL_PATHS), "with_forged_caller_id", "call_forward",
                 "call_forward_from_outside", "call_forward_busy", "call_forward_busy_from_outside",
                 "redirected_from_outside", "follow_me", "follow_me_from_outside", "follow_me_hunt",
                 "follow_me_hunt_from_outside", "ring_group", "outside_caller_transferred", "transferred_by_keys",
                 "forwarded_after_a_transfer")
