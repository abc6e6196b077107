/* tests/unit/common/import/test_notes_file.c: Tests parsing files of notes, as
 * exported by Asterisk, spreadsheets and tallyctl. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "common/import/notes_file.h"

static struct import_options options = {.now_ms = UINT64_C(1800000000000) /* 2027 */,
                                        .utc = true};

static struct stored_note find_nothing(void *arg, struct slice key, bool is_needed)
{
    (void)is_needed;
    (void)arg;
    return (struct stored_note){.value = {key.at, 0}};
}

/* Parses the text and returns its rows in a static buffer, each terminated by '|'. A note
 * is shown as "LINE NAME/KEY=VALUE UNTIL", and an invalid row as "LINE! ERROR". A skipped row is "LINE-". If the
 * whole file is rejected, returns that error instead. */
static const char *parse_rows(const char *name, const char *text)
{
    static char rows[4096];
    static struct notes_file_row row;
    static struct notes_file r;
    static struct import_refusal refusal;
    struct survey survey = {.rows = 0};
    const struct stored_lookup stored = {find_nothing, NULL};
    size_t len = 0;

    options.name = name;
    refusal = (struct import_refusal){.table = NULL};
    if (!notes_file_init(&r, &survey, &options, (struct slice){text, strlen(text)},
                         &stored, &refusal))
        return refusal.message;
    rows[0] = '\0';
    while (notes_file_next(&r, &row)) {
        if (row.skipped != NULL)
            len += (size_t)snprintf(rows + len, sizeof rows - len, "%u-|", row.line);
        else if (row.error != NULL)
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

static void expect_error(const char *name, const char *text, const char *part)
{
    const char *rows = parse_rows(name, text);

    cr_expect(strstr(rows, part) != NULL, "%s\ngives\n%s\nwithout\n%s", text, rows, part);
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
    expect_rows("night", astdb_dump, "4 night/=on|");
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
}

Test(notes_file, a_key_without_a_value_column_gets_the_value_1)
{
    expect_rows("black", "+49 30 1\n0302\n", "1 black/+49 30 1=1|2 black/0302=1|");
    expect_rows("cf", "0301,\n0302,7\n", "1! there is no value|2 cf/0302=7|");
}

Test(notes_file, a_first_line_without_digits_is_a_header_if_all_keys_have_digits)
{
    expect_rows("cf", "Nummer;Ziel\n0301;201\n", "2 cf/0301=201|");
    expect_rows("cf", "anna,201\nbob,202\n", "1 cf/anna=201|2 cf/bob=202|");
    expect_rows("cf", "anna,201\n", "1 cf/anna=201|");
    expect_rows("cf", "anna,1\n0301,1\n", "1 cf/anna=1|2 cf/0301=1|");
    expect_rows("cf", "Nummer,Ziel\n0301,201\n,202\n", "2 cf/0301=201|3-|");
}

Test(notes_file, a_quoted_cell_may_contain_separators_and_newlines)
{
    expect_rows("cf", "0301,\"a\nb, \"\"c\"\"\"\n0302,5\" nail\n",
                "1 cf/0301=a b, \"c\"|3 cf/0302=5\" nail|");
    expect_rows("cf", "0301,\"a\n0302,b\n",
                "1! a quotation mark is missing|2 cf/0302=b|");
    expect_rows("cf", "0301,\"a\"\"\nb\"\n", "1 cf/0301=a\" b|");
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
    static char too_long[2 * CSV_ROW_MAX];

    expect_rows(
        "cf", "4,93012E+11;201\n0301;2\n",
        "1! a spreadsheet has truncated this number: format its column as text|2 cf/0301=2|");
    expect_rows("cf", "301234567.0,2\n",
                "1! a spreadsheet has truncated this number: format its column as text|");
    expect_rows("cf", "0301,M\374ller\n",
                "1! it has bytes that are invalid in the file's encoding|");
    expect_rows(NULL, "note,of,value,until\n,0301,2,\n", "2! there is no name|");
    expect_error("cf", "0301,a\n0302,b, c\n0303,d\n", "|2! too many columns");
    expect_rows(NULL, "/cf/1 : 2\nand more\n",
                "1 cf/1=2|2! expected a line in the format of \"database show\"|");
    cr_expect(strstr(parse_rows(NULL, "0301,201\n"), "give its name") != NULL);
    cr_expect(strstr(parse_rows("cf", "\n \n"), "contains no notes") != NULL);
    for (size_t i = 0; i < sizeof too_long - 1; i++)
        too_long[i] = i % CSV_CELL_MAX == 1 ? ',' : '1';
    expect_error("cf", too_long, "1! the line is too long: the limit is about 30 KiB");
}

Test(notes_file, columns_are_chosen_by_their_titles)
{
    expect_rows("n", "Name,Number\nAnna Berger,0305550101\n",
                "2 n/0305550101=Anna Berger|");
    expect_rows("n", "number,reason,added\n0305550101,spam,2024-03-04\n",
                "2 n/0305550101=spam|");
    expect_rows("n",
                "ID;Valid until;Caller name;Caller ID\n1;2030-01-01;Anna;0305550101\n",
                "2 n/0305550101=Anna 2030-01-01|");
    expect_rows("n", "number,expires\n0305550101,2030-01-01\n",
                "2 n/0305550101=1 2030-01-01|");
    expect_rows("n", "Name,Number,Remarks\nAnna,201,x\n", "2 n/201=Anna|");
    expect_rows("n", "value,key\non,night\n", "2 n/night=on|");
    expect_rows("n", "agent,queue\nanna,sales\n", "2 n/anna=sales|");
    expect_rows(NULL, "value,of,note,x\non,201,dnd,y\n", "2 dnd/201=on|");
}

Test(notes_file, ambiguous_columns_are_refused_until_an_option_chooses)
{
    static const char book[] = "\"Anna Berger\";0305550101;\n",
                      contacts[] = "Name,Phone,Mobile\nAnna,0305550101,01715550101\n";

    expect_error("n", book, "column 1 or in column 2");
    expect_error("n", "id,phone\n1,0305550101\n", "the keys may be");
    expect_error("n", contacts, "the keys may be");
    expect_error("n", "agent,phone\nanna,0305550101\n", "the keys may be");
    expect_error("n", "number,name,reason\n0305550101,Anna,x\n", "the values may be");
    expect_error("n", "0305550101,Berger,Anna\n", "the values may be");
    expect_error("n", "0305550101,spam,2024-03-04\n", "the values may be");
    options.key = "2";
    expect_rows("n", book, "1 n/0305550101=Anna Berger|");
    expect_error("n", "0305550101\n", "no such column");
    options.key = "mobile";
    expect_rows("n", contacts, "2 n/01715550101=Anna|");
    expect_error("n", book, "no column has this title");
    options.value = "none";
    expect_rows("n", contacts, "2 n/01715550101=1|");
    options.value = "3";
    expect_error("n", contacts, "both the keys and the values");
}

Test(notes_file, an_empty_description_is_1_but_an_empty_target_is_refused)
{
    expect_rows("n", "number,description\n201,\n", "2 n/201=1|");
    expect_rows("n", "name,number\n,201\n", "2 n/201=1|");
    expect_rows("n", "number,name\n201,\n202,Anna\n", "2 n/201=1|3 n/202=Anna|");
    expect_rows("n", "0305550101,\n0305550102,spam\n",
                "1 n/0305550101=1|2 n/0305550102=spam|");
    expect_rows("n", "0305550101,\n0305550102,201\n",
                "1! there is no value|2 n/0305550102=201|");
    expect_rows(NULL, "/blacklist/0305550101 : \n", "1 blacklist/0305550101=1|");
}

Test(notes_file, comments_headings_and_titles_are_never_keys)
{
    expect_rows("n", "sep=;\nnumber;description\n0305550101;a,b\n",
                "3 n/0305550101=a,b|");
    expect_rows("n", "Blocked callers\n\nnumber\n0305550101\n", "1-|4 n/0305550101=1|");
    expect_rows("n", "Our list of 2026\n---\n0305550101\n", "3 n/0305550101=1|");
    expect_rows("n",
                "# a, b\n; c\n#d\n// e\n#0305550100\n0305550101 # f, g\n0305550102\n",
                "6 n/0305550101=1|7 n/0305550102=1|");
    expect_rows("n",
                "number,description\n0305550101,a\nnumber,description\ndest,\"b,c,1\"\n",
                "2 n/0305550101=a|3-|4-|");
    expect_error("n", "0305550101\nLottery calls\n0305550102\n", "|2-|");
    expect_error("n", "number,reason\n0305550101,a\nTotal,1\n", "|3-|");
    expect_error("n", "201,1\n202,2\nTotal,3\n", "|3-|");
    expect_rows("n", "Blacklist\nas of 2026\nWer;Was\n0305550101;a\n",
                "1-|2-|4 n/0305550101=a|");
    expect_error("n", "Anna Berger 0305550101\n", "more than a number");
    expect_error("n", "0305550101 spam\n", "1! 0305550101 spam is more than a number");
    expect_error("n", "number,description\n", "only a header");
    expect_rows(NULL, "note,of,value,until\n", "");
}

Test(notes_file, astdb_is_read_from_a_console_session_and_from_sqlite3)
{
    expect_rows(
        "CF",
        "root@pbx:~# asterisk -r\nConnected to Asterisk 20.5.0 on pbx (pid = 7)\n"
        "pbx*CLI> database show CF\n/CF/201   : 7\n1 results found.\npbx*CLI> exit\n"
        "Asterisk cleanly ending (0).\n",
        "2-|4 CF/201=7|7-|");
    expect_rows(NULL, "/CF/201|a: b, c|d\n/night|on\n",
                "1 CF/201=a: b, c|d|2 night/=on|");
    expect_rows("CF", "key,value\n/CF/201,\"a, b\"\n/DND/201,1\n", "2 CF/201=a, b|");
    expect_error("forward", "/CF/201,7\n", "none is in the family forward");
    expect_error("CF", "/CF/201   7\n", "1! expected an AstDB path");
}

Test(notes_file, patterns_and_ranges_are_named_but_prefixes_and_numbers_are_kept)
{
    static const char *const patterns[] = {"_0895550XXX", "_0900.", "0900xxxx", "0900%",
                                           "0900??",      "^0900",  "0900.*",   "09*00",
                                           "0900[1-5]",   "0900..."},
                             *const ranges[] = {"0695550100-0695550199", "200-299",
                                                "069-5550100 - 069-5550199",
                                                "0695550100..0695550199"},
                             *const keys[] = {"0900*",
                                              "+49 900 *",
                                              "555-1234",
                                              "030 555-0101",
                                              "*21*",
                                              "_default",
                                              "12XX",
                                              "2026-12-24",
                                              "10.0.0.1",
                                              "0305550101x12",
                                              "4111 1111 1111 1111 111"};

    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
        expect_error("n", patterns[i], "is a pattern");
    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++)
        expect_error("n", ranges[i], "is a range");
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        expect_error("n", keys[i], "=1|");
}

Test(notes_file, an_export_keeps_keys_and_values_that_a_list_could_not_have)
{
    expect_rows(NULL,
                "note,of,value,until\nn,\"_0900.\",\"1.5E+10\",\nn,\"a\",\"'\\xfc\",\n",
                "2 n/_0900.=1.5E+10|3 n/a=\xfc|");
    expect_error(NULL, "note;of;value;until\nn;4,93012E+11;1;\n",
                 "a spreadsheet has truncated");
}

Test(notes_file, no_break_spaces_around_a_cell_are_removed_unless_it_is_quoted)
{
    expect_rows("cf", "anna\xc2\xa0,\xc2\xa0x\nbob,\"y\xc2\xa0\"\n",
                "1 cf/anna=x|2 cf/bob=y\xc2\xa0|");
}

Test(notes_file, swapped_columns_are_refused)
{
    expect_error("cf", "0305550101|/cf/201\n0305550102|/cf/202\n", "AstDB paths");
    expect_rows("cf", "201,/var/a\n", "1 cf/201=/var/a|");
}

Test(notes_file, an_option_chooses_the_expiry_times_or_none)
{
    options.until = "none";
    expect_rows("n", "number,name,expires\n201,a,2030-01-01\n", "2 n/201=a|");
    options.until = "2";
    expect_rows("n", "201,2030-01-01,a\n", "1 n/201=a 2030-01-01|");
    options.until = "3";
    expect_rows("n", "wer,was,wann\n201,a,2030-01-01\n202,b\n",
                "2 n/201=a 2030-01-01|3 n/202=b|");
    expect_rows("n", "201,a\n202,b\n203,c,2030-01-01\n",
                "1 n/201=a|2 n/202=b|3 n/203=c 2030-01-01|");
}

Test(notes_file, a_key_is_joined_from_several_columns)
{
    options.key = "3,1";
    expect_rows("n", "555,a,030\n556,b,\n",
                "1 n/030555=a|2! a part of the key is missing|");
    options.prefixes = true;
    expect_rows("n", "555,a,030\n556*,b,030\n", "1 n/030555*=a|2 n/030556*=b|");
    options.key = "1,1";
    expect_error("n", "555,a\n", "twice");
}
