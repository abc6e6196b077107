/* tests/unit/common/import/test_importer.c: Tests the rules of an import as a whole: its
 * notes, findings, questions and deletions, given a file and the stored notes. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/import/importer.h"

#define GOOD       "2125550101,a\n2125550102,b\n"
#define GOOD_NOTES "12125550101=a 12125550102=b "

static struct import_options options = {.name = "list",
                                        .country = 1,
                                        .utc = true,
                                        .now_ms =
                                            UINT64_C(1800000000000) /* January 2027 */};
static const char *stored[4]; /* keys, all with the value "old" */
static uint64_t stored_ends_ms;

static void describe(const struct importer *im, FILE *out)
{
    const struct plan *plan = &im->plan;
    struct import_source source = im->source;
    struct import_line line;

    for (size_t n = 0; import_line_next(&source, &line);) {
        if (!line.accepted)
            continue;
        const struct slice key = plan_key(plan, &plan->notes[plan->lines[n++].note]);

        fprintf(out, "%.*s=%s ", (int)key.len, key.at, line.row.value.at);
        if (line.ends_ms != 0)
            fprintf(out, "@%u ", (unsigned)(line.ends_ms / 1000));
    }
    for (size_t i = 0; i < plan->count && im->deletes; i++)
        if (plan_is_obsolete(&plan->notes[i]))
            fprintf(out, "-%s ", stored[i]);
    for (enum finding_kind kind = FINDING_NONE; kind < FINDING_KINDS; kind++)
        if (im->findings.kind[kind].count > 0)
            fprintf(out, "!%s ", finding_name(kind));
}

/* `expected` lists "KEY=VALUE", "@EXPIRY", "-DELETED" and "!FINDING". A question is
 * "?OPTION", and any other refusal is "?". */
static void expect(const char *text, const char *expected)
{
    struct importer im = {.options = options};
    char result[1024] = "";
    FILE *out = fmemopen(result, sizeof result, "w");

    for (size_t i = 0; stored[i] != NULL; i++)
        cr_assert(plan_add_stored(&im.plan, "list",
                                  (struct slice){stored[i], strlen(stored[i])},
                                  (struct slice){"old", 3}, stored_ends_ms));
    if (importer_open(&im, strdup(text), strlen(text)) && importer_plan(&im))
        describe(&im, out);
    else
        fprintf(out, "?%s ", im.refusal.option != NULL ? im.refusal.option : "");
    fclose(out);
    cr_assert_neq(result[0], '\0');
    result[strlen(result) - 1] = '\0';
    cr_expect_str_eq(result, expected, "%s\ngives %s %s", text, result,
                     im.refusal.message);
    importer_free(&im);
}

Test(importer, an_odd_line_costs_only_that_line)
{
    expect(GOOD "070721,c\n", GOOD_NOTES "070721=c !fragment");
    expect(GOOD "555-0199,c\n", GOOD_NOTES "555-0199=c !text");
    expect(GOOD "900XXXXXXX,c\n", GOOD_NOTES "900XXXXXXX=c !text");
    expect(GOOD "+44 020 7946 0104,c\n", GOOD_NOTES "4402079460104=c !trunk_prefix");
    expect("2125550100,\"x\n" GOOD "2125550103,\"c\"\n",
           GOOD_NOTES "12125550103=c !malformed");
}

Test(importer, only_an_unreadable_key_or_many_gaps_stop_deletions)
{
    options.replace = true;
    stored[0] = "201";
    stored[1] = "default";
    expect(GOOD ",c\n", GOOD_NOTES "-201 -default !no_key");
    expect("number,target\n" GOOD "default,c\n", GOOD_NOTES "-201 !word");
    expect("number,target\n" GOOD "201,\n", GOOD_NOTES "-default !no_value");
    expect("number,target\n" GOOD "201,", GOOD_NOTES "!no_value");
    expect(GOOD "4.93E+11,c\n", GOOD_NOTES "!damaged");
    expect(GOOD ",c\n,d\n", GOOD_NOTES "!no_key");
    options.max_delete = "2";
    expect(GOOD ",c\n,d\n", GOOD_NOTES "-201 -default !no_key");
    expect("number,name\n,c\n", "?");
    options.max_delete = "50%";
    expect(GOOD, "?");
    expect("201,a\n", "201=a -default");
}

Test(importer, row_numbers_are_no_keys_but_speed_dial_codes_are)
{
    expect("id,did,destination\n1,2125550101,201\n", "12125550101=201");
    expect("1,2125550101\n2,2125550102\n", "1=2125550101 2=2125550102");
    expect("Nr,target,name\n1,2125550101,a\n", "1=2125550101");
    expect("slot,did,destination\n1,2125550101,201\n", "1=201 !number_is_value");
    expect("Name,Anschluss\nAnna,2125550101\n", "12125550101=Anna");
    expect("language,de\ntimeout,30\n", "language=de timeout=30");
    expect("spam,2125550101\nspam,2125550102\nspam,2125550103\n", "?key-column");
}

Test(importer, stored_notes_answer_questions)
{
    static const char dates[] = "201,a,2027-06-30\n202,b,2020-01-01\n";

    expect("201,5550101\n", "?key-column");
    expect("201,x,old\n", "?value-column");
    expect(dates, "201=a @1814313600 !expired !assumed_expiry");
    stored[0] = "202";
    expect(dates, "?expiry-column");
    stored[0] = NULL;
    expect("extension,pin\n201,4821300\n", "201=4821300");
    stored[0] = "201";
    expect("201,5550101\n", "201=5550101 !split");
    expect("201,x,old\n", "201=old");
    expect("202,201\n", "202=201");
    expect(dates, "?expiry-column");
    expect("code,name,date\n201,a,2027-06-30\n", "201=a !unused_date");
    stored_ends_ms = options.now_ms + 1;
    expect(dates, "201=a @1814313600 !expired !assumed_expiry");
}

Test(importer, a_title_about_something_else_expires_no_note)
{
    static const char *const titles[][2] = {{"Valid until", "Card expiry"},
                                            {"Expiry date", "Trial ends"},
                                            {"expires_at", "Warranty until"},
                                            {"Gesperrt bis", "CC expiry"},
                                            {"Code expires", "Next call"}};
    char text[100];

    for (size_t i = 0; i < sizeof titles / sizeof *titles; i++)
        for (size_t other = 0; other < 2; other++) {
            snprintf(text, sizeof text, "code,name,%s\n201,a,2027-06-30\n",
                     titles[i][other]);
            expect(text, other ? "201=a !unused_date" : "201=a @1814313600");
        }
    options.until = "Card expiry";
    expect("code,name,Card expiry\n201,a,2027-06-30\n", "201=a @1814313600");
}

Test(importer, a_title_about_the_listing_sets_the_expiry_time)
{
    static const char *const titles[] = {
        "blacklisted until", "listed until", "VIP until", "ban expiry",
        "DNC expiry",        "away until",   "end date",  "valid_to"};
    char text[100];

    for (size_t i = 0; i < sizeof titles / sizeof *titles; i++) {
        const bool is_certain = strstr(titles[i], "until") || strstr(titles[i], "expiry");

        snprintf(text, sizeof text, "code,name,%s\n201,a,2027-06-30\n", titles[i]);
        expect(text,
               is_certain ? "201=a @1814313600" : "201=a @1814313600 !assumed_expiry");
    }
    expect("code,name,end date\n201,a,2027-06-30\n202,b,2020-01-01\n",
           "201=a @1814313600 !expired !assumed_expiry");
    expect("201,a,2027-06-30\n202,b,2020-01-01\n203,c,2020-01-01\n", "?expiry-column");
    expect("code,name,date\n201,a,2027-06-30\n", "?expiry-column");
}

Test(importer, an_ignored_column_does_not_make_expiring_notes_permanent)
{
    static const char text[] =
        "code,name,Holiday ends\n201,a,6/30/2027\n202,b,1/1/2020\n";

    stored[0] = "201";
    expect(text, "201=a 202=b !unused_date");
    stored_ends_ms = options.now_ms + 1;
    expect(text, "?expiry-column");
    expect("code,name,Paused to\n201,a,2027-06-30\n", "?expiry-column");
    options.until = "none";
    expect(text, "201=a 202=b");
}

Test(importer, a_withheld_number_in_the_first_line_is_not_a_header)
{
    expect("anonymous,c\n" GOOD, "anonymous=c 12125550101=a 12125550102=b");
    expect("Anonymous\n2125550101\n", "Anonymous=1 12125550101=1");
}

Test(importer, a_column_shows_the_order_of_day_and_month)
{
    expect("key,until\n1,7/1/2027\n2,6/30/27 12:01 AM\n",
           "1=1 @1814400000 2=1 @1814313660");
    expect("key,until\n1,01/07/2027\n2,30/06/2027 1:00 pm\n",
           "1=1 @1814400000 2=1 @1814360400");
    expect("key,until\n1,7/1/2027\n2,2027-06-30\n", "2=1 @1814313600 !bad_expiry");
    expect("key,until\n1,6/30/2027\n2,30/6/2027\n", "?date-order");
    expect("key,until\n1,7/1/2027\n", "?date-order");
    cr_assert_null(import_option_set(&options, "date-order", "mdy"));
    expect("key,until\n1,7/1/2027\n", "1=1 @1814400000");
}

Test(importer, bare_prefixes_are_completed_or_pointed_out)
{
    options.prefixes = true;
    expect("1900,a\n", "1900*=a");
    expect("212,a\n", "212*=a !bare_prefix");
    options.interactive = true;
    expect("212,a\n", "?prepend");
    options.prepend = "none";
    expect("212,a\n", "212*=a");
    options.prepend = "+";
    expect("212,a\n+53,b\n", "+212*=a +53*=b");
    options.country = 49;
    options.prepend = "0";
    expect("4922,a\n030,b\n", "04922*=a 030*=b");
}
