"""The FreePBX module's pages and hooks, with stand-ins for FreePBX and a real node."""

import json
import os
import re
import signal
import time

from support.freepbx.machine import DISABLED, STATE, Browser, Page
from support.freepbx.module_test import EXTENSION, ModuleTest
from support.harness import assert_latency
from support.phones import describe, lock, locked

INCLUDES = "#tryinclude /etc/tally/extensions_tally.conf\n#tryinclude /usr/share/tally/extensions_tally_freepbx.conf\n"
OVERRIDE = "#tryinclude /usr/share/tally/extensions_tally_freepbx_override.conf\n"


class Rules(ModuleTest):
    def test_nothing_changes_until_the_form_is_submitted(self):
        self.browser.submit(EXTENSION, action="edit", tally_prepaid="yes")
        self.assertIn("not in force until you submit", self.browser.open(EXTENSION).messages)
        self.assertEqual(self.machine.apply_config(), ({}, []))
        self.rules(fraud_max="10", fraud_routes=["2", "3"], free_routes=["2"], BARRED="barred")
        self.assertEqual(self.globals(), {"MONTHLY_MINUTES": "unlimited", "FRAUD_CAP": "10,for=1h,route=2&3",
                                          "FREE_ROUTES": "2", "BARRED": "barred", "PREPAID": "101"})
        self.assertEqual(set(self.machine.state["codes"].values()), {""})
        self.assertIn(["addGlobal", "taskprocessor_overload_trigger"], self.steps())
        before = self.globals()
        self.assertIn("saved", self.rules().messages)
        self.assertEqual(self.globals(), before)
        self.rules(BARRED="barred, premium-de")
        self.assertEqual(self.globals()["BARRED"], "barred,premium-de")
        self.rules(BARRED="")
        self.assertEqual(self.machine.apply_config()[0]["BARRED"], "")

    def test_a_missing_emergency_route_and_a_new_prefix_need_a_confirmation(self):
        self.machine.change(routes=[])
        self.assertIn("No outbound route has the type Emergency", self.browser.open("tally").messages)
        page = self.rules(SITE="b-")
        self.assertRegex(page.messages, "Nothing is saved yet. No outbound route .* stay behind under 201")
        self.assertIn("Nothing is saved yet", self.rules(page=page, SITE="c-").messages)
        self.assertEqual(self.globals(), {})
        self.rules(page=page)
        self.assertEqual(self.globals()["SITE"], "b-")
        self.assertNotIn("splice", str(self.steps()))

    def test_input_stays_text_in_the_dialplan_and_in_pages(self):
        for change in ({"MONTHLY_CALLS": "1\n[general]"}, {"BARRED": "${SHELL(id)}"}, {"SITE": "<b>"},
                       {"free_routes": ["2;"]}, {"fraud_max": "10"}, {"fraud_max": "1,x", "fraud_routes": ["3"]},
                       {"MONTHLY_CALLS": "1" * 3901}):
            page = self.rules(**change)
            self.assertIn("Nothing was saved", page.messages, change)
            self.assertNotRegex(page, "<b>|<national>")
        for values, then in (["1)"], "a,b,1"), (["1"], "a,b,1\n[general]"), (["1"], "a,${SHELL(id)},1"):
            self.assertIn("Nothing was saved", self.browser.add_destination("night", *values, then=then).messages)
        self.assertEqual(self.machine.apply_config(), ({}, []))
        self.assertNotIn("<b>", self.browser.add_destination("blacklist", name="<b>"))
        offered = self.machine.evaluate("return [tally_destinations(), tally_check_destinations()];")
        self.assertEqual(str(offered).count("&lt;b&gt;"), 2)
        self.assertNotIn("<spare>", self.browser.open("tally&view=destination&kind=trunk-destination"))

    def test_a_damaged_setting_is_reported_and_does_not_stop_apply_config(self):
        self.rules()
        store = self.machine.state["store"]
        store["globals"] |= {"BARRED": "x\n[general]", "FRAUD_CAP": "many"}
        night = {"name": "Night", "kind": "night", "argument": "1)", "next": "from-did-direct,101,1"}
        damaged = {"1": {"kind": "night"}, "2": "text", "3": night | {"kind": "other"}, "4": night | {"name": []}}
        self.machine.change(store=store | {"destinations": damaged | {"5": night}})
        self.assertEqual(self.globals(), {"MONTHLY_MINUTES": "unlimited", "FRAUD_CAP": "many"})
        self.assertEqual(str(self.steps()).count("splice"), 2)
        self.assertIn("Tally could not", str(self.machine.state["notices"]))
        # An extension's page lists the destinations. FreePBX reports the users of a missing one.
        code = "return [count(tally_destinations()), tally_getdestinfo('ext-tally,1,1')];"
        self.assertEqual(self.machine.evaluate(code), [1, []])

    def test_the_id_of_a_deleted_trunk_or_route_does_not_pass_to_a_new_one(self):
        self.rules(fraud_max="10", fraud_routes=["3"], free_routes=["2", "3"])
        self.browser.submit("trunks&extdisplay=OUT_2", action="edittrunk", tally_max="5")
        self.browser.add_destination("trunk-destination", name="Spare", trunk="2")
        self.assertEqual(self.globals()["LIMIT_2"], "spare=5")
        self.machine.change(trunks=STATE["trunks"][:1], routes=STATE["routes"][:2])
        self.browser.submit("trunks", action="addtrunk", trunk_name="new", next_id="2")
        self.machine.change(routes=STATE["routes"])
        variables, calls = self.machine.apply_config()
        self.assertEqual([variables[name] for name in ("LIMIT_2", "FRAUD_CAP", "FREE_ROUTES")],
                         ["", "10,for=1h,route=deleted", "2"])
        self.assertEqual([call[4] for call in calls if call[1] == "ext-tally"], ["Goto(app-blackhole,congestion,1)"])
        self.assertIn("its trunk was deleted", self.machine.state["notices"]["doctor"])
        self.rules()
        self.browser.submit("trunks", action="addtrunk", trunk_name="third", next_id="3", tally_max="2", tally_name="a")
        self.assertLessEqual({"FRAUD_CAP": "10,for=1h,route=deleted", "LIMIT_3": "a=2"}.items(), self.globals().items())

    def replace_last_trunk_and_route(self):
        """Their successors have the same IDs and names."""
        self.machine.change(trunks=STATE["trunks"][:-1], routes=STATE["routes"][:-1])
        self.browser.open("routing")
        self.machine.change(trunks=STATE["trunks"], routes=STATE["routes"])

    def test_an_open_form_does_not_choose_the_successor_of_a_deleted_route(self):
        stale = self.browser.open("tally")
        self.replace_last_trunk_and_route()
        for field in "free_routes", "fraud_routes":
            page = self.rules(page=stale, fraud_max="10", **{"fraud_routes": ["2"], field: ["2", "3"]})
            self.assertIn("route that you chose has been deleted", page.messages)
            self.assertEqual((self.globals(), page.fields[f"{field}[]"]), ({}, ["2"]))
        self.rules(page=page, fraud_routes=["3"])
        self.assertEqual(self.globals()["FRAUD_CAP"], "10,for=1h,route=3")

    def test_an_open_form_does_not_choose_the_successor_of_a_deleted_trunk(self):
        for kind, field, choice in ("trunk-destination", "trunk", "2"), ("blacklist", "Any0", "ext-trunk,2,1"):
            form = f"tally&view=destination&kind={kind}"
            stale = self.browser.open(form)
            self.replace_last_trunk_and_route()
            page = self.browser.submit(form, stale, name=kind, **{field: choice})
            self.assertNotIn("ext-trunk,2,1", str(self.machine.apply_config()))
            self.assertIn("trunk that you chose has been deleted", page.messages)
            self.assertEqual(page.fields[field], "")
            self.browser.submit(form, page, **{field: choice})
            self.assertIn("ext-trunk,2,1", str(self.machine.apply_config()))

    def test_an_open_form_does_not_replace_a_working_cap_with_one_for_a_deleted_route(self):
        self.rules(fraud_max="10", fraud_routes=["2"])
        stale = self.browser.open("tally")
        self.machine.change(routes=STATE["routes"][:-1])
        self.assertIn("route that you chose has been deleted", self.rules(page=stale, fraud_routes=["3"]).messages)
        self.assertEqual(self.globals()["FRAUD_CAP"], "10,for=1h,route=2")

    def test_an_open_form_is_saved_after_its_choice_is_renamed_and_others_are_replaced(self):
        form = "tally&view=destination&kind=trunk-destination"
        rules, destination = self.browser.open("tally"), self.browser.open(form)
        self.replace_last_trunk_and_route()
        self.machine.change(**{kind: [row | {"name": "new"} for row in STATE[kind]] for kind in ("trunks", "routes")})
        page = self.rules(page=rules, free_routes=["2"], fraud_max="10", fraud_routes=["3", "all"])
        self.assertIn("rules are saved", page.messages)
        self.browser.submit(form, destination, name="Carrier", trunk="1")
        self.assertIn("ext-trunk,1,1", str(self.machine.apply_config()))

    def test_a_destination_can_be_edited_but_not_into_a_loop_and_not_deleted_while_in_use(self):
        first = "tally&view=destination&id=1"
        self.browser.add_destination("limit", "support", "10")
        self.browser.add_destination("ticket", name="Ticket", then="ext-tally,1,1")
        self.browser.submit(first, field1="12")
        self.assertIn("tally-limit,s,1(support=12)", str(self.machine.apply_config()))
        self.assertIn("forever", self.browser.submit(first, Any0="ext-tally,2,1").messages)
        self.assertIn("in use: Tally: Ticket", self.browser.submit(first, action="delete").messages)
        self.browser.submit("tally&view=destination&id=2", action="delete")
        self.browser.add_destination("blacklist")
        self.assertEqual(list(self.machine.state["store"]["destinations"]), ["1", "3"])

    def test_a_backup_restores_the_settings(self):
        self.rules(MONTHLY_CALLS="5")
        self.browser.add_destination("blacklist")
        before, backup = (self.globals(), self.steps()), self.machine.evaluate("return $tally->pbx()->export();")
        self.rules(MONTHLY_CALLS="6")
        self.browser.submit(EXTENSION, action="edit", tally_prepaid="yes")
        self.browser.submit("trunks&extdisplay=OUT_2", action="edittrunk", tally_max="5")
        self.browser.add_destination("blacklist", name="Second")
        self.machine.evaluate(f"$tally->pbx()->restore(json_decode('{json.dumps(backup)}', true));")
        self.assertEqual((self.globals(), self.steps()), before)


class Extensions(ModuleTest):
    options = ("--no-console",)

    def save(self, page=None, **changes):
        return self.browser.submit(EXTENSION, page, action="edit", **changes)

    def test_requests_have_the_prefix_and_the_user_and_the_page_says_what_is_not_in_force(self):
        self.rules(SITE="b-", billing="no", confirmed=["site b-"])
        page = self.save(tally_prepaid="yes", tally_locked="yes", tally_minutes="50")
        self.assertRegex(page.messages, "manual lock .* 50 minutes .* new prefix.*Prepaid is not in force.*no rule is")
        phone = describe(self.server, "b-101")
        self.assertEqual((phone["manual_lock"]["by"], phone["allowances"][0]["max"]), ("freepbx/anna", 50))
        self.assertEqual(self.globals()["PREPAID"], "101")
        self.assertEqual(re.findall(r"\| ([\w ]+) is not in force", self.browser.open(EXTENSION).messages),
                         ["Minutes a Month"])
        self.assertIn("must be a number", self.save(tally_minutes="many").messages)
        self.save(tally_prepaid="no", tally_locked="no", tally_minutes="")
        phone = describe(self.server, "b-101")
        self.assertEqual((phone["manual_lock"], phone["allowances"], self.globals()), (None, [], {"SITE": "b-"}))

    def test_an_open_form_does_not_lift_a_newer_lock(self):
        self.rules(fraud_max="1", fraud_routes=["all"])
        page = self.browser.open(EXTENSION)
        lock(self.server, "101")
        self.save(page, tally_minutes="5")
        self.assertIn("101", locked(self.server))
        self.machine.apply_config()
        self.assertIn("101 (Room 101) is locked for toll fraud", str(self.notices("lock")))
        self.save(tally_locked="no")
        self.machine.apply_config()
        self.assertEqual(locked(self.server), {})
        self.assertEqual(self.notices("lock"), [])

    def test_a_fraud_lock_stays_until_apply_config_has_loaded_the_new_secret(self):
        self.rules(fraud_max="1", fraud_routes=["all"])
        lock(self.server, "101")
        self.server.ctl("lock", "101")
        self.assertRegex(self.browser.open(EXTENSION).messages, "secret first.* Apply Config. Only then")
        self.machine.run_minute_job()
        self.assertRegex(self.notices("lock")[0][2], "secret first.* Apply Config. Then unlock")
        for old in "stolen", "new":
            page = self.save(tally_locked="no", devinfo_secret="new", devinfo_secret_origional=old, tally_minutes="5")
            self.assertIn("101 stays locked for toll fraud, because its old secret works until", page.messages)
            self.assertIn("101", locked(self.server))
        phone = describe(self.server, "101")
        self.assertEqual((phone["manual_lock"], phone["allowances"][0]["max"]), (None, 5))
        self.machine.apply_config()
        self.browser.submit("extensions&extdisplay=102", action="edit", devinfo_secret="new")
        self.save(tally_locked="no", devinfo_secret="new", devinfo_secret_origional="new")
        self.assertEqual(locked(self.server), {})

    def test_a_new_extension_shows_what_an_earlier_one_has_left_and_a_refused_one_changes_nothing(self):
        self.rules(MONTHLY_CALLS="9,101=5")
        self.save(tally_prepaid="yes")
        self.server.ctl("add", "prepaid", "-30", "--of", "101", "--per", "none", "--reason", "paid")
        self.machine.evaluate("$tally->onDeleteUser('101', true);")
        self.assertIn("PREPAID", self.globals())
        self.machine.evaluate("$tally->onDeleteUser('101');")
        self.assertEqual(self.globals(), {"MONTHLY_CALLS": "9", "MONTHLY_MINUTES": "unlimited"})
        new = {"display": "extensions&tech_hardware=pjsip", "action": "add", "extension": "101"}
        self.browser.submit(**new, tally_locked="yes", is_duplicate="yes")
        self.assertIn("An earlier extension 101 has left 30 minutes of credit.", self.browser.submit(**new).messages)

    def test_pages_say_that_a_frozen_or_stopped_node_is_down_and_still_save(self):
        self.rules()
        page = self.browser.open(EXTENSION)
        api, = self.server.pids("api")
        os.kill(api, signal.SIGSTOP)
        began = time.monotonic()
        page = self.save(page, tally_prepaid="yes", tally_locked="yes", tally_minutes="5")
        assert_latency(time.monotonic() - began, 5, "the page")
        self.assertRegex(page.messages, "are unknown. .*does not respond.*could not lock 101.*may or may not")
        os.kill(api, signal.SIGCONT)
        self.server.stop()
        self.assertIn("does not respond", self.browser.open("tally").messages)
        self.assertEqual(self.globals()["PREPAID"], "101")
        self.assertRegex(self.machine.state["notices"]["doctor"], "^add_error .*does not respond")

    def test_bulk_handler_exports_and_imports_the_settings(self):
        def bulk(kind, *rows, between=""):
            return self.machine.evaluate(f"$rows = json_decode('{json.dumps(rows)}', true); $kind = '{kind}';"
                                         f"$tally->bulkPrepare($kind); {between}"
                                         "return $tally->bulkImport($kind, $rows);")
        row = {"tally_prepaid": "yes", "tally_minutes": "0", "tally_locked": "yes"}
        self.assertTrue(bulk("extensions", {"extension": "101"} | row, {"extension": "102"})["status"])
        self.assertTrue(bulk("extensions", {"extension": "101", "tally_prepaid": "", "name": "Room"})["status"])
        self.assertIn("must be yes or no", bulk("extensions", {"extension": "101", "tally_locked": "ja"})["message"])
        self.assertEqual(self.machine.evaluate("return $tally->bulkExport('extensions');"), {
            "101": row, "102": {"tally_prepaid": "no", "tally_minutes": "default", "tally_locked": "no"}})
        bulk("trunks", {"trunk_name": "<spare>", "tally_limit": "spare=3"})
        # FreePBX replaces an imported trunk, and gives it the lowest free ID.
        self.machine.change(trunks=STATE["trunks"][1:])
        bulk("trunks", {"trunk_name": "<spare>"}, between="$GLOBALS['db']['trunks'][0]['trunkid'] = '1';")
        self.assertEqual(self.machine.state["store"]["globals"], {"LIMIT_1": "spare=3", "LIMIT_2": ""})
        self.assertEqual(self.machine.evaluate("return $tally->bulkExport('trunks');"), [{"tally_limit": "spare=3"}])


class ManualSetup(ModuleTest):
    def test_it_stays_in_force_until_it_is_imported(self):
        hook = "[macro-dialout-trunk-predial-hook]\nexten => s,1,Gosub(tally-trunk,s,1)\n same => n,Return()\n"
        kept = "OWN=1\r\nTALLY_TIMEOUT=3\r\n;--\r\nTALLY_BARRED=old\r\n--;\r\n#include more.conf\r\n"
        self.machine.write(extensions_custom=hook + INCLUDES, extensions_override_freepbx=OVERRIDE,
                           globals_custom=f'\ufeffTALLY_MAX_2 = 30 ; spare\r\nTALLY_PREPAID="101, 102"\r\n{kept}',
                           more="TALLY_FRAUD_CAP => route=3, 10,for=2h\nTALLY_MONTHLY_CALLS=9,101=20,")
        self.assertEqual(self.machine.apply_config(), ({}, []))
        self.assertEqual(self.browser.open(EXTENSION).fields["tally_prepaid"], "yes")
        self.assertIn("imported", self.rules().messages)
        imported = {"LIMIT_2": "trunk2=30", "PREPAID": "101,102", "FRAUD_CAP": "10,for=2h,route=3",
                    "MONTHLY_CALLS": "9,101=20,"}
        self.assertEqual((self.globals(), str(self.steps()).count("splice")), (imported, 2))
        self.assertTrue(self.machine.read("globals_custom").endswith(kept))
        self.assertEqual(re.findall(r"(?m)^#.*|Gosub", self.machine.read("extensions_custom")),
                         INCLUDES.split("\n")[:1])
        self.rules()
        self.assertEqual(self.globals(), imported)

    def test_a_line_that_is_added_later_neither_ends_the_rules_nor_doubles_a_hook(self):
        self.rules()
        self.machine.write(globals_custom="TALLY_BARRED=barred\n")
        self.assertEqual((self.globals(), str(self.steps()).count("splice")), ({"MONTHLY_MINUTES": "unlimited"}, 2))
        self.machine.write(extensions_custom=INCLUDES, extensions_override_freepbx=OVERRIDE)
        self.assertEqual(self.steps(), [["addGlobal", "taskprocessor_overload_trigger"]])

    def test_the_page_reports_that_the_main_include_line_was_deleted(self):
        self.machine.write(extensions_custom=";" + INCLUDES.split("\n")[0])
        self.assertRegex(self.browser.open("tally").messages, "does not include extensions_tally.conf.*setup.sh")

    def test_import_refuses_what_it_cannot_represent_and_changes_nothing(self):
        def refusal(setting="", dialplan=""):
            self.machine.write(globals_custom=f"TALLY_BARRED=barred\n{setting}", extensions_custom=dialplan + INCLUDES)
            message = self.rules().messages
            self.assertEqual((self.globals(), "Moved" in self.machine.read("globals_custom")), ({}, False))
            return message
        self.assertIn("invalid character", refusal("TALLY_PREPAID=${ROOMS}"))
        self.assertIn("cannot represent", refusal("TALLY_LIMIT_1=carrier=30,of=x"))
        self.assertIn("invalid part", refusal("TALLY_FRAUD_CAP=10,per=day"))
        self.assertIn("Line 2 of", refusal(dialplan="[own]\nexten => s,1,Gosub(tally-night,s,1(1))\n"))
        self.machine.write(main="[tally-rules]\n")
        self.assertIn("Line 3 of", refusal(dialplan="[own]\n#include main.conf\nexten => s,1,Gosub(tally-night,s,1)\n"))
        self.machine.change(custom_destinations=[{"target": "tally-blacklist,s,1", "description": "Spam"}])
        self.assertIn('"Spam" calls', refusal())


class Console(ModuleTest):
    def sign_in(self, browser):
        return "Bearer " + re.search(r"'token', '(\w+)'", browser.open("tallyconsole"))[1]

    def ask(self, browser, method, path, body=None, **headers):
        return browser.request(method, f"modules/tally/console/index.php/{path}", body, **headers)

    def test_it_reads_and_writes_as_the_user_of_the_session_and_never_shows_the_token(self):
        bearer = self.sign_in(self.browser)
        big = "".join(f"0301{n:06},yes\n" for n in range(9000)).encode()
        responses = [self.ask(self.browser, "GET", ""), self.ask(self.browser, "GET", "main.js")] + [
            self.ask(self.browser, *request, Authorization=bearer, Tally_User="boss", Idempotency_Key="1",
                     Tally_Operation="undo 1", Content_Type="text/plain")
            for request in (("PUT", "v1/phone/lock", b'{"phone": "101", "force": true}'), ("GET", "v1/notes/none"),
                            ("PUT", "v1/phone/lock?phone=102&force=true&token_user=boss"),
                            ("POST", "v1/corrections/prepaid?of=101&by=-5&per=none&force=true"),
                            ("POST", "v1/imports/barred", big))]
        self.assertEqual([response.code for response in responses], [200, 200, 200, 404, 400, 200, 200])
        self.assertEqual(len(responses[-1].json["notes"]), 9000)
        self.assertIn("default-src", responses[0].headers["Content-Security-Policy"])
        self.assertEqual(describe(self.server, "101")["manual_lock"]["by"], "freepbx/anna")
        correction = json.loads(self.server.ctl("--json", "log", "--name", "prepaid").stdout)
        self.assertEqual((correction["by"], correction["operation_kind"]), ("token:freepbx/anna", "undo"))
        self.assertNotIn(self.machine.path("/etc/tally/freepbx.secret").read_text().strip(),
                         bearer + "".join(f"{response.headers}{response.text}" for response in responses))
        self.server.stop()
        self.assertIn("does not respond", self.ask(self.browser, "GET", "v1/status", Authorization=bearer).text)
        self.assertIn("does not respond", Page(self.ask(self.browser, "GET", "").text).messages)

    def test_it_refuses_a_missing_login_a_logout_another_site_and_a_user_without_the_item(self):
        def status(browser, **headers):
            return self.ask(browser, "PUT", "v1/notes/night?value=on", **headers).code
        bearer = self.sign_in(self.browser)
        clerk, idle = Browser(self.machine, sections="tally"), Browser(self.machine, idle=700)
        refused = [status(Browser(self.machine, user=None), Authorization=bearer),
                   self.ask(Browser(self.machine, user=None), "GET", "main.js").code,
                   status(Browser(self.machine), Authorization=bearer), status(self.browser),
                   status(self.browser, Authorization=bearer, Sec_Fetch_Site="cross-site"),
                   status(clerk, Authorization=self.sign_in(clerk)), status(idle, Authorization=self.sign_in(idle))]
        self.assertEqual(refused, [403] * 7)
        self.assertEqual(status(self.browser, Authorization=bearer), 200)
        self.browser.open("logout")
        self.assertEqual(status(self.browser, Authorization=bearer), 403)
        self.browser.open("login&user=ben&sections=tallyconsole&idle=0")
        self.assertEqual(status(self.browser, Authorization=bearer), 403)
        bearer = self.sign_in(self.browser)
        self.machine.change(status=DISABLED)
        self.assertEqual(status(self.browser, Authorization=bearer), 403)
