"""Tests which files tests/lint.py checks if it is limited to the changes since a commit, as in CI, and its cache."""

import json
import os
import re
import shutil
import sys
from pathlib import Path
from unittest import mock

import lint
from support.harness import ROOT, ServerTest, run

BAD_C = "int lint_sample(void);\nint lint_sample(void)\n{\n    int *pointer = 0;\n    return *pointer;\n}\n"


class ChangedFiles(ServerTest):
    def commit(self, additions):
        for name, text in additions.items():
            with open(self.clone / name, "a", encoding="utf-8") as file:
                file.write(text)
        run("git", "-C", str(self.clone), "add", "-A")
        run("git", "-C", str(self.clone), "-c", "user.name=tests", "-c", "user.email=tests@localhost",
            "-c", "commit.gpgsign=false", "commit", "-qm", "sample")

    def test_new_and_edited_files_are_checked_and_so_are_sources_whose_header_has_changed(self):
        self.clone = Path(self.folder, "clone")
        run("git", "clone", "-q", "--shared", ROOT, str(self.clone), limit=120)
        shutil.copy(os.path.join(ROOT, "tests", "lint.py"), self.clone / "tests")
        self.commit({"common/edited.c": "int edited;\n", "common/untouched.c": BAD_C, "common/module.c": BAD_C})
        self.commit({"common/edited.c": BAD_C, "common/added.c": BAD_C, "common/module.h": "int module(void);\n",
                     "common/redundant.c": "int same(int n);\nint same(int n)\n{\n    return n == n;\n}\n",
                     "deploy/added.sh": "#!/bin/sh\necho $1\n", "tests/servers/test_added.py": "import os\n"})
        commands = [{"directory": str(self.clone), "file": str(path), "command": f"cc -c common/{path.name}"}
                    for path in self.clone.glob("common/*.c")]
        Path(self.folder, "compile_commands.json").write_text(json.dumps(commands))
        without_analyzer = {"redundant.c", "added.sh", "test_added.py"}
        with_analyzer = without_analyzer | {"edited.c", "added.c", "module.c"}
        for analyzer, expected in ("yes", with_analyzer), ("no", without_analyzer):
            done = run(sys.executable, str(self.clone / "tests/lint.py"), self.folder, check=False, limit=600,
                       env=os.environ | {"TALLY_LINT_SINCE": "HEAD~", "TALLY_LINT_ANALYZER": analyzer})
            self.assertEqual((done.returncode, set(re.findall(r"(\w+\.\w+):\d+:", done.stdout))), (1, expected),
                             done.stderr)


class Cache(ServerTest):
    def test_a_result_is_reused_until_an_included_header_changes(self):
        root = Path(self.folder)
        shutil.copy(os.path.join(ROOT, ".clang-tidy"), root)
        (root / "same.c").write_text('#include "type.h"\nint same(type n);\nint same(type n) { return n == n; }\n')
        entry = {"directory": str(root), "file": str(root / "same.c"), "command": "cc -c same.c"}
        (root / "compile_commands.json").write_text(json.dumps([entry]))
        self.enterContext(mock.patch.object(lint, "ROOT", str(root)))
        self.enterContext(mock.patch.dict(os.environ, TALLY_LINT_CACHE=str(root / "cache")))

        (root / "type.h").write_text("typedef int type;\n")
        found = lint.clang_tidy("same.c", str(root))
        self.assertIn("both sides of operator are equivalent", found)
        with mock.patch.object(lint, "run", side_effect=AssertionError("clang-tidy ran again")):
            self.assertEqual(lint.clang_tidy("same.c", str(root)), found)
        (root / "type.h").write_text("typedef double type;\n")
        self.assertEqual(lint.clang_tidy("same.c", str(root)), "")
