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
static const char *stored[4]; /* keys, all with the same value and expiry time */
static const char *stored_value = "old";
static uint64_t stored_ends_ms;

static void describe(const struct importer *im, FILE *out)
{
    const struct plan *plan = &im->plan;
    struct notes_file source = im->source;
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
            fprintf(out, "!%s ", finding_types[kind].name);
}

/* `expected` lists "KEY=VALUE", "@EXPIRY", "-DELETED" and "!FINDING". A question is
 * "?OPTION" for its first answer, and any other refusal is "?". */
static void expect(const char *text, const char *expected)
{
    struct importer im = {.options = options};
    char result[1024] = "";
    FILE *out = fmemopen(result, sizeof result, "w");

    for (size_t i = 0; stored[i] != NULL; i++)
        cr_assert(plan_add_stored(
            &im.plan, "list", (struct slice){stored[i], strlen(stored[i])},
            (struct slice){stored_value, strlen(stored_value)}, stored_ends_ms));
    if (importer_open(&im, strdup(text), strlen(text)) && importer_plan(&im))
        describe(&im, out);
    else
        fprintf(out, "?%s ",
                im.refusal.answers.count > 0 ? im.refusal.answers.at[0].option : "");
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
    expect("number,target\n" GOOD "default,c\n", GOOD_NOTES "default=c -201");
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

Test(importer, ordinary_files_get_no_question)
{
    expect("2125550101\n", "12125550101=1");
    expect("Wer,Was\n" GOOD, "12125550101=a 12125550102=b");
    expect("Name,Phone\nAnna,2125550101\n", "12125550101=Anna");
    expect("Name,Anschluss\nAnna,2125550101\n", "12125550101=Anna");
    expect("id,did,destination\n1,2125550101,201\n", "12125550101=201");
    expect("Extension,Target\n201,2125550101\n", "201=2125550101");
    expect("key,value\nnight,on\n", "night=on");
    expect("Phone,Target\n2125550101,2125550102\n", "12125550101=2125550102");
}

Test(importer, a_choice_between_columns_is_a_question)
{
    expect("1,2125550101\n2,2125550102\n", "?key-column");
    expect("Anna,2125550101\n", "?key-column");
    expect("Ref,Name,Line\n4282387012,a,(212) 555-0101\n", "?key-column");
    expect("Country,Code,Rate\nCuba,53,0.2\nChad,235,0.3\n", "?key-column");
    expect("0.011,Cuba,53\n0.012,Chad,235\n", "?key-column");
    expect("Phone,Mobile,Name\n2125550101,2125550102,Anna\n", "?key-column");
    expect("First Name,Last Name,DID\nAnna,Berg,2125550101\n", "?value-column");
    expect("2125550101,a\n2125550101,b\n2125550101,c\n", "?key-column");
}

Test(importer, stored_notes_settle_a_choice_and_question_one_that_contradicts_them)
{
    stored[0] = "12125550101";
    expect("Anna,2125550101\n", "12125550101=Anna");
    expect("2125550101,x,old\n", "12125550101=old");
    expect("Phone,Name,Team\n2125550101,Anna,old\n", "?value-column");
    expect("Phone,Name,Fax\n2125550102,Anna,2125550101\n", "12125550101=Anna");
}

Test(importer, new_keys_that_are_not_whole_numbers_are_a_question)
{
    expect("49900\n49137\n", "?prefixes");
    expect("Phone\n5550100\n", "?prefixes");
    expect("Area code,Phone,Name\n212,5550100,Anna\n", "?key-column");
    expect("'2125550101'\n", "?keys");
    expect("192.168.10.111\n", "?keys");
    expect("404: Not Found\n", "?keys");
    options.country = 49;
    expect("15155501010\n", "?prefixes");
    options.prepend = "0";
    expect("15155501010\n", "4915155501010=1");
    options.prepend = NULL;
    options.keys = "as-is";
    expect("49900\n", "49900=1");
}

Test(importer, other_keys_need_no_answer_if_the_list_has_such_keys)
{
    stored[0] = "48151";
    expect("62342,new\n", "62342=new");
    expect("sales,new\n", "?keys");
    stored[0] = "support";
    expect("sales,new\n", "sales=new");
}

Test(importer, an_error_page_never_replaces_a_list)
{
    options.replace = true;
    options.keys = "as-is";
    stored[0] = "sales";
    expect("Too Many Requests\n", "?max-delete");
    stored[1] = "support";
    stored[2] = "billing";
    options.max_delete = "1000";
    expect("503\n", "?max-delete");
    options.max_delete = "100%";
    expect("503\n", "503=1 -sales -support -billing");
}

Test(importer, an_expiry_column_is_never_ignored)
{
    static const char *const untitled[] = {
        "2125550101,a,2027-06-30\n",
        "Phone,Name,Added,Fin\n2125550101,a,2020-01-01,30/06/2027\n",
        "Phone,Name,Card expiry\n2125550101,a,30-Jun-27\n"};

    expect("Phone,Name,Added,End date\n2125550101,a,2020-01-01,\"June 30, 2027\"\n",
           "12125550101=a @1814313600");
    expect("Phone,Name,When\n2125550101,a,2020-01-01\n", "12125550101=a");
    expect("Phone,Name,Expiry (Unix)\n2125550101,a,1814313600\n", "?expiry-column");
    stored[0] = "12125550101";
    for (size_t i = 0; i < sizeof untitled / sizeof *untitled; i++) {
        stored_ends_ms = 0;
        expect(untitled[i], "?expiry-column");
        stored_ends_ms = UINT64_C(1814313600000);
        expect(untitled[i], "12125550101=a @1814313600");
    }
}

Test(importer, a_word_among_phone_numbers_is_left_out_unless_it_is_stored_or_confirmed)
{
    expect("anonymous,c\n" GOOD, GOOD_NOTES "!word");
    stored[0] = "anonymous";
    expect(GOOD "anonymous,c\n", GOOD_NOTES "anonymous=c");
    options.keys = "as-is";
    expect(GOOD "default,c\n", "2125550101=a 2125550102=b default=c");
}

Test(importer, a_new_phone_number_causes_a_warning_if_no_country_is_set)
{
    options.country = 0;
    expect("+49305550101\n", "49305550101=1 !national");
    expect("030 5550101\n", "0305550101=1 !national");
    expect("/list/+49305550101 : 1\n", "49305550101=1 !national");
    expect("Extension\n201\n", "201=1");
    stored[0] = "49305550101";
    expect("+49305550101\n", "49305550101=1");
}

Test(importer, bare_prefixes_are_a_question)
{
    options.prefixes = true;
    expect("1900,a\n", "1900*=a");
    expect("212,a\n", "?prepend");
    options.prepend = "none";
    expect("212,a\n", "212*=a");
    options.prepend = "+";
    expect("212,a\n+53,b\n", "+212*=a +53*=b");
}

Test(importer, whole_numbers_lose_a_local_spelling_unless_they_are_stored_with_it)
{
    options.country = 91;
    expect("98765-43210\n", "919876543210=1");
    stored[0] = "98765-43210";
    expect("98765-43210\n", "98765-43210=1");
}

Test(importer, invalid_bytes_in_a_stored_cell_are_a_question)
{
    expect(GOOD "2125550103,\243ukasz\n", "?encoding");
    options.encoding = "windows-1250";
    expect("2125550103,\243ukasz\n", "12125550103=Łukasz");
    expect("\357\273\2772125550103,Łukasz\n", "12125550103=Łukasz");
    options.encoding = "windows-1252";
    expect(GOOD "2125550103,\201\n", GOOD_NOTES "!malformed");
}

Test(importer, a_column_shows_the_order_of_day_and_month)
{
    expect("key,until\n1,7/1/2027\n2,6/30/27 12:01 AM\n",
           "1=1 @1814400000 2=1 @1814313660");
    expect("key,until\n1,01/07/2027\n2,30/06/2027 1:00 pm\n",
           "1=1 @1814400000 2=1 @1814360400");
    expect("key,until\n1,7/1/2027\n2,2027-06-30\n", "?date-order");
    expect("key,until\n1,6/30/2027\n2,30/6/2027\n", "?date-order");
    expect("key,until\n1,7/1/2027\n", "?date-order");
    cr_assert_null(import_option_set(&options, "date-order", "mdy"));
    expect("key,until\n1,7/1/2027\n", "1=1 @1814400000");
}

Test(importer, whole_numbers_compete_with_a_title_for_the_keys)
{
    static const char book[] = "Name,Home,Mobile\nAnna,2125550101,2125550102\n";

    expect(book, "?key-column");
    expect("Name,Home,Mobile\nA,n/a,2125550101\nB,-,2125550102\nC,#N/A,2125550103\n"
           "D,2125550104,2125550105\n",
           "?key-column");
    expect("Name,Home,Mobile\nA,n/a,2125550101\n", "12125550101=A");
    options.extra_keys = "2";
    expect(book, "12125550102=Anna 12125550101=Anna");
    expect(
        "Name,Mobile,Home\nA,2125550101,n/a\nB,2125550102,-\nC,none,2125550103\nD,-,-\n",
        "12125550101=A 12125550102=B 12125550103=C !no_key");
}

Test(importer, keys_as_is_keep_their_digits_or_cause_a_question)
{
    options.keys = "as-is";
    expect("7300412986,b\n", "7300412986=b");
    expect("Number,Name\n7300412986,b\n", "7300412986=b");
    expect("Phone,Name\n5100200300,a\n", "15100200300=a");
    expect("Phone number,Name\n7300412986,b\n", "17300412986=b");
    /* These digits are also a number in Peru, so a call from +15100200300 would not find them. */
    expect("5100200300,a\n7300412986,b\n", "?prepend");
    options.prepend = "none";
    expect("5100200300,a\n7300412986,b\n", "5100200300=a 7300412986=b");
    expect("730-041-2986,a\n", "?keys");
    expect("730-041-2986,a\nA-7,b\n", "17300412986=a A-7=b !normalized");
    stored[0] = "15100200300";
    expect("5100200300,a\n", "15100200300=a");
    options.over_http = true;
    expect("7300412986,b\n", "?keys");
}

Test(importer, titles_and_totals_do_not_silently_become_notes)
{
    expect("e164,pattern\n" GOOD, "12125550101=a 12125550102=b");
    options.keys = "as-is";
    expect("konto,umsatz_2026\n4711,a\n", "4711=a");
    expect("A-7,new\nB-8,new\nTotal,2\n", "A-7=new B-8=new !total");
    expect("A-7,1\nSubtotal,1\nB-8,1\nSubtotal,1\nC-9,1\nTotal,3\n",
           "A-7=1 B-8=1 C-9=1 !total");
    expect("A-7,1\nB-8,1\nGrand Total,2\nC-9,1\n", "A-7=1 B-8=1 C-9=1 !total");
    expect("Acme,a\nTotal Quality,b\nZeta,c\n", "Acme=a Total Quality=b Zeta=c");
    expect("Code,Status\n", "?");
    expect("Gutschein,Stand\n", "Gutschein=Stand !titles");
}

Test(importer, a_last_name_with_the_word_total_needs_a_sum_to_be_left_out)
{
    options.keys = "as-is";
    expect("Acme Ltd,a\nShell,b\nTotal Energies,c\n",
           "Acme Ltd=a Shell=b Total Energies=c");
    expect("Acme Ltd\nShell\nTotal Energies\n", "Acme Ltd=1 Shell=1 Total Energies=1");
    expect("Acme Ltd,2\nShell,3\nTotal Sales,5\n", "Acme Ltd=2 Shell=3 !total");
    options.key = "1";
    expect("Acme Ltd,2125550101\nTotal Energies,2125550102\n",
           "Acme Ltd=2125550101 Total Energies=2125550102");
}

Test(importer, footers_do_not_silently_become_vouchers)
{
    options.keys = "as-is";
    expect("A-7,new\nB-8,new\nPrinted 2027-01-05\n", "A-7=new B-8=new !total");
    expect("A-7,new\nB-8,new\nPrinted 2027-01-05,\n", "A-7=new B-8=new !total");
    expect("A-7,new\nB-8,new\nPrinted by:,Anna\n", "A-7=new B-8=new !total");
    expect("48151\nPage 1 of 2\n62342\n77123\n3 vouchers\nPage 2 of 2\n",
           "48151=1 62342=1 77123=1 !total");
    expect("AB12 CD34\nEF56 GH78\nStand: 05.01.2026\n", "AB12 CD34=1 EF56 GH78=1 !total");
    expect("SUMMER\nWINTER\nAUTUMN\nEnd of list\n", "SUMMER=1 WINTER=1 AUTUMN=1 !total");
    expect("Name,Key\nAnna,A-7\nBo,B-8\nTotal,2\n", "A-7=Anna B-8=Bo !total");
    expect("A-7,1\nB-8,1\nCount,2\nPage 1\n", "A-7=1 B-8=1 Count=2 !total !titles");
    expect("A-7\nB-8\nEND OF REPORT\n", "A-7=1 B-8=1 END OF REPORT=1 !titles");
    expect("A-7,new\nB-8,new\nPrinted by,Anna\n",
           "A-7=new B-8=new Printed by=Anna !titles");
}

Test(importer, keys_that_resemble_a_footer_are_stored)
{
    options.keys = "as-is";
    expect("Room 1\nRoom 2\nRoom 3\n", "Room 1=1 Room 2=1 Room 3=1");
    expect("Anna\nBo\nLi Na\n", "Anna=1 Bo=1 Li Na=1");
    expect("AB12\nCD34 EF56\nGH78\nJK90\n", "AB12=1 CD34 EF56=1 GH78=1 JK90=1");
    expect("201,a\nFront desk,b\n202,c\n203,d\n", "201=a Front desk=b 202=c 203=d");
    expect("Name,Phone\nAnna,2125550101\nTotal,2125550102\n",
           "12125550101=Anna 12125550102=Total");
    stored[0] = "Front desk";
    expect("201\n202\nFront desk\n", "201=1 202=1 Front desk=1");
}

Test(importer, in_a_single_column_a_key_of_several_words_is_stored_with_a_warning)
{
    options.keys = "as-is";
    expect("101\nSuite A\n102\n103\n", "101=1 Suite A=1 102=1 103=1 !titles");
    expect("A1\nA2\nSuite 3\n", "A1=1 A2=1 Suite 3=1 !titles");
    expect("ACME\nIBM\nDeutsche Bahn\n", "ACME=1 IBM=1 Deutsche Bahn=1 !titles");
    options.keys = NULL;
    expect("Key\nsales\nsupport\nNight Shift\n",
           "sales=1 support=1 Night Shift=1 !titles");
}

Test(importer, a_last_key_beside_a_word_for_total_is_stored_unless_it_may_count_the_rows)
{
    expect("Name,Extension\nAnna,201\nBo,202\nSuma,203\n", "201=Anna 202=Bo 203=Suma");
    expect("Name,Key\nTaxi,10\nPizza,11\nTotal Energies,12\n",
           "10=Taxi 11=Pizza 12=Total Energies");
    expect("Name,Extension\nAnna,201\nBo,202\nTotal,2\n", "201=Anna 202=Bo !total");
}

Test(importer, a_short_key_above_a_header_is_no_heading_unless_it_may_be_a_year)
{
    expect("2026\nNumber,Reason\n" GOOD, "12125550101=a 12125550102=b");
    expect("1900*\nNumber,Reason\n" GOOD, "1900*=1 " GOOD_NOTES "!word");
}

Test(importer, surplus_cells_cost_a_row_only_if_a_column_in_use_is_ambiguous)
{
    expect("Phone,Name,Notes\n2125550101,a,x,y\n2125550102,b,x, y\n",
           "12125550101=a 12125550102=b");
    expect("Phone,Name,Notes\n" GOOD "2125550103,Doe, John,x\n", GOOD_NOTES "!malformed");
    expect("Phone,Value,Notes\n" GOOD "2125550103,1,5,x\n", GOOD_NOTES "!malformed");
    expect("Phone,Name\n" GOOD "2125550103,Doe,John\n", GOOD_NOTES "!malformed");
    options.value = "none";
    expect("Team,Phone,Notes\nx,2125550101,\nx,2125550102,\nx,y,2125550103,z\n",
           "12125550101=1 12125550102=1 !malformed");
}

Test(importer, two_numbers_are_never_run_together_silently)
{
    expect(GOOD "+1 212 555 0100-0199,c\n", GOOD_NOTES "!not_a_key");
    expect(GOOD "2125550103,c\n030 5550100-199,c\n+49 30 5550100-199,c\n",
           GOOD_NOTES "12125550103=c 0305550100199=c 49305550100199=c !range");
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
    expect("+9370-79,a\n", "?keys");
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
    expect("2125550100\t\"x\n2125550103\ty\"\n2125550101\ta\n2125550102\tb\n",
           GOOD_NOTES "!malformed");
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

Test(importer, keys_without_digits_are_no_headings_of_those_with_digits)
{
    options.keys = "as-is";
    expect("sales,Anna\nsupport,Bo\nbilling,Li\ntrunk1,Max\n",
           "sales=Anna support=Bo billing=Li trunk1=Max");
    expect("SUMMER\nWINTER\nAB12\nCD34\nEF56\n",
           "SUMMER=1 WINTER=1 AB12=1 CD34=1 EF56=1");
    expect("sales,a\nsupport,b\n201,c\n202,d\n203,e\n",
           "sales=a support=b 201=c 202=d 203=e");
    expect("Sales,a\nSupport,b\n201,c\n202,d\n", "Sales=a Support=b 201=c 202=d");
    expect("Vouchers for May\nGutschein\n48151\n62342\n", "48151=1 62342=1");
    expect("2027\nVoucher,Name\nAB12,a\nCD34,b\n", "AB12=a CD34=b");
    expect("Vouchers for May\nGutschein,Wer\nAB12,a\nCD34,b\n", "AB12=a CD34=b");
}

Test(importer, a_known_title_beside_a_column_of_dates_is_a_header)
{
    options.keys = "as-is";
    options.until = "2";
    expect("Voucher,Bis\nAPNTPT,2028-01-15\nZ8B9WV,2028-01-15\n",
           "APNTPT=1 @1831507200 Z8B9WV=1 @1831507200");
    expect("agent,2028-01-15\nlobby,2028-01-15\n",
           "agent=1 @1831507200 lobby=1 @1831507200");
}

Test(importer, stored_values_are_kept_in_a_column_that_would_be_ignored)
{
    static const char text[] = "Phone,Created,Expires\n2125550101,old,2028-01-15\n";

    expect(text, "12125550101=1 @1831507200");
    stored[0] = "12125550101";
    expect(text, "12125550101=old @1831507200");
}

Test(importer, an_expiry_column_whose_dates_are_the_stored_values_is_a_question)
{
    static const char text[] = "Extension,Expires\n201,2028-01-15\n";

    stored[0] = "201";
    expect(text, "201=1 @1831507200");
    stored_value = "2028-01-15";
    expect(text, "?expiry-column");
    options.until = "none";
    expect(text, "201=2028-01-15");
}

Test(importer, a_comment_or_a_birthday_is_no_expiry_time)
{
    expect("Phone,Reason\n2125550101,3/14/2026 rude\n2125550102,3/15/2026 ads\n",
           "12125550101=3/14/2026 rude 12125550102=3/15/2026 ads");
    expect("2125550101,May 5 2026 ads\n2125550102,b\n",
           "12125550101=May 5 2026 ads 12125550102=b");
    expect("2125550101,1/6/2028 review\n2125550102,b\n",
           "12125550101=1/6/2028 review 12125550102=b");
    expect("Phone,Name,Born\n2125550101,a,1965-03-04\n2125550102,b,1980-01-15\n",
           "12125550101=a 12125550102=b");
    expect("Phone,Name,Bis\n2125550101,a,6/30/2028 noon\n", "?expiry-column");
    expect("Phone,Name,Bis\n2125550101,a,30 Jun 2028 noon\n", "?expiry-column");
    expect("Phone,Name,Bis\n2125550101,a,never\n2125550102,b,never\n"
           "2125550103,c,2028-06-30\n",
           "?expiry-column");
}

Test(importer, the_rates_of_prefixes_compete_with_their_names)
{
    options.prefixes = true;
    expect("Destination,Prefix,Rate\nUK,+44,0.02\n", "?value-column");
    expect("Destination,Prefix,Zone\nUK,+44,2\n", "+44*=UK");
    stored[0] = "+44*";
    stored_value = "UK";
    expect("Destination,Prefix,Rate\nUK,+44,0.02\n", "+44*=UK");
}
