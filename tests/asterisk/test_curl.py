"""A real Asterisk reads notes through CURL(), with the dialplan of deploy/docs/http-api.md."""

import os
import re
import signal

from support.asterisk.one_asterisk import AsteriskTest
from support.harness import ROOT, free_port
from support.http_api import ADMIN, api_settings, wait_serving


class Curl(AsteriskTest):
    def test_it_reads_a_note_and_gets_an_empty_value_for_any_error(self):
        port = free_port()
        self.node_.write_conf(scripts=api_settings(port))
        self.node_.master.send_signal(signal.SIGHUP)
        wait_serving(port)
        self.node_.ctl("remember", "agent=201", "--of", "+4930123456")
        self.node_.ctl("remember", "agent=global")
        with open(os.path.join(ROOT, "deploy", "docs", "http-api.md"), encoding="utf-8") as file:
            example = re.search(r"(?m)^    exten => 510,.*\n(?:     same => .*\n)+", file.read())[0]
        self.use(f"""[globals]
API=http://127.0.0.1:{port}
TOKEN={ADMIN}
[tally]
{example}
 same => n,Verbose(0,example=<${{agent}}>)
 same => n,Verbose(0,plus=<${{CURL(${{API}}/v1/notes/agent?of=${{CALLERID(num)}}&format=text)}}>)
 same => n,Verbose(0,count=<${{CURL(${{API}}/v1/counters/hits?format=text,{{"id":"${{UNIQUEID}}"}})}}>)
 same => n,Set(CURLOPT(userpwd)=pbx:wrong)
 same => n,Verbose(0,refused=<${{CURL(${{API}}/v1/notes/agent?format=text)}}>)
 same => n,Answer()
 same => n,Hangup()
""")
        for count, (caller, agent) in enumerate((("<+4930123456>", "201"), ("<+4930999999>", ""), ("", "")), 1):
            offset = len(self.log())
            self.rig("call", 510, CALL_ID=caller)
            self.assertEqual(dict(re.findall(r"app_verbose.c: (\w+)=<(.*)>", self.log()[offset:])),
                             {"example": agent, "plus": agent, "count": str(count), "refused": ""})
