/* tests/unit/replica/ctl/cmd/notes/test_notes_file.c: files of notes, as Asterisk, spreadsheets and tallyctl write them. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "replica/ctl/cmd/notes/notes_file.h"

/* All rows as "line name/of=value until" or "line! what is wrong", with a '|' behind each; or what is wrong with the file. */
static const char *rows_of(const char *name, const char *text)
{
    static char rows[4096];
    static struct notes_file_row row;
    struct notes_file r;
    const char *wrong = notes_file_init(&r, name, text, strlen(text));
    size_t at = 0;

    if (wrong != NULL)
        return wrong;
    rows[0] = '\0';
    while (notes_file_next(&r, &row)) {
        if (row.error != NULL)
            at += (size_t)snprintf(rows + at, sizeof rows - at, "%u! %s|", row.line,
                                   row.error);
        else
            at += (size_t)snprintf(rows + at, sizeof rows - at, "%u %s/%s=%s%s%s|",
                                   row.line, row.name.at, row.of.at, row.value.at,
                                   row.until.len > 0 ? " " : "", row.until.at);
        cr_assert_lt(at, sizeof rows);
    }
    return rows;
}

static void are_rows(const char *name, const char *text, const char *wanted)
{
    const char *rows = rows_of(name, text);

    cr_expect_str_eq(rows, wanted, "%s\ngives\n%s\nand not\n%s", text, rows, wanted);
}

Test(ctl_note_rows, the_first_part_of_a_key_of_asterisks_database_is_the_name)
{
    static const char shown[] =
        "/CF/201                                           : 0301234567               \n"
        "/CF/202                                           : +49 30 99, home: \"Ann\"\n"
        "/AMPUSER/201/cidname                              : Ann: home\n"
        "/night                                            : on\n"
        "/DND/203                                          : \n"
        "5 results found.\n";

    are_rows(NULL, shown,
             "1 CF/201=0301234567|2 CF/202=+49 30 99, home: \"Ann\"|"
             "3 AMPUSER/201/cidname=Ann: home|4 night/=on|5! there is no value|");
    are_rows("night", shown, "4 night/=on|5! there is no value|");
}

Test(ctl_note_rows, a_list_has_keys_and_values_in_any_format_of_a_spreadsheet)
{
    are_rows("cf", "0301,201\n0302,202\n", "1 cf/0301=201|2 cf/0302=202|");
    are_rows("cf",
             "\xef\xbb\xbf"
             "0301;a, b\r\n;;\r\n0302;202\r\n",
             "1 cf/0301=a, b|3 cf/0302=202|");
    are_rows("cf", "0301\ta;b,c\r0302\t\"say \"\"hi\"\"\"\r",
             "1 cf/0301=a;b,c|2 cf/0302=say \"hi\"|");
    are_rows("cf", "\"0301\" , \" 201 \" ,,\n", "1 cf/0301= 201 |");
    are_rows("cf", "0301,a;b\n0302,c\n", "1 cf/0301=a;b|2 cf/0302=c|");
    are_rows("cf", "0301,201,2030-01-01 12:00\n", "1 cf/0301=201 2030-01-01 12:00|");
}

Test(ctl_note_rows, a_number_without_a_value_is_only_in_the_list)
{
    are_rows("black", "+49 30 1\n0302\n", "1 black/+49 30 1=1|2 black/0302=1|");
    are_rows("black", "0301,\n", "1! there is no value|");
}

Test(ctl_note_rows, a_first_line_without_a_number_has_titles)
{
    are_rows("cf", "Nummer;Ziel\n0301;201\n", "2 cf/0301=201|");
    are_rows("cf", "anna,201\nbob,202\n", "1 cf/anna=201|2 cf/bob=202|");
    are_rows("cf", "anna,201\n", "1 cf/anna=201|");
    are_rows("cf", "anna,1\n0301,1\n", "1 cf/anna=1|2 cf/0301=1|");
    are_rows("cf", "Nummer,Ziel\n0301,201\n,202\n", "2 cf/0301=201|3! there is no key|");
}

Test(ctl_note_rows, a_text_in_quotes_may_have_separators_and_lines)
{
    are_rows("cf", "0301,\"a\nb, \"\"c\"\"\"\n0302,5\" nail\n",
             "1 cf/0301=a\nb, \"c\"|3 cf/0302=5\" nail|");
    are_rows("cf", "0301,\"a\n0302,b\n", "1! a quotation mark is missing|2 cf/0302=b|");
    are_rows("cf", "0301,\"a\"\"\nb\"\n", "1 cf/0301=a\"\nb|");
    are_rows("cf", "\"=\"\"0301\"\"\",\"\"\"\"\n=\"0302\",\"\"\n",
             "1 cf/0301=\"|2! there is no value|");
}

Test(ctl_note_rows, what_tallyctl_has_written_is_read_again_also_after_a_spreadsheet)
{
    static const char saved[] = "note;of;value;until\n"
                                "cf;0301;'=1+1;2030-01-01T00:00:00Z\n"
                                "night;;on;\n";

    are_rows(NULL,
             "note,of,value,until\ncf,\"0301\",\"'=1+1\",2030-01-01T00:00:00Z\n"
             "night,\"\",\"on\",\n",
             "2 cf/0301==1+1 2030-01-01T00:00:00Z|3 night/=on|");
    are_rows(NULL, saved, "2 cf/0301==1+1 2030-01-01T00:00:00Z|3 night/=on|");
    are_rows("night", saved, "3 night/=on|");
}

Test(ctl_note_rows, what_is_no_note_is_refused_with_the_cause)
{
    static char longer[NOTES_FILE_ROW_MAX + 16];

    are_rows("cf", "4,93012E+11;201\n0301;2\n",
             "1! a spreadsheet has cut this number: make its column a text there|"
             "2 cf/0301=2|");
    are_rows("cf", "301234567.0,2\n",
             "1! a spreadsheet has cut this number: make its column a text there|");
    are_rows("cf", "0301,M\374ller\n", "1! it is not UTF-8: save the file as UTF-8|");
    are_rows(NULL, "note,of,value,until\n,0301,2,\n", "2! there is no name|");
    are_rows("cf", "0301,a,b,c\n", "1! there are more columns than a note has|");
    are_rows(NULL, "/cf/1 : 2\nand more\n",
             "1 cf/1=2|2! expected a line as \"database show\" writes it|");
    cr_expect(strstr(rows_of(NULL, "0301,201\n"), "write their name") != NULL);
    cr_expect(strstr(rows_of("cf", "\n \n"), "no line with a note") != NULL);
    memset(longer, '1', sizeof longer - 1);
    are_rows("cf", longer, "1! the line is longer than any note|");
}
