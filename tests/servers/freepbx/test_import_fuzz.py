"""Seeded fuzzing of the module's reader of Asterisk's files, and of the parsers for the values that Import takes."""

import json
import random
import re
import subprocess
from pathlib import Path

from support.freepbx.machine import HERE, STATE
from support.harness import LONG, SEED, ServerTest, seconds

CASES = 4000 if LONG else 200
SETTINGS = {"BARRED": "barred", "MONTHLY_CALLS": "100,201=500", "MONTHLY_MINUTES": "unlimited", "PREPAID": "101,102",
            "FRAUD_CAP": "10,for=1h,route=2&3", "FREE_ROUTES": "2,3", "WARNING_TONE": "30", "SITE": "b-",
            "LIMIT_1": "carrier=30"}
HOOK = "[macro-dialout-trunk-predial-hook]\nexten => s,1,Gosub(tally-trunk,s,1)\n same => n,Return()\n"
# Asterisk finds no setting in these lines.
DECOYS = ["", " \t", "OWN=1", "OWN=a\\;--b", ";TALLY_BARRED=no", ";------ a rule ------", "; no block ;-- starts here",
          ";--\nTALLY_BARRED=no\n--;", ";-- a ;-- nested --;\n#include other.conf\n[other]\n--;", "XTALLY_SITE=no",
          "TALLY_TIMEOUT=3", "#tryinclude missing.conf", "#tryinclude globals_custom.conf",
          "#include contexts.conf"]
TOKENS = [b";", b";--", b"--;", b"\\", b"\n", b"\r", b"\0", b"\xff", b"\xef\xbb\xbf", b"[", b"]", b"[globals](+)\n",
          b'"', b"=", b"=>", b",", b"&", b"${X}", b"{", b"*", b"\n#include ", b"\n#include *.conf\n",
          b"\nTALLY_MAX_2=", b"\nTALLY_LIMIT_", b"9" * 30, b"x" * 5000]


class ImportFuzz(ServerTest):
    def setUp(self):
        super().setUp()
        self.random = random.Random(SEED)

    def generate(self):
        """Returns some settings, and files that set them in one of the ways that Asterisk accepts."""
        pick = self.random.choice
        settings = dict(self.random.sample(sorted(SETTINGS.items()), self.random.randint(1, len(SETTINGS))))
        more = pick(["more.conf", '"more.conf"', "<more.conf>", "mor*.conf ; ours"])
        texts = {"extensions_override_freepbx": "#tryinclude /missing/extensions_tally_freepbx_override.conf\n",
                 "globals_custom": f"#include {more}\n",
                 "more": "", "other": "TALLY_BARRED=no\n", "contexts": "[included]\nTALLY_BARRED=no\n",
                 "extensions_custom": f"{HOOK}#tryinclude /missing/extensions_tally_freepbx.conf\n"
                                      "[own]\nTALLY_BARRED=no\n[globals](+)\n"}
        for name, value in settings.items():
            value = pick([value, f'"{value}"', value.replace(",", " , "), value.replace(",", f"\nTALLY_{name}+=,")])
            line = pick(["", " \t"]) + f"TALLY_{name}" + pick(["=", " = ", " => "]) + value + pick(["", " ; a=b"])
            texts[pick(["globals_custom", "more", "extensions_custom"])] += f"{pick(DECOYS)}\n{line}\n"
        return settings, {name: (pick(["", "\ufeff"]) + text.replace("\n", pick(["\n", "\r\n"]))).encode()
                          for name, text in texts.items()}

    def mutate(self, files):
        for _ in range(self.random.randint(1, 6)):
            name = self.random.choice(sorted(files))
            text = files[name]
            at = self.random.randint(0, len(text))
            files[name] = text[:at] + self.random.choice(TOKENS) + text[at + self.random.choice([0, 0, 1, 8]):]
        return files

    def run_import(self, cases):
        """Yields the result of import_files.php and the files after the import, for each case."""
        Path(self.folder, "state.json").write_text(json.dumps(STATE))
        directories = [Path(self.folder, str(number)) for number in range(len(cases))]
        for directory, files in zip(directories, cases):
            directory.mkdir()
            for name, text in files.items():
                (directory / f"{name}.conf").write_bytes(text)
        done = subprocess.run(["php", "-n", f"{HERE}/import_files.php", self.folder, *directories],
                              capture_output=True, text=True, errors="replace", timeout=seconds(120))
        self.assertEqual(done.returncode, 0, f"seed {SEED}: {done.stdout[-1500:]}")
        for directory, line in zip(directories, done.stdout.splitlines(), strict=True):
            yield json.loads(line), {path.stem: path.read_bytes() for path in directory.iterdir()}

    def test_every_spelling_of_a_setup_gives_its_settings(self):
        expected, cases = zip(*(self.generate() for _ in range(CASES)))
        for settings, files, (result, _) in zip(expected, cases, self.run_import(cases)):
            self.assertEqual(result, {"read": settings, "refusal": None, "left": [], "stored": settings},
                             f"seed {SEED}: {files}")

    def test_damaged_files_are_imported_whole_or_left_unchanged(self):
        cases = [self.mutate(self.generate()[1]) for _ in range(3 * CASES)]
        refused = 0
        for before, (result, after) in zip(cases, self.run_import(cases)):
            context = f"seed {SEED}: {before}"
            if result["refusal"]:
                refused += 1
                self.assertEqual((after, result["stored"]), (before, {}), context)
                continue
            self.assertEqual(result["left"], [], context)
            self.assertNotRegex("".join(result["stored"].values()), r"[^ -~]|[$;\\]", context)
            restored = {name: re.sub(rb"NoOp\(Tally's[^)]*\)", b"Gosub(tally-trunk,s,1)",
                                     text.replace(b"; Moved to Applications > Tally: ", b""))
                        for name, text in after.items()}
            self.assertEqual(restored, before, context)
        self.assertTrue(0.1 < refused / len(cases) < 0.9, f"{refused} of {len(cases)} were refused")
