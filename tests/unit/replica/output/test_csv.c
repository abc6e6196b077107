/* tests/unit/replica/output/test_csv.c: Tests escaping caller-supplied text for CSV
 * cells, and unescaping it. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/text/csv_escape.h"
#include "common/text/utf8.h"

static void expect_cell(const char *text, const char *expected)
{
    char cell[CSV_CELL_SIZE];

    csv_escape(text, strlen(text), cell);
    cr_expect_str_eq(cell, expected, "%s, not %s", cell, expected);
}

Test(csv, plain_text_and_numbers_are_unchanged)
{
    static const char *const texts[] = {
        "",     "web",         "M\u00fcller", "a=b", "C:\\x41", "it's", "-3",
        "+2.5", "+4930123456", "12",          " -7", "a\"b",    NULL};

    for (size_t i = 0; i + 1 < sizeof texts / sizeof texts[0]; i++)
        expect_cell(texts[i], texts[i]);
}

Test(csv, spreadsheet_formulas_are_prefixed_with_an_apostrophe)
{
    expect_cell("=1+1", "'=1+1");
    expect_cell("+1+1", "'+1+1");
    expect_cell("-1+1", "'-1+1");
    expect_cell("-", "'-");
    expect_cell("@SUM(A1)", "'@SUM(A1)");
    expect_cell("  =1+1", "'  =1+1");
    expect_cell("\u00a0=1+1", "'\u00a0=1+1");
    expect_cell("\uff1d1+1", "'\uff1d1+1");
    expect_cell("\t=1+1", "'\\x09=1+1");
    expect_cell("\r=1+1", "'\\x0d=1+1");
    expect_cell("=A\\B", "'=A\\\\B");
}

static void expect_comma_cell(const char *text, const char *expected)
{
    char cell[CSV_CELL_SIZE];

    csv_escape_for_commas(text, strlen(text), cell);
    cr_expect_str_eq(cell, expected);
}

Test(csv, a_formula_after_a_semicolon_is_escaped_but_a_phone_number_is_not)
{
    expect_comma_cell("Sales; +49 30 5550100", "Sales; +49 30 5550100");
    expect_comma_cell("a;+1 (212) 555-0100;b", "a;+1 (212) 555-0100;b");
    expect_comma_cell("a;+1-1", "'a\\x3b+1-1");
    expect_comma_cell("a;+49305550100-A1", "'a\\x3b+49305550100-A1");
    expect_comma_cell("a;=1;+49 30 5550100", "'a\\x3b=1\\x3b+49 30 5550100");
}

Test(csv, a_phone_number_that_an_earlier_release_escaped_is_restored)
{
    static const char text[] = "Sales; +49 30 5550100";
    char cell[] = "'Sales\\x3b +49 30 5550100";

    cr_assert_eq(csv_unescape(cell, strlen(cell)), strlen(text));
    cr_expect_arr_eq(cell, text, strlen(text));
}

Test(csv, invalid_utf8_is_hex_escaped)
{
    expect_cell("M\374ller", "'M\\xfcller");
    expect_cell("\u00fc\374", "'\u00fc\\xfc");
    expect_cell("cut \303", "'cut \\xc3");
}

Test(csv, unescaping_restores_any_text)
{
    char text[CSV_TEXT_MAX], cell[CSV_CELL_SIZE];
    static const char bytes[] = "=;'\\x3d+- \"\303\274\374\t\0a";

    srand(1);
    for (int round = 0; round < 20000; round++) {
        size_t len = (size_t)rand() % (CSV_TEXT_MAX + 1);

        for (size_t i = 0; i < len; i++)
            text[i] = bytes[(size_t)rand() % (sizeof bytes - 1)];
        (round % 2 == 0 ? csv_escape : csv_escape_for_commas)(text, len, cell);
        cr_assert(utf8_valid(cell), "%s", cell);
        cr_assert_eq(csv_unescape(cell, strlen(cell)), len);
        cr_assert_arr_eq(cell, text, len);
    }
}

Test(csv, a_number_marked_as_text_by_an_apostrophe_is_unescaped)
{
    char number[] = "'0301234567", date[] = "'2026-12";

    cr_expect_eq(csv_unescape(number, strlen(number)), 10);
    cr_expect_arr_eq(number, "0301234567", 10);
    cr_expect_eq(csv_unescape(date, strlen(date)), 7);
    cr_expect_arr_eq(date, "2026-12", 7);
}

Test(csv, an_apostrophe_that_is_part_of_the_text_is_kept)
{
    static const char *const typed[] = {"'s Gravenhage", "'\\x4", "'\\",
                                        "'tis",          "'",     NULL};

    for (size_t i = 0; typed[i] != NULL; i++) {
        char cell[CSV_CELL_SIZE];

        snprintf(cell, sizeof cell, "%s", typed[i]);
        cr_expect_eq(csv_unescape(cell, strlen(cell)), strlen(typed[i]), "%s", typed[i]);
        cr_expect_str_eq(cell, typed[i]);
    }
}
