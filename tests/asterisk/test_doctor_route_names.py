"""tallyctl doctor checks the names of routes that a dialplan chooses at run time, or says that it cannot."""

import re

from support.asterisk.countries import CountryOffice, auto_route
from support.asterisk.dialplans import as_route, example
from support.asterisk.doctor_office import DoctorTest

# The setup prints these lines for a country without a table.
CHOSEN = as_route("_[+0]X.", example("countries.md", "Set(ROUTE="))
NESTED = auto_route("_0X.").replace("auto", '${IF($["${EXTEN:0:2}" = "00"]?abroad:${IF(${A}?premium:national)})}')
COMPUTED = [CHOSEN.replace("${ROUTE}", "${ROUT}"), CHOSEN.replace(":national", ":${DB(route/${EXTEN})}"),
            CHOSEN.replace("n,Gosub", "n(out),Gosub"),
            CHOSEN.replace("n,Gosub", "n,ExecIf(${A}?Set(ROUTE=premium))\n same => n,Gosub")]


class RouteNames(DoctorTest):
    office_type = CountryOffice

    def test_a_name_that_no_branch_chooses_fails(self):
        self.use(CHOSEN, country=None, TALLY_BARRED_ROUTES="premium", TALLY_FRAUD_CAP="9,for=1h,route=abraod&abroad",
                 TALLY_FREE_ROUTES="national")
        self.assertEqual(re.findall(r"(?m)^(\w+) \w+ names the route (\w+)", self.findings("rules")),
                         [("FAIL", "premium"), ("FAIL", "abraod")])
        self.use(NESTED, country=None, TALLY_BARRED_ROUTES="premium,abroad,national")
        self.assertEqual(self.findings("rules"), "")

    def test_a_computed_name_is_not_reported_as_checked(self):
        for route in COMPUTED:
            self.use(route, country=None, TALLY_BARRED_ROUTES="premium")
            self.assertRegex(self.doctor("rules"), "cannot tell whether the route premium .* computes", route)
            self.assertNotRegex(self.doctor("rules"), "FAIL|barred routes", route)

    def test_each_chosen_name_needs_a_price(self):
        self.node_.ctl("price", "national", "0.10", "EUR")
        self.use(CHOSEN, country=None)
        self.assertRegex(self.findings("prices"), "^warn the route abroad has no price.*$")
        self.use(CHOSEN, country=None, TALLY_BARRED_ROUTES="abroad")
        self.assertEqual(self.doctor("prices"), "ok all billed routes and recent calls have a price")
        self.use(COMPUTED[0], country=None)
        self.assertRegex(self.doctor("prices"), "^ok all recent calls have a price; .* not checked$")

    def test_a_table_that_no_route_uses_gets_a_note(self):
        for route in CHOSEN, auto_route("_0X."):
            self.use(route)
            self.assertEqual("the country table names no call's route" in self.doctor("rules"), route == CHOSEN)

    def test_a_name_that_only_other_tables_have_gets_a_warning(self):
        table = example("countries.md", "[tally-country-table]")
        self.use(auto_route("_0X.") + table, country=None, TALLY_BARRED_ROUTES="premium,service")
        self.assertRegex(self.findings("rules"), "^warn TALLY_BARRED_ROUTES names the route service, which .*$")
