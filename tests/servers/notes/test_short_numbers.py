"""Prefixes match the shortest numbers of every country in python3-phonenumbers, also without their +."""

import importlib
import re

import pytest

from support.harness import ServerTest, call
from support.releases import WITH_REPORTS, programs_of

TYPES = ("fixed_line", "mobile", "premium_rate", "toll_free", "shared_cost", "personal_number", "voip", "pager", "uan",
         "voicemail")
# In Sweden, no number without a leading 0 is national.
HOME = 46


def short_numbers():
    """Returns (country code, digits) for a sample of each range of numbers that have seven or eight digits."""
    library, found = importlib.import_module("phonenumbers"), {}  # The quick tier lacks the package.
    candidates = {length: "\n".join(f"{start:05}11"[:length] for start in range(10**5)) for length in range(4, 8)}
    for region in sorted(library.SUPPORTED_REGIONS):
        plan = library.PhoneMetadata.metadata_for_region(region)
        code = str(plan.country_code)
        for kind in filter(None, (getattr(plan, name) for name in TYPES)):
            pattern = f"(?m)^(?=(?:{plan.general_desc.national_number_pattern})$)(?:{kind.national_number_pattern})$"
            for length in {7 - len(code), 8 - len(code)} & set(kind.possible_length):
                found |= {((code + digits)[:5], length): (code, code + digits)
                          for digits in re.findall(pattern, candidates[length])}
    return list(found.values())


class ShortNumbers(ServerTest):
    def missed(self, node, numbers):
        """Bars the countries of the numbers, and returns those numbers that are not barred."""
        node.start()
        for code in {code for code, _ in numbers}:
            call(node, "remember", [f"barred={code}", f"of=+{code}*"])
        return [digits for code, digits in numbers
                if call(node, "recall", ["barred", f"of={digits}", "match=prefix"]).variables["barred"] != code]

    def test_every_real_number_matches_its_country_but_a_local_number_does_not(self):
        numbers, local = short_numbers(), ["5312345", "53123456", "4412345", "4951234", "33123456"]
        self.assertGreater(len(numbers), 1000)
        numbers += [(digits[:2], digits) for digits in local]
        self.assertEqual(self.missed(self.node(node=f"country = {HOME}"), numbers), local)

    def test_a_short_code_matches_after_the_code_of_the_own_country(self):
        for country, prefix, digits in ((44, "+44118*", "44118999"), (49, "+49118*", "4911899"),
                                        (33, "+33118*", "33118999"), (43, "01*", "43155501")):
            node = self.node(f"in-{country}", node=f"country = {country}", workers=1).start()
            node.ctl("remember", "barred=yes", "--of", prefix)
            self.assertEqual(node.ctl("recall", "barred", "--of", digits, "--match", "prefix").stdout, "yes\n")

    @pytest.mark.long
    def test_real_numbers_match_as_in_0_4_0(self):
        numbers = short_numbers()
        for country in 1, 44, 45, 49:
            old, new = (self.node(f"{name}-{country}", node=f"country = {country}") for name in ("old", "new"))
            old.programs = programs_of(WITH_REPORTS)
            self.assertEqual(self.missed(new, numbers), self.missed(old, numbers), country)
