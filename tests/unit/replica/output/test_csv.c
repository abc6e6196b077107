/* tests/unit/replica/output/test_csv.c: texts of callers in a CSV file. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/text/lenient.h"
#include "replica/output/csv.h"

static void is_written(const char *text, const char *wanted)
{
    char cell[CSV_CELL_SIZE];

    csv_escape(text, strlen(text), cell);
    cr_expect_str_eq(cell, wanted, "%s, not %s", cell, wanted);
}

Test(ctl_csv, plain_texts_and_numbers_stay_as_they_are)
{
    static const char *const texts[] = {
        "",     "web",         "M\u00fcller", "a=b", "C:\\x41", "it's", "-3",
        "+2.5", "+4930123456", "12",          " -7", "a\"b",    NULL};

    for (size_t i = 0; i + 1 < sizeof texts / sizeof texts[0]; i++)
        is_written(texts[i], texts[i]);
}

Test(ctl_csv, what_a_spreadsheet_would_run_is_marked_as_a_text)
{
    is_written("=1+1", "'=1+1");
    is_written("+1+1", "'+1+1");
    is_written("-1+1", "'-1+1");
    is_written("-", "'-");
    is_written("@SUM(A1)", "'@SUM(A1)");
    is_written("  =1+1", "'  =1+1");
    is_written("\u00a0=1+1", "'\u00a0=1+1");
    is_written("\uff1d1+1", "'\uff1d1+1");
    is_written("\t=1+1", "'\\x09=1+1");
    is_written("\r=1+1", "'\\x0d=1+1");
    is_written("=A\\B", "'=A\\\\B");
}

Test(ctl_csv, a_text_that_is_not_utf_8_can_be_read_and_the_cell_is_utf_8)
{
    is_written("M\374ller", "'M\\xfcller");
    is_written("\u00fc\374", "'\u00fc\\xfc");
    is_written("cut \303", "'cut \\xc3");
}

Test(ctl_csv, every_text_can_be_told_from_its_cell)
{
    char text[CSV_TEXT_MAX], cell[CSV_CELL_SIZE];
    static const char bytes[] = "='\\x3d+- \"\303\274\374\t\0a";

    srand(1);
    for (int round = 0; round < 20000; round++) {
        size_t len = (size_t)rand() % (CSV_TEXT_MAX + 1);

        for (size_t i = 0; i < len; i++)
            text[i] = bytes[(size_t)rand() % (sizeof bytes - 1)];
        csv_escape(text, len, cell);
        cr_assert(lenient_is_utf8(cell), "%s", cell);
        cr_assert_eq(csv_unescape(cell, strlen(cell)), len);
        cr_assert_arr_eq(cell, text, len);
    }
}

Test(ctl_csv, a_number_of_which_a_spreadsheet_was_told_that_it_is_a_text_is_read_again)
{
    char number[] = "'0301234567", date[] = "'2026-12";

    cr_expect_eq(csv_unescape(number, strlen(number)), 10);
    cr_expect_arr_eq(number, "0301234567", 10);
    cr_expect_eq(csv_unescape(date, strlen(date)), 7);
    cr_expect_arr_eq(date, "2026-12", 7);
}

Test(ctl_csv, an_apostrophe_that_somebody_has_typed_stays)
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
