/* tests/unit/replica/ctl/cmd/notes/test_notes_file.c: Tests parsing files of notes, as
 * exported by Asterisk, spreadsheets and tallyctl. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "replica/ctl/cmd/notes/notes_file.h"

/* Parses the text and returns its rows in a static buffer, each terminated by '|'. A note
 * is shown as "LINE NAME/KEY=VALUE UNTIL", and an invalid row as "LINE! ERROR". If the
 * whole file is rejected, returns that error instead. */
static const char *parse_rows(const char *name, const char *text)
{
    static char rows[4096];
    static struct notes_file_row row;
    struct notes_file r;
    const char *error = notes_file_init(&r, name, text, strlen(text));
    size_t len = 0;

    if (error != NULL)
        return error;
    rows[0] = '\0';
    while (notes_file_next(&r, &row)) {
        if (row.error != NULL)
            len += (size_t)snprintf(rows + len, sizeof rows - len, "%u! %s|", row.line,
                                    row.error);
        else
            len += (size_t)snprintf(rows + len, sizeof rows - len, "%u %s/%s=%s%s%s|",
                                    row.line, row.name.at, row.of.at, row.value.at,
                                    row.until.len > 0 ? " " : "", row.until.at);
        cr_assert_lt(len, sizeof rows);
    }
    return rows;
}

static void expect_rows(const char *name, const char *text, const char *expected)
{
    const char *rows = parse_rows(name, text);

    cr_expect_str_eq(rows, expected, "%s\ngives\n%s\nand not\n%s", text, rows, expected);
}

Test(notes_file, the_family_of_an_astdb_key_becomes_the_note_name)
{
    static const char astdb_dump[] =
        "/CF/201                                           : 0301234567               \n"
        "/CF/202                                           : +49 30 99, home: \"Ann\"\n"
        "/AMPUSER/201/cidname                              : Ann: home\n"
        "/night                                            : on\n"
        "/DND/203                                          : \n"
        "5 results found.\n";

    expect_rows(NULL, astdb_dump,
                "1 CF/201=0301234567|2 CF/202=+49 30 99, home: \"Ann\"|"
                "3 AMPUSER/201/cidname=Ann: home|4 night/=on|5! there is no value|");
    expect_rows("night", astdb_dump, "4 night/=on|5! there is no value|");
}

Test(notes_file, a_key_value_list_is_accepted_in_any_spreadsheet_format)
{
    expect_rows("cf", "0301,201\n0302,202\n", "1 cf/0301=201|2 cf/0302=202|");
    expect_rows("cf",
                "\xef\xbb\xbf"
                "0301;a, b\r\n;;\r\n0302;202\r\n",
                "1 cf/0301=a, b|3 cf/0302=202|");
    expect_rows("cf", "0301\ta;b,c\r0302\t\"say \"\"hi\"\"\"\r",
                "1 cf/0301=a;b,c|2 cf/0302=say \"hi\"|");
    expect_rows("cf", "\"0301\" , \" 201 \" ,,\n", "1 cf/0301= 201 |");
    expect_rows("cf", "0301,a;b\n0302,c\n", "1 cf/0301=a;b|2 cf/0302=c|");
    expect_rows("cf", "0301,201,2030-01-01 12:00\n", "1 cf/0301=201 2030-01-01 12:00|");
}

Test(notes_file, a_key_without_a_value_column_gets_the_value_1)
{
    expect_rows("black", "+49 30 1\n0302\n", "1 black/+49 30 1=1|2 black/0302=1|");
    expect_rows("black", "0301,\n", "1! there is no value|");
}

Test(notes_file, a_first_line_without_digits_is_a_header_if_all_keys_have_digits)
{
    expect_rows("cf", "Nummer;Ziel\n0301;201\n", "2 cf/0301=201|");
    expect_rows("cf", "anna,201\nbob,202\n", "1 cf/anna=201|2 cf/bob=202|");
    expect_rows("cf", "anna,201\n", "1 cf/anna=201|");
    expect_rows("cf", "anna,1\n0301,1\n", "1 cf/anna=1|2 cf/0301=1|");
    expect_rows("cf", "Nummer,Ziel\n0301,201\n,202\n",
                "2 cf/0301=201|3! there is no key|");
}

Test(notes_file, a_quoted_cell_may_contain_separators_and_newlines)
{
    expect_rows("cf", "0301,\"a\nb, \"\"c\"\"\"\n0302,5\" nail\n",
                "1 cf/0301=a\nb, \"c\"|3 cf/0302=5\" nail|");
    expect_rows("cf", "0301,\"a\n0302,b\n",
                "1! a quotation mark is missing|2 cf/0302=b|");
    expect_rows("cf", "0301,\"a\"\"\nb\"\n", "1 cf/0301=a\"\nb|");
    expect_rows("cf", "\"=\"\"0301\"\"\",\"\"\"\"\n=\"0302\",\"\"\n",
                "1 cf/0301=\"|2! there is no value|");
}

Test(notes_file, a_tallyctl_export_is_accepted_even_after_a_spreadsheet_resaved_it)
{
    static const char saved[] = "note;of;value;until\n"
                                "cf;0301;'=1+1;2030-01-01T00:00:00Z\n"
                                "night;;on;\n";

    expect_rows(NULL,
                "note,of,value,until\ncf,\"0301\",\"'=1+1\",2030-01-01T00:00:00Z\n"
                "night,\"\",\"on\",\n",
                "2 cf/0301==1+1 2030-01-01T00:00:00Z|3 night/=on|");
    expect_rows(NULL, saved, "2 cf/0301==1+1 2030-01-01T00:00:00Z|3 night/=on|");
    expect_rows("night", saved, "3 night/=on|");
}

Test(notes_file, invalid_input_is_rejected_with_the_reason)
{
    static char too_long[NOTES_FILE_ROW_MAX + 16];

    expect_rows(
        "cf", "4,93012E+11;201\n0301;2\n",
        "1! a spreadsheet has truncated this number: format its column as text|2 cf/0301=2|");
    expect_rows("cf", "301234567.0,2\n",
                "1! a spreadsheet has truncated this number: format its column as text|");
    expect_rows("cf", "0301,M\374ller\n", "1! it is not UTF-8: save the file as UTF-8|");
    expect_rows(NULL, "note,of,value,until\n,0301,2,\n", "2! there is no name|");
    expect_rows("cf", "0301,a,b,c\n", "1! too many columns|");
    expect_rows(NULL, "/cf/1 : 2\nand more\n",
                "1 cf/1=2|2! expected a line in the format of \"database show\"|");
    cr_expect(strstr(parse_rows(NULL, "0301,201\n"), "give its name") != NULL);
    cr_expect(strstr(parse_rows("cf", "\n \n"), "contains no notes") != NULL);
    memset(too_long, '1', sizeof too_long - 1);
    expect_rows("cf", too_long, "1! the line is too long|");
}
