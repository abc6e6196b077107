/* tests/unit/common/import/totals/test_totals_file.c: Tests parsing files of counter
 * names and totals, as exported by databases and spreadsheets. */
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/import/totals/totals_file.h"

static struct import_options options;
static struct import_refusal refusal;

/* Parses the text and returns its rows in a static buffer, each terminated by '|'. A
 * counter is shown as "LINE NAME TOTAL", a sum row as "LINE= NAME TOTAL", and an invalid
 * row as "LINE! ERROR". */
static const char *parse_rows(const char *text, size_t len)
{
    static char rows[4096];
    struct totals_file t;
    struct totals_file_row row;
    size_t used = 0;

    rows[0] = '\0';
    if (!totals_file_init(&t, text, len, &options, &refusal))
        return refusal.message;
    while (totals_file_next(&t, &row)) {
        if (row.error[0] != '\0')
            used += (size_t)snprintf(rows + used, sizeof rows - used, "%u! %s|", row.line,
                                     row.error);
        else
            used +=
                (size_t)snprintf(rows + used, sizeof rows - used, "%u%s %s %" PRId64 "|",
                                 row.line, row.is_sum ? "=" : "", row.name, row.total);
        cr_assert_lt(used, sizeof rows);
    }
    return rows;
}

static void expect_rows(const char *text, const char *expected)
{
    const char *rows = parse_rows(text, strlen(text));

    cr_expect_str_eq(rows, expected, "%s\ngives\n%s\nand not\n%s", text, rows, expected);
}

Test(totals_file, all_common_separators_are_accepted)
{
    expect_rows("tickets,42\n", "1 tickets 42|");
    expect_rows("tickets;42", "1 tickets 42|");
    expect_rows("tickets\t42\n", "1 tickets 42|");
    expect_rows("  tickets   42  \n", "1 tickets 42|");
    expect_rows(" tickets , 42 \n", "1 tickets 42|");
    expect_rows("\"tickets\",\"42\"\n", "1 tickets 42|");
    expect_rows("tickets,42,,\n", "1 tickets 42|");
    expect_rows("a,0\nb,4611686018427387904\n", "1 a 0|2 b 4611686018427387904|");
}

Test(totals_file, any_line_ending_empty_lines_and_a_byte_order_mark_are_accepted)
{
    expect_rows("a,1\r\nb,2\r\n", "1 a 1|2 b 2|");
    expect_rows("a,1\rb,2", "1 a 1|2 b 2|");
    expect_rows("\n\na,1\n \n,,\n;\nb,2\n\n", "3 a 1|7 b 2|");
    expect_rows("\xef\xbb\xbf"
                "a,1\n",
                "1 a 1|");
    expect_rows("", "");
}

Test(totals_file, a_grand_total_row_is_recognized_in_any_language)
{
    static const char *const names[] = {
        "Grand Total",
        "Total g\303\251n\303\251ral",
        "Summe gesamt:",
        "\"Total Result\"",
        "Totale complessivo",
        "Berlin Ergebnis",
        "\320\236\320\261\321\211\320\270\320\271 \320\270\321\202\320\276\320\263\320\276",
        "\345\220\210\350\250\210"};
    char text[128];

    expect_rows("name;total\na;12\nb;30\nTotal;42\n", "2 a 12|3 b 30|4= Total 42|");
    expect_rows("a,12\nb,30\n\nSUMME:,42.00\n", "1 a 12|2 b 30|4= SUMME 42|");
    expect_rows("a;12\nb;30\n;42\n", "1 a 12|2 b 30|3=  42|");
    expect_rows("total;42\na;12\nb;30\n", "1= total 42|2 a 12|3 b 30|");
    expect_rows("a;12\nsum;=SUM(B1:B1)\n", "1 a 12|2=  0|");
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        snprintf(text, sizeof text, "a;12\nb;30\n%s;42\n", names[i]);
        expect_rows(text, "1 a 12|2 b 30|3=  42|");
    }
}

Test(totals_file, subtotal_rows_are_recognized)
{
    expect_rows("a;1\nb;2\nSubtotal;3\nc;4\nd;5\nSubtotal;9\nTotal;12\n",
                "1 a 1|2 b 2|3= Subtotal 3|4 c 4|5 d 5|6= Subtotal 9|7= Total 12|");
}

Test(totals_file, a_counter_may_be_named_like_a_sum_row)
{
    expect_rows("total,42\n", "1 total 42|");
    expect_rows("a,12\nb,30\ntotal,43\n", "1 a 12|2 b 30|3 total 43|");
    expect_rows("a,12\nb,30\nc,42\n", "1 a 12|2 b 30|3 c 42|");
    expect_rows("a,12\nvotes-total,12\n", "1 a 12|2 votes-total 12|");
    expect_rows("/a : 12\n/total : 12\n", "1 a 12|2 total 12|");
    expect_rows(
        "a,1,234\ntotal,1234\n",
        "1! 1,234 is ambiguous (thousands or decimals): write the total with digits only|2! it may be the sum of other lines. If it is a counter, run tallyctl set total 1234|");
}

Test(totals_file, only_the_first_line_can_be_a_header)
{
    expect_rows("name,total\na,1\n", "2 a 1|");
    expect_rows("\n\"Name\";\"Anzahl\"\na;1\n", "3 a 1|");
    expect_rows(
        "a,1\nb,many\n",
        "1 a 1|2! many is not a valid total: expected an integer from 0 to 2^62|");
    expect_rows("/a/b : many\n",
                "1! many is not a valid total: expected an integer from 0 to 2^62|");
}

Test(totals_file, the_first_line_is_a_header_only_if_it_names_a_column_of_totals)
{
    static const char *const headers[] = {"counter;Stand am Freitag",
                                          "id\tname\tvalue",
                                          "tickets\tMAX(id)",
                                          "name\tlast_value",
                                          "\"Song\",\"# of votes\"",
                                          "Compteur;Valeur",
                                          "Z\303\244hler;Z\303\244hlerstand",
                                          "counter  total"};
    static const char *const others[] = {
        "song-1,#REF!", "song-1;#VALUE!", "song-1;#WERT!", "song-1,#N/A", "tickets\tNULL",
        "tickets\t\\N", "tickets,nan",    "tickets,-",     "tickets,x",   "my tickets"};

    for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++)
        expect_rows(headers[i], "");
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        cr_expect(strstr(parse_rows(others[i], strlen(others[i])),
                         "is not a valid total: ") != NULL,
                  "%s", others[i]);
}

Test(totals_file, titles_or_options_choose_the_columns)
{
    expect_rows("total,name\n7,a\n", "2 a 7|");
    expect_rows("total,counter\n7,a\n", "2 a 7|");
    expect_rows("Counters 2026\ntotal,queue\n7,a\n", "3 a 7|");
    expect_rows("number,count\n201,7\n", "2 201 7|");
    expect_rows("id;name;value;remark\n1;a;7;\"x;y\"\n2;b;8,00\n;Total;15\n",
                "2 a 7|3 b 8|4= Total 15|");
    expect_rows(
        "total,name\n1,234,a\n7,b\n",
        "2! 1,234,a spans several columns: expected only a name and a total|3 b 7|");
    expect_rows("name,calls,votes\na,7,8\n",
                "the totals may be in column 2 or in column 3");
    options.value = "votes";
    expect_rows("name,calls,votes\na,7,8\n", "2 a 8|");
    options = (struct import_options){.key = "3", .value = "1"};
    expect_rows("7,x,a\n", "1 a 7|");
}

Test(totals_file, headings_above_the_header_are_skipped_as_in_a_list)
{
    expect_rows("Counters\nname,total\na,7\n", "3 a 7|");
    expect_rows("Acme\nBerlin\nCounters\nYear end\nAs of,2026\nid,name,total\n1,a,7\n",
                "7 a 7|");
    expect_rows("Counters 2026\nWer;Stand\na;7\n", "3 a 7|");
    expect_rows("2026\ntotal;name\n7;201\n", "3 201 7|");
    options.value = "2";
    expect_rows("Counter,Votes 2026\na,7\n", "2 a 7|");
    expect_rows("a,7\nb,8\n", "1 a 7|2 b 8|");
}

Test(totals_file, totals_before_names_that_are_numbers_need_a_second_title)
{
    expect_rows("Counter,Votes 2026\n201,7\n",
                "the totals may be in column 1 or in column 2");
    expect_rows("Number,Stimmen 2026\n201,7\n",
                "the totals may be in column 1 or in column 2");
    expect_rows("total,name\n7,201\n", "2 201 7|");
    options.value = "2";
    expect_rows("Counter,Votes 2026\n201,7\n", "2 201 7|");
}

Test(totals_file, the_output_of_asterisk_database_show_is_accepted)
{
    expect_rows(
        "/tickets/berlin                                   : 1042                     \n"
        "/hits                                             : 7\n"
        "/cidname/123                                      : Ann: sales              \n"
        "/empty/value                                      :                         \n"
        "4 results found.\n",
        "1 tickets-berlin 1042|2 hits 7|3! Ann: sales is not a valid total: expected an integer from 0 to 2^62|4! the total is missing|");
}

Test(totals_file, a_colon_after_a_name_is_a_separator)
{
    expect_rows("tickets: 1042\nhits : 7\n\"votes\": 5,\n/a/b: 3\n/c/d:\t4\n",
                "1 tickets 1042|2 hits 7|3 votes 5|4 a-b 3|5 c-d 4|");
    expect_rows("a:b: 5\n", "1 a-b 5|");
    expect_rows("tickets:,1042\nhits:\t7\n\"votes:\";5\n",
                "1 tickets 1042|2 hits 7|3 votes 5|");
    expect_rows(
        "tickets: 1,234\n",
        "1! 1,234 is ambiguous (thousands or decimals): write the total with digits only|");
    expect_rows("tickets:\n", "1! the total is missing|");
}

Test(totals_file, an_ambiguous_colon_is_rejected)
{
    expect_rows(
        "tickets:1042\n",
        "1! tickets:1042 may be a name without a total: separate name and total with a comma|");
    expect_rows(
        "/tickets/,5\ncounter::,5\n",
        "1! /tickets/ is not a valid counter name: try tickets|2! counter: is not a valid counter name: try counter|");
}

Test(totals_file, the_output_of_asterisk_database_get_is_rejected_for_having_no_name)
{
    static const char *const texts[] = {"Value: 1042\n", "value: 1042   \n"};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        expect_rows(
            texts[i],
            "1! this Asterisk output does not include the key: use \"database show\"|");
}

Test(totals_file, redis_and_astdb_keys_are_converted_to_counter_names)
{
    expect_rows("counter:tickets,42\n/a/b,1\n", "1 counter-tickets 42|2 a-b 1|");
}

Test(totals_file, an_ambiguous_thousands_separator_is_rejected)
{
    static const char *const texts[] = {"a,1,234\n", "a;1.234\n", "a;1 234\n",
                                        "a,\"1,234,567\"\n", "a\t1'234\n"};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        cr_expect(
            strstr(
                parse_rows(texts[i], strlen(texts[i])),
                "is ambiguous (thousands or decimals): write the total with digits only") !=
                NULL,
            "%s", texts[i]);
}

Test(totals_file, a_total_with_a_zero_fraction_is_accepted)
{
    expect_rows("a;99999,00\nb;99999.00\nc,99999.0\nd,\"99999,00\"\n",
                "1 a 99999|2 b 99999|3 c 99999|4 d 99999|");
    expect_rows("a;99.999,00\nb\t1'234.00\nc: 7,00\nd;0,00\ne;1234,000\n",
                "1 a 99999|2 b 1234|3 c 7|4 d 0|5 e 1234|");
    expect_rows("/a/b : 1042.000000 \n", "1 a-b 1042|");
    expect_rows("a,99999,00\n",
                "1! 99999,00 spans several columns: expected only a name and a total|");
    expect_rows(
        "a;99.000\n",
        "1! 99.000 is ambiguous (thousands or decimals): write the total with digits only|");
    expect_rows("a;10,50\n",
                "1! 10,50 is not a valid total: expected an integer from 0 to 2^62|");
}

Test(totals_file, invalid_or_missing_totals_are_rejected)
{
    static const char *const texts[] = {"a,-1",   "a,+1",  "a,1.5",
                                        "a,0x10", "a,1e3", "a,4611686018427387905"};

    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        cr_expect(strstr(parse_rows(texts[i], strlen(texts[i])),
                         "is not a valid total") != NULL,
                  "%s", texts[i]);
    expect_rows("a,1,x\n",
                "1! 1,x spans several columns: expected only a name and a total|");
    expect_rows("a,\n", "1! the total is missing|");
    expect_rows("a\n", "1! the total is missing|");
}

Test(totals_file, an_invalid_name_is_rejected_with_a_suggestion)
{
    expect_rows("my tickets,1\n",
                "1! my tickets is not a valid counter name: try my-tickets|");
    expect_rows("/cid/+49 (0)30,1\n",
                "1! /cid/+49 (0)30 is not a valid counter name: try cid-49-0-30|");
    expect_rows("M\374ller,1\n", "1! M\374ller is not a valid counter name: try M-ller|");
    expect_rows(
        "\"\303\274\",1\n",
        "1! \303\274 is not a valid counter name: use 1 to 64 letters, digits and ._-|");
    expect_rows(",1\n", "1! the name is missing|");
}
