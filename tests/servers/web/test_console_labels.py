"""Labels phones in a real browser, and sorts and filters Phones and Bill."""

from support.browser import HOSTILE
from support.console import ENTER
from support.hotel_console import HotelConsoleTest

LABELS = "phone-labels"


class Labels(HotelConsoleTest):
    def sort_by(self, member):
        self.click(f'section:not([hidden]) .sort[data-member="{member}"]')

    def label_many(self, phones):
        self.ask(200, "POST", f"/v1/notes/{LABELS}",
                 {"notes": [{"of": phone, "value": f"Room {phone}"} for phone in phones]})

    def test_the_import_speaks_of_phones_and_joins_first_and_last_names(self):
        self.talk(3)
        self.visit("phones")
        self.click("#import-labels")
        self.fill("#import-text", "First name;Last name;Ext.\nAnna;Example;201\nBen;Sample;202\n")
        self.wait_text("#importer .error", "The labels may be in column 1 or in column 2. Choose one.")
        self.click("#import-answers button:nth-child(3)")
        self.wait_rows("#import-submit", "Import 2 labels")
        self.assertEqual(self.texts("#import-preview td"), ["2", "201", "Anna Example", "3", "202", "Ben Sample"])
        self.click("#import-options summary")
        self.assertNotRegex(self.texts("#importer")[0], r"(?i)\b(key|value|note)s?\b")
        self.fill("#import-name", "other")
        self.wait_rows("#importer-title", "Import list")

    def test_the_import_leaves_out_a_removed_user(self):
        self.label_many(["301", "302"])
        self.server.ctl("phone", "302", "--remove", "--label", "Carla")
        self.visit("phones")
        self.click("#import-labels")
        self.fill("#import-text", "Extension;Name\n301;Anna\n302;Room 302\n")
        self.wait_rows("#import-submit", "Import 1 label")
        self.assertIn("was removed", self.texts("#importer")[0])

    def test_the_import_s_refusals_and_its_undo_speak_of_labels(self):
        self.label_many(["301", "302"])
        self.visit("phones")
        self.click("#import-labels")
        self.fill("#import-text", "Name;Extension\n")
        self.wait_text("#importer .error", "and no labels")
        self.fill("#import-text", "Anna;301\nBen;302\n")
        self.wait_rows("#import-submit", "Import 2 labels")
        self.click("#import-submit")
        self.wait_closed()
        self.put(LABELS, "Cleo", of="302")
        self.click("#undo")
        self.wait_text("#warning", "Kept 1 label that had changed since: 302.")

    def test_labels_are_edited_and_imported_and_stay_text(self):
        self.talk(3)
        self.visit("phones")
        self.click("#import-labels")
        self.fill("#import-text", "Extension;Name\n301;Büro Süd\n1001;=1+1\nfront-desk;Lobby\n")
        self.wait_rows("#import-submit", "Import 3 labels")
        self.assertEqual(self.texts("#importer :is(.error, .question), #import-findings strong"), [])
        self.click("#import-submit")
        self.wait_closed()
        self.wait_keys("301", "302", "1001", "front-desk")
        self.fill("#phones-view input", "BÜRO")
        self.wait_rows("#phones-view li:first-child .usage > bdi", "301", "Büro Süd")

        self.go("phone?of=302")
        self.click("#phone-edit-label")
        self.put(LABELS, "Suite", of="302")
        self.window.press(HOSTILE + ENTER)
        self.wait_text("#label .error", "already exists")
        self.check_both_layouts("label")
        self.window.press(ENTER)
        self.wait_rows("#phone-label", HOSTILE)
        self.wait_rows("#statement-sheet h3", "Statement of 302 (Suite), minutes")
        self.click("#phone-edit-label")
        self.click("#label-earlier")
        self.click("#label .primary")
        self.wait_rows("#statement-sheet h3", f"Statement of 302 ({HOSTILE}), minutes")
        self.check_both_layouts("labelled-phone")
        self.assertEqual([row[-1] for row in self.download_rows("#statement-download")[:2]], ["label", HOSTILE])
        self.click("#phone-edit-label")
        self.fill("#label-text", " " + ENTER)
        self.wait_rows("#phone-edit-label", "Add label")
        self.assertEqual(self.values(LABELS), {"301": "Büro Süd", "1001": "=1+1", "front-desk": "Lobby"})
        self.go("overview")
        self.fill("#phone-search input", "lobby" + ENTER)
        self.wait_rows("h2", "front-desk")

    def test_phones_are_sorted_and_a_search_reaches_all_its_matches(self):
        rooms = [f"b-{room}" for room in range(1, 131)]
        self.label_many([*rooms, "club-1"])
        self.put(LABELS, "Lab-2", of="302")
        self.talk(1)
        self.talk(450, phone="b-7")
        self.server.ctl("lock", "b-99")
        self.visit("overview")
        self.fill("#phone-search input", "b-")
        self.click("#phone-results > a")
        self.wait_keys(*rooms[:50])
        self.click("#phones-view .more")
        self.wait_keys(*rooms)
        self.wait_rows("#phones-view > :is(.summary, button)", "130 phones")
        self.fill("#phones-view input", ENTER)
        for member, first in (("state", ["b-99", "b-7", "302"]), ("label", ["302", "b-1", "b-2"]),
                              ("label", ["club-1", "b-130", "b-129"])):
            self.sort_by(member)
            self.wait("li .key", lambda texts, first=first: texts[:3] == first)
        self.wait_rows(".descending:focus", "Label")
        self.sort_by("state")
        self.check_both_layouts("labelled-phones")

        callers = [f"guest{number}" for number in range(25)]
        for caller in callers:
            self.dial("sms", f"of={caller}")
        self.sort_by("phone")
        self.fill("#phones-view input", "gues")
        self.click("#search-callers")
        self.wait_keys(*callers, "gues")

    def test_bill_is_sorted_filtered_and_totalled_with_its_labels_and_routes(self):
        self.pay(60)
        self.count_call(9, "local", quotas=("minutes", "prepaid"))
        for minutes, route, phone in ((2, "abroad", "302"), (30, "abroad", "b-1001"), (4, "local", "b-201"),
                                      (7, "", "b-201"), (50, "local", "club-1")):
            self.count_call(minutes, route, phone)
        for phone, label in ("302", "Lab-2"), ("b-201", "=Sales"), ("b-1001", HOSTILE), ("b-202", "Vacant"):
            self.put(LABELS, label, of=phone)
        self.visit("overview")
        self.click('nav [href="#bill"]')
        self.wait_text("#bill h3", "March 2027")
        self.wait_rows("#bill tr", "To bill by route",
                       "Phone Label Used Paid from credit To bill abroad local No route",
                       "302 Lab-2 11 9 2 2 0 0", "b-201 =Sales 11 0 11 0 4 7", f"b-1001 {HOSTILE} 30 0 30 30 0 0",
                       "club-1 50 0 50 0 50 0", "Total 102 9 93 32 54 7")
        self.check_both_layouts("bill-by-route")
        for member, phones in (("to_bill", "club-1 b-1001 b-201 302"), ("to_bill", "302 b-201 b-1001 club-1"),
                               ("route:abroad", "b-1001 302 b-201 club-1")):
            self.sort_by(member)
            self.wait_rows("#bill tbody th", *phones.split())
        self.fill("#bill-filter", "sales")
        self.wait_rows("#bill tfoot", "Total 11 0 11 0 4 7")
        self.fill("#bill-filter", "b-")
        self.wait_rows("#bill :is(h3, tfoot)", "Minutes to bill, March 2027, site b- (so far)", "Total 41 0 41 30 4 7")
        self.assertEqual(self.download_rows("#bill-download"), [
            ["of", "minutes", "prepaid", "to_bill", "remark", "to_bill abroad", "to_bill local", "to_bill (no route)",
             "label"],
            ["b-1001", "30", "0", "30", "so far", "30", "0", "0", HOSTILE],
            ["b-201", "11", "0", "11", "so far", "0", "4", "7", "'=Sales"]])

    def test_the_bill_s_filter_drops_leading_zeros_only_for_full_phone_numbers(self):
        for phone, minutes in ("0201", 1), ("201", 2), ("1201", 4), ("49305550100", 8):
            self.count_call(minutes, phone=phone)
        self.visit("bill?month=2027-03")
        self.wait_rows("#bill tfoot", "Total 15 0 15")
        for text, phone, minutes in ("0201", "0201", 1), ("030 555", "49305550100", 8), ("02 01", "0201", 1):
            self.fill("#bill-filter", text)
            self.wait_rows("#bill :is(tbody th, tfoot)", phone, f"Total {minutes} 0 {minutes}")

    def test_a_printed_bill_has_the_columns_of_all_routes(self):
        for route in "abroad", "international-zo", "local", "longdistance", "mobile", "national", "premium", "tollfree":
            self.count_call(2, route)
        self.put(LABELS, "Reception and night porter", of="302")
        self.visit("bill?month=2027-03", (718, 1000))  # This is the printable width of A4.
        self.wait_text("#bill", "tollfree")
        self.window.devtools("Emulation.setEmulatedMedia", media="print")
        self.addCleanup(self.window.devtools, "Emulation.setEmulatedMedia", media="")
        self.check_layout("printed-bill")

    def test_the_total_and_the_download_cover_the_matches_that_are_not_shown_yet(self):
        rooms = [f"b-{room}" for room in range(105)]
        for phone in *rooms, "302":
            self.dial("minutes", f"of={phone}", "per=month", "by=2")
        self.visit("bill?month=2027-03")
        self.wait_rows("#bill tfoot", "Total 212 0 212")
        self.fill("#bill-filter", "b-")
        self.wait_rows("#bill :is(tbody th, tfoot)", *rooms[:100], "Total 210 0 210")
        self.assertEqual([row[0] for row in self.download_rows("#bill-download")[1:]], rooms)
        self.click("#bill-view .more")
        self.wait_rows("#bill tbody th", *rooms)
        self.fill("#bill-filter", "b")
        self.wait_rows("#bill tbody th", *rooms[:100])
        self.window.run("dispatchEvent(new Event('beforeprint'))")
        self.wait_rows("#bill tbody th", *rooms)

    def test_labels_need_the_right_to_read_their_list(self):
        self.talk(3)
        self.label_many(["301", "302"])
        self.visit("phones", secret="secret-of-kiosk")
        self.wait_rows("#phones-view :is(button, .key, .label)", "Phone", "State", "302")
        self.go("phone?of=302")
        self.wait_text("#statement-sheet", "Statement of 302, ")
        self.wait_rows("#phone-view > .title", "302")
        self.go("token=secret-of-dora")  # It may read all names, and write none.
        self.wait_text("#identity", "dora at")
        self.go("phone?of=302")
        self.wait_rows("#phone-view > .title", "302 Room 302")
