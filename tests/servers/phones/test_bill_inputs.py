"""Neither a client's notes nor the shell's time zone can change a bill."""

import os
import re
from datetime import datetime, timezone

from support.harness import TALLYCTL, call, run
from support.http_api import ApiTest
from support.shifted_clock import ShiftedClock


class BillInputs(ApiTest):
    def test_calls_and_api_clients_cannot_write_prices_as_notes(self):
        node = self.start()
        node.ctl("price", "abroad", "0.50", "EUR")
        before = node.ctl("notes", "route-prices").stdout
        for script, argument in ("remember", "route-prices=0 EUR"), ("forget", "route-prices"):
            self.assertIn("reserved", call(node, script, [argument, "of=abroad"]).variables["TALLY_ERROR"])
        self.ask(400, "PUT", "/v1/notes/route-prices/abroad", {"value": "0 EUR"})
        self.ask(400, "DELETE", "/v1/notes/route-prices/abroad")
        self.assertEqual(node.ctl("notes", "route-prices").stdout, before)
        node.ctl("forget", "route-prices", "--of", "abroad")

    def test_a_bills_month_is_that_of_the_running_node(self):
        node = self.node(workers=1)
        ShiftedClock(node, int(datetime(2026, 1, 31, 23, 30, tzinfo=timezone.utc).timestamp()))
        node.env["TZ"] = "CET-1"
        node.start().ctl("count", "minutes", "--of", "201", "--per", "month", "--by", "7")
        node.ctl("count", "hits", "--tag", "201")

        def in_utc_shell(*words):
            return run(TALLYCTL, "-d", node.state, *words, check=False, env=os.environ | {"TZ": "UTC0"}).stdout

        def months(*words):
            return [month for month in ("2026-01", "2026-02")
                    if re.search(r"\b201\b", in_utc_shell(*words, "--month", month))]
        for command in ("bill",), ("report", "minutes"), ("export", "--json"), ("log", "--json"):
            self.assertEqual((months(*command), months(*command, "--utc")), (["2026-02"], ["2026-01"]), command)
        self.assertIn("2026-02-01 00:3", in_utc_shell("log"))
        in_utc_shell("price", "abroad", "0.50", "EUR")
        in_utc_shell("price", "abroad", "0.60", "--since", "2037-03-01")
        self.assertIn(str(int(datetime(2037, 2, 28, 23, tzinfo=timezone.utc).timestamp()) * 1000),
                      in_utc_shell("--json", "price"))
