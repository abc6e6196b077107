"""A machine with Tally installed and stand-ins for FreePBX, in a mount namespace whose /etc and /usr are overlays.

The module and its setup so run unchanged, with a real node. FreePBX's web user is nobody. Requires root."""

import glob
import html
import http.cookiejar
import json
import os
import re
import shutil
import socket
import subprocess
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

from support.freepbx.names import route
from support.harness import BUILD, ROOT, TALLYCTL, TALLYD, die_with_parent, eventually, free_port, seconds
from support.http_api import Response

HERE = os.path.dirname(__file__)
SETUP = "/usr/share/tally/freepbx/setup.sh"
ABSENT, DISABLED, ENABLED = 0, 1, 2
BOOT = """
mount -t tmpfs tally-test /run
for top in etc usr; do
    mkdir /run/$top /run/$top.work
    mount -t overlay tally-test -o lowerdir=/$top,upperdir=/run/$top,workdir=/run/$top.work /$top
done
rm -rf /etc/tally /etc/asterisk /etc/freepbx.conf /usr/share/tally /usr/bin/php /usr/sbin/fwconsole
mkdir /etc/tally /etc/asterisk /usr/share/tally /usr/lib/tally-test
cp --remove-destination "$TALLYCTL" /usr/bin/ && cp --remove-destination "$TALLYD" /usr/sbin/
cp -R "$ROOT/deploy/freepbx" "$ROOT/deploy/ports.sh" /usr/share/tally/
cp -L "$PHP" "$CURL" "$HERE"/*.php /usr/lib/tally-test/
printf '#!/bin/sh\\nexec /usr/lib/tally-test/php -n -d extension=/usr/lib/tally-test/curl.so "$@"\\n' >/usr/bin/php
printf '#!/bin/sh\\nexec php /usr/lib/tally-test/fwconsole.php "$@"\\n' >/usr/sbin/fwconsole
printf '<?php\\nconst WEB_ROOT = "%s";\\nrequire "/usr/lib/tally-test/stand_ins.php";\\n' "$WEB" >/etc/freepbx.conf
ln -s "$CONF" /etc/tally/tally.conf
touch /etc/tally/extensions_tally.conf
mkdir -p "$WEB/admin/modules" "$WEB/admin/libraries" "$WEB/sessions"
cp "$HERE/config.php" "$WEB/admin/" && cp "$HERE/ampuser.class.php" "$WEB/admin/libraries/"
chmod -R a+rX /usr/share/tally /usr/lib/tally-test /etc/tally && chmod 755 /usr/bin/php /usr/sbin/fwconsole
chown -R nobody /etc/freepbx.conf /etc/asterisk "$WEB"
echo booted
exec cat
"""
STATE = {"config": {"ASTETCDIR": "/etc/asterisk", "SESSION_TIMEOUT": 600, "FREEPBX_SYSTEM_IDENT": "Hotel"},
         "dialable": ["*201"], "notice_heads": {},
         "status": ABSENT, "is_broken": False, "mail_server": "up", "mails": [],
         "store": {}, "notices": {}, "uids": [], "reloads": 0, "loaded_globals": "", "inbound": {}, "backup_jobs": {},
         "custom_destinations": [], "codes": {"cfpon": "*93", "cfbpon": "*94", "cfupon": "*95"},
         "users": [{"extension": "101", "name": "Room 101"}, {"extension": "102", "name": "Desk"}],
         "trunks": [{"trunkid": "1", "name": "carrier"}, {"trunkid": "2", "name": "<spare>"}],
         "routes": [route(1, "emergency", is_emergency=True), route(2, "<national>"), route(3, "abroad")]}


class Machine:
    """`node` has its configuration in /etc/tally/tally.conf. The test closes the machine when it ends."""

    def __init__(self, test, node):
        if os.geteuid() != 0:
            test.skipTest("mounting overlays needs root")
        curl = glob.glob(f"{BUILD}/php*-curl/usr/lib/php/*/curl.so")
        assert curl, "PHP's curl extension is missing: run sh deploy/setup.sh --tests"
        self.test, self.node, self.web, self.port = test, node, Path(test.folder, "web"), None
        self.web.mkdir()
        for path, mode in (test.folder, 0o755), (node.folder, 0o755), (node.conf, 0o644):
            os.chmod(path, mode)
        config = STATE["config"] | {"AMPWEBROOT": str(self.web)}
        (self.web / "state.json").write_text(json.dumps(STATE | {"config": config}))
        paths = {"ROOT": ROOT, "HERE": HERE, "TALLYCTL": TALLYCTL, "TALLYD": TALLYD, "PHP": shutil.which("php"),
                 "CURL": curl[0], "WEB": str(self.web), "CONF": node.conf}
        self.init = self._spawn(["unshare", "--mount", "sh", "-ec", BOOT], env=os.environ | paths,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.init.stdout.readline() == b"booted\n"
        self.enter = ["nsenter", f"--target={self.init.pid}", "--mount", "env", "-i", "PATH=/usr/sbin:/usr/bin"]
        self.as_web_user = [*self.enter, "USER=nobody", "setpriv", "--reuid=nobody", "--regid=nogroup",
                            "--clear-groups", "--pdeathsig=KILL"]

    def _spawn(self, command, **options):
        process = self.test.enterContext(subprocess.Popen(command, preexec_fn=die_with_parent, **options))
        self.test.addCleanup(process.kill)
        return process

    def path(self, name):
        return Path(f"/proc/{self.init.pid}/root{name}")

    def write(self, **files):
        """Writes files of Asterisk."""
        for name, text in files.items():
            self.path(f"/etc/asterisk/{name}.conf").write_bytes(text.encode())
            shutil.chown(self.path(f"/etc/asterisk/{name}.conf"), "nobody")

    def read(self, name):
        return self.path(f"/etc/asterisk/{name}.conf").read_bytes().decode()

    @property
    def state(self):
        return json.loads((self.web / "state.json").read_text())

    def change(self, **state):
        (self.web / "state.json").write_text(json.dumps(self.state | state))

    def _run(self, command, code=0):
        done = subprocess.run(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, timeout=seconds(60))
        assert done.returncode == code, f"exit code {done.returncode}:\n{done.stdout}"
        return done.stdout

    def setup(self, *arguments, code=0):
        return self._run([*self.enter, SETUP, *arguments], code)

    def install(self, *arguments):
        """Runs the setup with a listener that no other test has, and starts the web server."""
        with open(self.node.conf, "a", encoding="utf-8") as file:
            file.write(f"\n[fastagi]\nallow-user = any\n[api]\nfallback-listen = 127.0.0.1:{free_port()}\n")
        self.setup("49", *arguments)
        return self.serve()

    def serve(self):
        self.port = free_port()
        self._spawn([*self.as_web_user, "php", "-d", f"session.save_path={self.web}/sessions", "-d", "display_errors=1",
                     "-S", f"127.0.0.1:{self.port}", "-t", self.web], stderr=subprocess.DEVNULL)

        def listens():
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", self.port)) == 0
        eventually(listens, 20, "the web server listens")
        return self

    def evaluate(self, code):
        """Returns the result of PHP code, in which $tally is the module."""
        return json.loads(self._run([*self.as_web_user, "fwconsole", "eval", f"$tally = FreePBX::Tally(); {code}"]))

    def run_minute_job(self):
        """Returns the dashboard's notifications by their IDs."""
        self.evaluate("$tally->runEveryMinute();")
        return self.state["notices"] or {}

    def apply_config(self):
        """Returns the globals without TALLY_, and the module's other calls to the dialplan."""
        calls = json.loads(self._run([*self.as_web_user, "fwconsole", "reload"]))
        variables = {call[1]: call[2] for call in calls if call[0] == "addGlobal" and call[1].startswith("TALLY_")}
        return ({name.removeprefix("TALLY_"): value for name, value in variables.items()},
                [call for call in calls if call[1] not in variables])


class Page(str):
    """A page's HTML."""

    is_redirected = False

    @property
    def messages(self):
        return html.unescape(re.sub("<[^>]*>", "", " | ".join(re.findall(r'tally-message">(.*?)</div>', self, re.S))))

    @property
    def fields(self):
        """Returns what a browser would send. The value of a name that ends in [] is a list."""
        found = {}
        for attributes in re.findall(r"<input ([^>]*)>", self):
            name, value = (html.unescape(re.search(rf'\b{key}="([^"]*)"', attributes)[1]) for key in ("name", "value"))
            if 'type="checkbox"' not in attributes or " checked" in attributes:
                found[name] = [*found.get(name, []), value] if name.endswith("[]") else found.get(name, value)
        return found | dict(re.findall(r'<select [^>]*name="(\w+)"[^>]*>.*?<option value="([^"]*)" selected', self))


class Browser:
    def __init__(self, machine, user="anna", sections="tallyconsole", idle=0):
        self.url = f"http://127.0.0.1:{machine.port}/admin/"
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                                  urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar()))
        self.is_redirected = False
        if user:
            self.open(f"login&user={user}&sections={sections}&idle={idle}")

    def request(self, method, path, body=None, **headers):
        request = urllib.request.Request(self.url + path, body, method=method,
                                         headers={name.replace("_", "-"): value for name, value in headers.items()})
        try:
            response = self.opener.open(request, timeout=seconds(60))
        except urllib.error.HTTPError as error:
            response = error
        self.is_redirected = hasattr(request, "redirect_dict")  # urllib records the redirects there.
        with response:
            return Response(response.status, response.headers, response.read().decode())

    def open(self, display, form=None):
        body = form and urllib.parse.urlencode(form, doseq=True).encode()
        response = self.request("POST" if form else "GET", f"config.php?display={display}", body)
        assert response.code == 200 and "Fatal error" not in response.text, response.text
        page = Page(response.text)
        page.is_redirected = self.is_redirected
        return page

    def submit(self, display, page=None, **changes):
        """Changes fields of a page's form and submits it. A list's name is given without its brackets."""
        changes = {f"{name}[]" if isinstance(value, list) else name: value for name, value in changes.items()}
        return self.open(display, (page or self.open(display)).fields | changes)

    def add_destination(self, kind, *values, name=None, then="from-did-direct,101,1", **more):
        fields = {f"field{i}": value for i, value in enumerate(values)}
        return self.submit(f"tally&view=destination&kind={kind}", name=name or kind, Any0=then, **fields, **more)
