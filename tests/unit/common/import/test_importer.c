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
    if (im->keys.question.option != NULL)
        fprintf(out, "?%s=%s ", im->keys.question.option, im->keys.question.answer[0]);
}

/* `expected` lists "KEY=VALUE", "@EXPIRY", "-DELETED" and "!FINDING". A question is
 * "?OPTION", and any other refusal is "?". A question beside a plan is "?OPTION=ANSWER". */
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
    expect("1,2125550101\n2,2125550102\n",
           "1=2125550101 2=2125550102 !number_is_value ?key-column=2");
    expect("Nr,target,name\n1,2125550101,a\n", "1=2125550101");
    expect("slot,did,destination\n1,2125550101,201\n",
           "1=201 !number_is_value ?key-column=2");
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
    expect("anonymous,c\n" GOOD, "anonymous=c 12125550101=a 12125550102=b !withheld");
    expect("Anonymous\n2125550101\n", "Anonymous=1 12125550101=1 !withheld");
    expect(GOOD "0000000000,c\n0,d\n", GOOD_NOTES "0000000000=c 0=d !withheld");
    stored[0] = "anonymous";
    expect(GOOD "anonymous,c\n", GOOD_NOTES "anonymous=c");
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

Test(importer, phone_numbers_that_are_not_the_keys_are_pointed_out_whatever_their_title)
{
    static const char accounts[] =
        "Customer Number,Name,Contact\n100234,Anna,212-555-0101\n";

    expect(accounts, "100234=Anna !number_is_value ?key-column=3");
    expect("Account Number,Mobile\n1002345678,+12125550101\n",
           "11002345678=+12125550101 !number_is_value ?key-column=2");
    expect("Room,Name,Line\n7,Anna,21-25-55-0101 x12\n",
           "7=Anna !number_is_value ?key-column=3");
    expect("Ref,Name,Line\n4282387012,a,(212) 555-0101\n4280387012,b,(212) 555-0102\n",
           "14282387012=a 14280387012=b !number_is_value ?key-column=3");
    expect("Ref,Name,Line\n41 706 657 233,a,(212) 555-0101\n",
           "41706657233=a !number_is_value ?key-column=3");
    expect("DID,Name,Fax\n2125550100,a,(646) 555-0100\n", "12125550100=a");
    expect("Ref,Name,Line\n4280387012,a,2125550101\n",
           "14280387012=a !number_is_value ?key-column=3");
    expect("DID,Name,Line\n2125550102,a,2125550101\n", "12125550102=a");
    expect("Team,Forward\nsales,+12125550101\n", "sales=+12125550101");
    expect("Extension,Target\n201,2125550101\n", "201=2125550101");
    expect("Phone,Name,Fax\n2125550101,Anna,2125550102\n", "12125550101=Anna");
    expect("Room,Name,Host,Rate,Since\n7,Anna,192.168.10.111,0.2125550101,1700000000\n",
           "7=Anna");
    options.value = "Name";
    expect(accounts, "100234=Anna !number_is_value ?key-column=3");
    options.value = "Contact";
    expect(accounts, "100234=212-555-0101");
    options.value = NULL;
    options.key = "1";
    expect(accounts, "100234=Anna");
    options.key = NULL;
    stored[0] = "100234";
    expect(accounts, "100234=Anna");
}

Test(importer, the_answer_to_a_question_about_values_keeps_the_keys)
{
    static const char book[] = "First Name,Last Name,Team,DID\nAnna,Berg,a,2125550101\n";

    expect(book, "?value-column");
    options.value = "1";
    expect(book, "12125550101=Anna");
    options.value = "3";
    expect(book, "12125550101=a");
    /* No question precedes this option. */
    expect("Name,x,Team,DID\nAnna,,a,2125550101\n",
           "Anna=a !number_is_value ?key-column=4");
    stored[0] = "Anna";
    expect(book, "Anna=a");
}

Test(importer, an_unknown_title_above_the_phone_numbers_changes_no_other_column)
{
    static const char *const layouts[][3] = {
        {"", ",Expires\n2125550101,2027-06-30\n", "12125550101=1 @1814313600"},
        {"Name,Team,", "\nAnna,a,2125550101\n", "12125550101=Anna"},
        {"Reason,", "\nspam,2125550101\n", "12125550101=spam"},
        {"Added,", ",Name\n2020-01-01,2125550101,Anna\n", "12125550101=Anna"},
        {"", ",Name,Address 1\n2125550101,Anna,x\n", "12125550101=Anna"}};
    char text[100];

    for (size_t i = 0; i < 2 * sizeof layouts / sizeof *layouts; i++) {
        snprintf(text, sizeof text, "%s%s%s", layouts[i / 2][0],
                 i % 2 == 0 ? "Phone" : "DID", layouts[i / 2][1]);
        expect(text, layouts[i / 2][2]);
    }
    expect("status,open\nsales,2125550101\n",
           "status=open sales=2125550101 !number_is_value ?key-column=2");
    stored[0] = "12125550101";
    expect("DID,Expires\n2125550101,2027-06-30\n", "12125550101=2027-06-30");
}

Test(importer, a_whole_file_in_a_local_spelling_is_pointed_out_until_it_is_confirmed)
{
    options.country = 91;
    expect("98765-43210\n", "98765-43210=1 !spelling ?keys=phone");
    expect("Phone\n98765-43210\n", "?keys");
    expect("555-0100\n", "555-0100=1 !text ?key-column=1");
    expect("192.168.10.111\n2026-12-24\n", "192.168.10.111=1 2026-12-24=1");
    expect("Voucher,Value\n1234-5678,5\n", "1234-5678=5");
    options.key = "1";
    expect("98765-43210\n", "98765-43210=1 !spelling ?keys=phone");
    options.keys = "phone";
    expect("98765-43210\n9876-54-32-11\n+44 (0)20 7946 0104\nvip\n",
           "919876543210=1 919876543211=1 442079460104=1 vip=1");
    options.keys = "as-is";
    expect("98765-43210\n", "98765-43210=1");
    options.keys = NULL;
    stored[0] = "98765-43210";
    expect("98765-43210\n", "98765-43210=1");
}

Test(importer, dialing_codes_are_pointed_out_but_extensions_and_identifiers_are_not)
{
    expect("Code,Country\n1,a\n44,b\n447,c\n33,d\n",
           "1=a 44=b 447=c 33=d !short_code ?prefixes=true");
    expect("NPANXX,Rate\n212540,0.004\n", "212540=0.004 !short_code ?prefixes=true");
    expect("1212555,a\n1213555,b\n1305555,c\n",
           "1212555=a 1213555=b 1305555=c !short_code ?prefixes=true");
    expect("+1212555,a\n", "1212555=a !short_code ?prefixes=true");
    expect("(0)1511,a\n", "(0)1511=a !short_code ?prefixes=true");
    expect("234\n252\n371\n216\n", "234=1 252=1 371=1 216=1 !short_code ?prefixes=true");
    expect("cuba,53\nchad,235\nmali,223\n",
           "cuba=53 chad=235 mali=223 !code_is_value ?key-column=2");
    expect("anna,30\nbo,45\ncy,90\n", "anna=30 bo=45 cy=90");
    expect("220\n221\n223\n", "220=1 221=1 223=1");
    expect("101\n102\n103\n201\n202\n203\n301\n302\n303\n",
           "101=1 102=1 103=1 201=1 202=1 203=1 301=1 302=1 303=1");
    expect("2026-100000,a\n", "2026-100000=a");
    expect("201,a\n202,b\n600,c\n", "201=a 202=b 600=c");
    expect("Extension,Name\n21,a\n302,b\n4003,c\n", "21=a 302=b 4003=c");
    expect("Code,Credit\n482130,5\n193822,5\n771029,5\n", "482130=5 193822=5 771029=5");
    options.keys = "as-is";
    expect("NPANXX,Rate\n212540,0.004\n", "212540=0.004");
}

Test(importer, prefixes_with_the_own_country_code_are_pointed_out)
{
    expect("1876\n", "1876=1 !short_code ?prefixes=true");
    expect("1900\n1976\n", "1900=1 1976=1 !short_code ?prefixes=true");
    expect("1212\n1305\n1646\n1718\n",
           "1212=1 1305=1 1646=1 1718=1 !short_code ?prefixes=true");
    options.country = 49;
    expect("0049900\n0049137\n", "0049900=1 0049137=1 !short_code ?prefixes=true");
    expect("499001\n499003\n499005\n",
           "499001=1 499003=1 499005=1 !short_code ?prefixes=true");
    expect("491801\n491802\n", "491801=1 491802=1 !short_code ?prefixes=true");
    expect("49900\n", "49900=1 !short_code ?prefixes=true");
    expect("49151\n49160\n49170\n", "49151=1 49160=1 49170=1 !short_code ?prefixes=true");
    expect("Phone\n49900\n49137\n", "49900=1 49137=1 !short_code ?prefixes=true");
    expect("Number\n49900\n49137\n", "49900=1 49137=1 !short_code ?prefixes=true");
    expect("49900\n49137\n43900\n", "49900=1 49137=1 43900=1 !short_code ?prefixes=true");
    expect("49900\n44909\n43930\n", "49900=1 44909=1 43930=1 !short_code ?prefixes=true");
    expect("4990\n4913\n", "4990=1 4913=1 !short_code ?prefixes=true");
    expect("key,value\n49900,a\n49137,b\n", "49900=a 49137=b !short_code ?prefixes=true");
    expect("49900.0\n49137.0\n", "49900.0=1 49137.0=1 !short_code ?prefixes=true");
    options.country = 0;
    expect("49900\n491805\n", "49900=1 491805=1 !short_code ?prefixes=true");
}

Test(importer, extensions_that_start_like_the_country_code_are_no_prefixes)
{
    expect("1001\n1242\n1317\n1422\n1508\n", "1001=1 1242=1 1317=1 1422=1 1508=1");
    expect("1200\n1300\n1400\n1900\n", "1200=1 1300=1 1400=1 1900=1");
    expect("1204\n1317\n1268\n", "1204=1 1317=1 1268=1");
    expect("120\n134\n146\n157\n", "120=1 134=1 146=1 157=1");
    options.country = 49;
    expect("4910\n4925\n4980\n", "4910=1 4925=1 4980=1");
    expect("49101\n49120\n49205\n", "49101=1 49120=1 49205=1");
    expect("key,value\n49101,a\n49137,b\n", "49101=a 49137=b");
    expect("4915\n4916\n4918\n", "4915=1 4916=1 4918=1");
    expect("4911\n4915\n4930\n", "4911=1 4915=1 4930=1");
    expect("4470\n4490\n", "4470=1 4490=1");
    expect("4990\n", "4990=1");
    expect("49103\n49101\n49106\n", "49103=1 49101=1 49106=1");
    expect("49101\n49102\n49201\n49202\n", "49101=1 49102=1 49201=1 49202=1");
    expect("Extension\n49900\n49137\n", "49900=1 49137=1");
    expect("49477\n10115\n80331\n", "49477=1 10115=1 80331=1");
    options.country = 0;
    expect("20110\n20345\n", "20110=1 20345=1");
}

Test(importer, local_numbers_beside_row_numbers_are_pointed_out)
{
    expect("id,Name,Line\n17,Anna,5550101\n", "17=Anna !number_is_value ?key-column=3");
    expect("1,5550101\n2,8675309\n", "1=5550101 2=8675309");
    options.value = "2";
    expect("1,Anna,5550101\n2,Bo,8675309\n",
           "1=Anna 2=Bo !number_is_value ?key-column=3");
    expect("0,Anna,555-0101\n4,Bo,867-5309\n",
           "0=Anna 4=Bo !number_is_value ?key-column=3");
    expect("21,Anna,4821937\n22,Bo,4821938\n", "21=Anna 22=Bo");
}

Test(importer, two_numbers_are_never_run_together_silently)
{
    expect(GOOD "+1 212 555 0100-0199,c\n", GOOD_NOTES "!not_a_key");
    expect(GOOD "030 5550100-199,c\n+49 30 5550100-199,c\n",
           GOOD_NOTES "0305550100199=c 49305550100199=c !range");
    expect(GOOD "2125550103/2125550104,c\n",
           GOOD_NOTES "2125550103/2125550104=c !several");
    expect("\"2125550101\n2125550102\",a\n", "12125550101=a 12125550102=a");
    expect("\"+1 212\n555 0101\",a\n", "12125550101=a");
    expect("+65 9123-9145,a\n+49 89 12345-67,b\n", "+6591239145=a 49891234567=b");
    options.keys = "phone";
    expect("\"212 555 0101 212 555 0102, 212-555-0103/212-555-0104\",a\n",
           "12125550101=a 12125550102=a 12125550103=a 12125550104=a");
    expect(GOOD "212-555-0100/01,c\n", GOOD_NOTES "212-555-0100/01=c !range");
    expect(GOOD "212 555 0100 - 212 555 0199,c\n", GOOD_NOTES "!not_a_key");
    options.keys = NULL;
    options.prefixes = true;
    expect("+93,a\n+9370-9379,b\n+9370/9371,b\n+9370..9379,b\n", "+93*=a !not_a_key");
    expect("+44-70,a\n+420-455,b\n+1-212-555,c\n", "+4470*=a +420455*=b +1212555*=c");
    expect("+93,a\n447.0,b\n", "+93*=a !damaged");
    expect("+9370-79,a\n", "+937079*=a !range");
    options.key = "1,2";
    expect("+93,,a\n+93,70-79,b\n+93,72,c\n", "+93*=a +9372*=c !not_a_key");
}

Test(importer, an_error_value_never_replaces_a_stored_note)
{
    stored[0] = "12125550101";
    options.replace = true;
    expect("Phone,Name\n2125550101,#N/A\n2125550102,#SPILL!\n",
           "12125550101=old 12125550102=1 !error_value");
    expect("Phone,Target\n2125550101,#REF!\n2125550102,7\n2125550103,8\n",
           "12125550102=7 12125550103=8 !no_value");
    expect("Phone,Name\n2125550101,#DEL/0!\n2125550102,Err:502\n2125550103,#SPAM!\n",
           "12125550101=old 12125550102=1 12125550103=#SPAM! !error_value");
    options.list_unknown = true;
    expect("Phone,Name\n2125550101,#N/A\n2125550102,a\n2125550103,b\n",
           "12125550102=a 12125550103=b !no_value");
}

static char *repeated(const char *before, const char *text, size_t count,
                      const char *after)
{
    static char result[100000];
    char *to = stpcpy(result, before);

    for (size_t i = 0; i < count; i++)
        to = stpcpy(to, text);
    stpcpy(to, after);
    return result;
}

Test(importer, an_unused_column_costs_no_row)
{
    expect(repeated("Notes;Phone;Name\n\"Dear Bo,\n", "a line, and more\n", 3000,
                    "2125550199\n\";2125550101;a\n"),
           "12125550101=a");
    expect(repeated("Phone,Name,Notes\n2125550101,a,", "x", 50000, "\n"),
           "12125550101=a");
    expect("Phone,Name,Notes\n2125550101,a,\xc8\xe2\xe0\xed\n", "12125550101=a");
    options.value = "300";
    expect(repeated("2125550101", ",x", 298, ",a,x\n"), "12125550101=a");
}

Test(importer, a_value_may_have_several_lines_unless_they_look_like_rows)
{
    expect("2125550101,\"calls daily,\r\nsells wine, too\"\n",
           "12125550101=calls daily, sells wine, too");
    expect(GOOD "2125550103,a\tb\n", GOOD_NOTES "12125550103=a b");
    expect("2125550100,\"x\n2125550103,y\"\n" GOOD, GOOD_NOTES "!malformed");
    expect(repeated("Phone,Name,Notes\n2125550100,x,\"x\n", ",a,no phone\n", 400,
                    "2125550102,b,5\"\n"),
           "12125550102=b !no_key !malformed");
}

Test(importer, a_heading_may_have_a_number)
{
    static const char deck[] =
        "Carrier,,\nAccount,100234,\n\nCountry,Prefix,Rate\nUK,+44,2\n";

    options.prefixes = true;
    options.key = "Prefix";
    options.value = "Rate";
    expect(deck, "+44*=2");
    options.key = "2";
    options.value = "3";
    expect(deck, "+44*=2");
}

Test(importer, an_option_for_spellings_does_not_hide_the_column_of_phone_numbers)
{
    static const char text[] = "CPF;Nome;Celular\n614.332.112-35;a;(11) 91234-5600\n";

    options.country = 55;
    expect(text, "614.332.112-35=a !spelling !number_is_value ?key-column=3");
    options.keys = "phone";
    expect(text, "5561433211235=a !number_is_value ?key-column=3");
}

Test(importer, a_number_inside_a_text_key_is_pointed_out_until_it_is_confirmed_or_stored)
{
    static const char all[] = "[2125550101],a\n",
                      one[] = "sales,a\nhelp,b\n[2125550101],c\n";

    expect(all, "[2125550101]=a !embedded ?keys=as-is");
    expect(one, "sales=a help=b [2125550101]=c !embedded");
    expect(GOOD "[2125550103],c\n", GOOD_NOTES "[2125550103]=c !text");
    options.keys = "as-is";
    expect(all, "[2125550101]=a");
    expect(one, "sales=a help=b [2125550101]=c");
    options.keys = NULL;
    stored[0] = "[2125550101]";
    expect(all, "[2125550101]=a");
    stored[1] = "sales";
    expect(one, "sales=a help=b [2125550101]=c");
}

Test(importer, a_column_of_quoted_numbers_beside_the_keys_is_pointed_out)
{
    expect("1,'2125550101'\n2,'2125550102'\n",
           "1='2125550101' 2='2125550102' !number_is_value ?key-column=2");
    expect("201,'Anna'\n202,'2027-01-04'\n", "201='Anna' 202='2027-01-04'");
}
