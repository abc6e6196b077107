"""Tests the data that 0.7.0 was the first release to store, in hotel/ of tests/released/state-*.tar.xz.

The node ran from 20 January to 3 February 2026. It was killed during the check-outs of rooms 305 and 306, before and
after their first correction, and during an undo for room 307. Its backup was made after the first kill."""

import calendar
import json
import os
import shutil

from support.harness import TALLYCTL, ServerTest, run
from support.released_nodes import also_for_later_releases, releases_since, unpack
from support.stopped_clock import StoppedClock


@also_for_later_releases
class ReleasedStays(ServerTest):
    release = "0.7.0"

    def setUp(self):
        super().setUp()
        unpack("state", self.release, self.folder, "hotel")
        self.hotel = self.node("hotel", node="country = 49", log="keep-time = 36500d")

    def start(self, month, day):
        StoppedClock(self.hotel, calendar.timegm((2026, month, day, 12, 5, 0)))
        self.hotel.start()

    def column(self, command, member):
        return [json.loads(line).get(member) for line in self.hotel.ctl("--json", *command.split()).stdout.splitlines()]

    def test_manual_locks_and_allowances_stay(self):
        self.start(2, 3)
        self.assertEqual(self.column("phones --locked", "phone"), ["201", "202", "206", "Lobby"])
        self.assertEqual(self.column("phone Lobby", "manual_lock")[0]["by"], "porter")
        for phone, state, expected in ((203, "ok", {"minutes": 2000, "outbound": None}),
                                       (204, "no-calls", {"outbound": 1}), (205, "ok", {})):
            allowances, = self.column(f"phone {phone}", "allowances")
            self.assertEqual({each["name"]: each["max"] for each in allowances}, expected)
            self.assertEqual(self.column(f"phone {phone}", "state"), [state])

    def test_stays_keep_their_bills(self):
        self.start(2, 3)
        # Since 0.12.0, the correction of 308 with the reason `check-out` has ended no stay.
        corrected = [10] if self.release in releases_since("0.12.0") else [2, 8]
        self.assertEqual([self.column(f"stays {room}", "minutes") for room in (301, 302, 304, 308)],
                         [[1, 18, 5, 0], [1002, 0], [5, 0], corrected])
        self.assertEqual(self.column("statement --of 301 --stay last", "amount"), [7, 11, 18])
        self.assertEqual(self.column("check-out 303 --id booking-303", "changed"), [False])
        self.hotel.ctl("verify")

    def test_interrupted_check_outs_and_undos_are_completed_in_the_next_month(self):
        self.start(3, 1)
        self.assertEqual([self.column(f"check-out {room}", "state")[0] for room in ("303 --undo", 305, 306, 307)],
                         ["undone", "closed", "closed", "undone"])
        self.assertEqual(self.column("quotas prepaid", "total"), [-27, -25, 0, 0, -23])

    def test_a_backup_restores_stays_and_locks(self):
        shutil.rmtree(self.hotel.state)
        run(TALLYCTL, "-d", self.hotel.state, "restore", os.path.join(self.hotel.folder, "backup"), "--skip", "0")
        self.assertIn("205", self.column("phones --locked", "phone"))
        stays = self.hotel.ctl("--json", "stays", "301", check=False).stdout.splitlines()
        self.assertEqual([json.loads(line)["to_bill"] for line in stays], [1, 18, 5, 0])
