"""What a name means to metrics, displays and tallyctl, and which requests are reported as mistakes."""

import json
import os
import re
import signal
import subprocess
import urllib.request
from pathlib import Path

from support.api_client import Program
from support.harness import TALLYCTL, ServerTest, avoid_midnight, call, eventually, free_port, seconds
from support.limit_callers import LimitCall


def fetch(port, path):
    with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=seconds(10)) as response:
        return response.read().decode()


class NamesTest(ServerTest):
    def start(self, settings=""):
        avoid_midnight()
        self.server = self.node(scripts="", log=settings).start()

    def request(self, line, caller="+12125550100"):
        path, *args = line.split(",")
        return call(self.server, path, args, env={"agi_callerid": caller}).variables["TALLY_STATUS"]

    def ctl(self, line, check=True):
        return self.server.ctl(*line.split(), check=check)

    def reload(self):
        offset = len(self.server.log())
        self.server.master.send_signal(signal.SIGHUP)
        self.server.wait_log("the new configuration is in force", start=offset)

    def rows(self, line):
        return [json.loads(row) for row in self.ctl(f"--json {line}").stdout.splitlines()]

    def status(self):
        return json.loads(self.ctl("--json status", check=False).stdout)

    def warned(self):
        return sorted(row["name"] for row in self.status()["warnings"])


class Usage(NamesTest):
    def test_metrics_and_displays_show_a_quota_but_no_key(self):
        metrics, web = free_port(), free_port()
        self.start(f"[metrics]\nlisten = 127.0.0.1:{metrics}\ncounters = sim7 gsm* phones\n"
                   f"[web]\nlisten = 127.0.0.1:{web}\ncounters = sim7 both line\n[page sim]\ncounter = sim7\n")
        for line in ("count,both,by=4", "count,both,by=9,per=day", "count,line,by=9,per=day", "count,gsm1,by=7,per=day",
                     "count,gsm1,by=8,max=50,per=week", "count,phones,of=agi_callerid,max=3,per=day",
                     "count,unlisted,per=day", "count,sim7,by=2900,max=3000,per=month"):
            self.assertEqual(self.request(line), "FINAL")
        self.addCleanup(LimitCall(self.server, "line=2").end)
        eventually(lambda: sorted(re.findall(r"(?m)^tally_quota_.*", fetch(metrics, "/metrics"))) == [
            'tally_quota_max{quota="gsm1",period="per=week"} 50',
            'tally_quota_max{quota="sim7",period="per=month"} 3000',
            'tally_quota_used{quota="gsm1",period="per=day"} 7', 'tally_quota_used{quota="gsm1",period="per=week"} 8',
            'tally_quota_used{quota="sim7",period="per=month"} 2900'], 10, "the quotas are exported")
        self.assertIn('tally_totals{counter="sim7"} 2900\n', fetch(metrics, "/metrics"))
        self.assertNotIn("2125550100", fetch(metrics, "/metrics"))
        eventually(lambda: [row["total"] for row in json.loads(fetch(web, "/api/now"))["counters"]] == [2900, 4, 1],
                   10, "the overview has the quota, the counter and the limit")
        eventually(lambda: [row["total"] for row in json.loads(fetch(web, "/sim.json")).get("counters", [])] == [2900],
                   10, "the display has the quota")

    def test_when_waits_for_one_key_and_period(self):
        self.start()
        for line in ("count,minutes,of=202,by=99,per=month", "count,minutes,of=201,by=99,per=day"):
            self.request(line)
        when = subprocess.Popen([TALLYCTL, "-d", self.server.state, "when", "minutes", "50", "--of", "201", "--per",
                                 "month", "--", "printenv", "TALLY_TOTAL"], stdout=subprocess.PIPE, text=True)
        self.addCleanup(when.wait)
        self.addCleanup(when.kill)
        self.request("count,minutes,of=201,by=51,per=month")
        self.assertEqual(when.communicate(timeout=seconds(30))[0], "51\n")
        self.assertEqual(self.ctl("when minutes 1 --per year -- true", check=False).returncode, 2)

    def test_when_reports_an_unknown_quota(self):
        self.start()
        with open(os.path.join(self.folder, "stderr"), "w", encoding="utf-8") as stderr:
            when = subprocess.Popen([TALLYCTL, "-d", self.server.state, "when", "minuts", "50", "--of", "201", "--",
                                     "true"], stderr=stderr)
        self.addCleanup(when.wait)
        self.addCleanup(when.kill)
        eventually(lambda: "minuts has not been counted yet" in Path(stderr.name).read_text(encoding="utf-8"), 10,
                   "the name is reported")


class Corrections(NamesTest):
    OFFICE = "count,office,max=50,per=month"

    def test_the_name_alone_corrects_its_only_total(self):
        self.start()
        self.request(self.OFFICE + ",by=50")
        self.assertEqual(self.ctl("add office -20 --reason busy").stderr, "")
        self.assertEqual(self.request(self.OFFICE), "FINAL")
        self.assertIn("was 31 and is now 10", self.ctl("set office 10").stdout)
        self.assertEqual([(row["period"], row["total"]) for row in self.rows("quotas")], [("per=month", 10)])
        self.assertEqual((self.ctl("counters --all", check=False).stdout.count("office"), self.warned()), (0, []))

    def test_the_name_alone_changes_none_of_several_totals(self):
        self.start()
        self.request(self.OFFICE)
        self.request("count,office,per=day")
        for line in ("add office -1 --reason busy", "set office 0"):
            done = self.ctl(line, check=False)
            self.assertEqual(done.returncode, 1)
            self.assertIn("--per", done.stderr)
        self.assertEqual([row["total"] for row in self.rows("quotas")], [1, 1])

    def test_a_counter_is_corrected_until_it_is_retired_at_0(self):
        self.start()
        self.request("count,office,by=3")
        self.request(self.OFFICE + ",by=50")
        self.assertIn("is now 0", self.ctl("add office -3 --reason mistake").stdout)
        self.assertEqual(self.warned(), ["office"])
        self.ctl("retire office")
        self.reload()
        self.assertEqual(self.ctl("get office").stdout, "50\n")
        self.assertEqual(self.ctl("add office -20 --reason busy").stderr, "")
        self.assertEqual(self.request(self.OFFICE), "FINAL")
        self.assertEqual((self.ctl("get office").stdout, self.warned()), ("31\n", []))

    def test_the_commands_in_the_warning_repair_a_top_up_without_a_period(self):
        self.start()
        for name, key in (("office", []), ("phones", ["--of", "o'neil"])):
            warning = self.server.ctl("add", name, "-20", *key, "--reason", "it's $busy").stderr
            commands = re.findall(r"(?m)^tallyctl:   (.*)", warning)
            self.assertEqual(len(commands), 2, warning)
            script = f'tallyctl() {{ "{TALLYCTL}" -d "{self.server.state}" "$@"; }}\n' + "\n".join(commands)
            subprocess.run(["sh", "-ec", script], check=True, capture_output=True)
            self.assertEqual([(row.get("of"), row["period"], row["total"]) for row in self.rows(f"quotas {name}")],
                             [(key[1] if key else None, "per=month", -20)])
        self.request(self.OFFICE)
        self.assertEqual((self.ctl("get office").stdout, self.warned()), ("-19\n", []))

    def test_the_commands_in_the_warning_repair_a_top_up_without_a_key(self):
        self.start()
        self.request("count,phones,of=201,by=3,max=3,per=day")
        commands = re.findall(r"(?m)^tallyctl:   (.*)", self.ctl("add phones -1 --reason paid").stderr)
        script = f'tallyctl() {{ "{TALLYCTL}" -d "{self.server.state}" "$@"; }}\n' + "\n".join(commands)
        subprocess.run(["sh", "-ec", script.replace("KEY", "201")], check=True, capture_output=True)
        self.assertEqual([(row.get("of"), row["period"], row["total"]) for row in self.rows("quotas")],
                         [("201", "per=day", 2)])
        self.assertEqual(self.request("count,phones,of=201,max=3,per=day"), "FINAL")


class Votes(NamesTest):
    def votes(self, names=""):
        return [(row["name"], row["closed"], row["forgotten"], row["voters"], row["counters"])
                for row in self.rows(f"votes {names}")]

    def test_votes_are_listed_and_named_only_if_the_name_is_certain(self):
        self.start()
        self.assertEqual(self.votes(), [])
        for voter, song in ((1, 10), (2, 2), (3, 2), (1, 3)):
            self.request(f"count,song-{song},once=agi_callerid,vote=song", f"+1212555010{voter}")
        self.request("count,draw,once=agi_callerid")
        songs = ["song-2", "song-10"]
        self.assertEqual(self.votes(), [("draw", False, False, 1, ["draw"]), (None, False, False, 3, songs)])
        self.assertEqual(self.votes("song"), [("song", False, False, 3, songs)])
        self.assertEqual(self.ctl("votes song-2", check=False).returncode, 1)
        self.assertEqual(self.ctl("votes").stdout.splitlines()[1].split(), ["?", "open", "3", *songs])
        self.ctl("close song")
        self.ctl("close draw --all --forget")
        self.server.stop()
        self.assertEqual(self.votes(), [("draw", True, True, 0, []), ("song", True, False, 3, songs)])
        self.assertEqual(self.ctl("votes --format csv").stdout.splitlines(),
                         ["vote,state,voters,counters", '"draw",forgotten,0,', '"song",closed,3,song-2 song-10'])

    def test_a_listing_of_several_pages_has_every_voter_once(self):
        self.start()
        voters = 1300  # Each has a counter of their own, and a page has 1000 counters.
        with Program(os.path.join(self.server.state, "ipc", "control")) as control:
            for first in range(0, voters, 50):
                for i in range(first, first + 50):
                    control.begin({"do": "count", "counter": f"c{i}", "id": f"call-{i}", "once": f"4930{i:06}",
                                   "vote": "big"})
                self.assertEqual({control.answer()[1]["status"] for _ in range(50)}, {"FINAL"})
        self.assertEqual(self.votes("big"), [("big", False, False, voters, [f"c{i}" for i in range(voters)])])


class Mistakes(NamesTest):
    def failing(self):
        return [row["error"] for row in self.status()["calls"]["failing_lines"]]

    def test_withheld_callers_do_not_make_a_line_fail(self):
        self.start()
        for line in ("count,hotline,of=agi_callerid,max=3,per=day", "remember,agent=201,of=agi_callerid",
                     "limit,lines=2,of=agi_callerid", "count,song,once=agi_callerid", "count,hotline,of=,per=day"):
            for _ in range(3):
                self.assertEqual(self.request(line, "anonymous"), "ERROR", line)
        # This is a mistake, since the caller has a number. It also shows that the calls above have been recorded.
        for _ in range(3):
            self.request("forget,agent,of=")
        eventually(self.failing, 10, "the mistake is reported")
        self.assertEqual([row["errors"] for row in self.status()["calls"]["failing_lines"]], [3])

    def test_a_reload_clears_warnings_and_failing_lines(self):
        self.start()
        for _ in range(2):
            self.request("count,seats,for=1M")
            for _ in range(3):
                self.request("count,seats,by=many")
            eventually(lambda: self.failing() and self.warned(), 10, "both are reported")
            self.reload()
            self.assertEqual((self.failing(), self.warned(), self.ctl("status").returncode), ([], [], 0))

    def test_a_warning_about_absent_data_ends_once_it_is_stored_and_does_not_return(self):
        self.start()
        self.addCleanup(LimitCall(self.server, "sim3=1").end)
        reads = ("recall,forward,of=201", "get,sim3,per=month", "get,fax,per=month")
        for line in ("remember,forward=300", "count,fax,per=day", *reads):
            self.request(line)
        self.assertEqual(self.warned(), ["fax", "forward", "sim3"])
        for line in ("remember,forward=301,of=202", "count,sim3,per=month", "count,fax,per=month"):
            self.request(line)
        self.assertEqual(self.warned(), [])
        for line in ("forget,forward,of=202", *reads):
            self.request(line)
        self.assertEqual(self.warned(), [])

    def test_an_unset_note_may_share_its_name_with_a_counter(self):
        self.start()
        for line in ("count,night", "recall,night", "forget,night"):
            self.assertEqual(self.request(line), "FINAL")
        self.assertEqual(self.warned(), [])
