"""History is complete, or says that it is not."""

import os

from support.cluster import Cluster
from support.harness import Node, eventually


class Gaps(Cluster):
    def retire_first_segment(self, node: Node) -> None:
        """Fills segments with the large blocks of an import, until the node no longer needs the first one."""
        path = os.path.join(self.folder, "list.csv")
        with open(path, "w", encoding="utf-8") as file:
            file.writelines(f"+1555{2000000 + i},Reported as telemarketing\n" for i in range(20000))
        node.ctl("notes", "dnc", "--import", path, "--yes")

        def is_retired() -> bool:
            node.ctl("count", "filler")
            node.ctl("checkpoint")
            return not os.path.exists(os.path.join(node.state, "log", f"{1:016}.log"))
        eventually(is_retired, 30, "the first segment is retired")

    def test_counts_before_a_large_import_are_listed(self) -> None:
        node = self.node(workers=1, log="segment-size = 1m").start()
        node.ctl("count", "tickets")
        self.retire_first_segment(node)
        done = node.ctl("export", "--counter", "tickets", "--since", "1h")
        self.assertEqual((done.stdout.count(",tickets,"), done.stderr), (1, ""))
        self.assertIn(",1,0\n", node.ctl("report", "tickets", "--format", "csv").stdout)

    def test_a_node_that_adopted_a_checkpoint_reports_the_gap(self) -> None:
        a, b = self.member("n1", log="segment-size = 1m\nkeep-size = 0"), self.member("n2")
        a.start()
        a.count("tickets")
        self.retire_first_segment(a)
        a.knows(b).reload()
        b.knows(a).launch()
        self.wait_counting(b)
        self.wait_same([a, b])
        b.count("filler")
        for node in a, b:
            self.assertEqual(node.ctl("report", "tickets", check=False).returncode, 4)
            done = node.ctl("log", "--counter", "tickets", "--since", "1h", check=False)
            self.assertEqual((done.returncode, done.stdout), (4, ""))
            self.assertIn("output is complete from", done.stderr)
        b.count("tickets")
        done = b.ctl("log", "--counter", "tickets", "--since", "T".join(done.stderr.split()[5:7]))
        self.assertEqual((done.stdout.count("tickets"), done.stderr), (1, ""))
