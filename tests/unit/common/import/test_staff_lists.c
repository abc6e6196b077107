/* tests/unit/common/import/test_staff_lists.c: Tests which phones and labels an import
 * reads from the usual layouts of a staff list. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "common/import/importer.h"
#include "common/rules/phone_labels.h"

#define LABELS      "201=Anna 202=Ben"
#define NAMES_FIRST "Anna,201\nBen,202\n"

static struct import_options options = {.name = PHONE_LABELS_LIST, .country = 49};
static struct {
    const char *phone, *label;
} stored[3];

static struct slice slice_of(const char *text)
{
    return (struct slice){text, strlen(text)};
}

static void print_plan(const struct importer *im, FILE *out)
{
    struct notes_file source = im->source;
    struct import_line line;

    while (import_line_next(&source, &line))
        if (line.accepted)
            fprintf(out, " %s=%s", line.row.of.at, line.row.value.at);
    for (enum finding_kind kind = FINDING_NONE; kind < FINDING_KINDS; kind++)
        if (im->findings.kind[kind].count > 0)
            fprintf(out, " !%s", finding_types[kind].name);
    if (im->why_kept != NULL)
        fputs(" kept", out);
}

static void print_question(const struct import_refusal *question, FILE *out)
{
    const struct import_choices *answers = &question->answers;

    fprintf(out, " ?%s", answers->count > 0 ? answers->at[0].option : "");
    for (size_t i = 0; i < answers->count; i++)
        fprintf(out, " %s", answers->at[i].value);
}

/* `expected` lists "PHONE=LABEL" and "!FINDING", or is "?OPTION" and the answers. */
static void expect(const char *text, const char *expected)
{
    struct importer im = {.options = options};
    char result[512] = "";
    FILE *out = fmemopen(result, sizeof result, "w");

    for (size_t i = 0; stored[i].phone != NULL; i++)
        cr_assert(plan_add_stored(&im.plan, options.name, slice_of(stored[i].phone),
                                  slice_of(stored[i].label), 0));
    cr_assert(importer_open(&im, strdup(text), strlen(text)));
    if (importer_plan(&im))
        print_plan(&im, out);
    else
        print_question(&im.refusal, out);
    fclose(out);
    cr_expect_str_eq(result + 1, expected, "%sgives%s %s", text, result,
                     im.refusal.message);
    importer_free(&im);
}

static void store(size_t i, const char *phone, const char *label)
{
    stored[i].phone = phone;
    stored[i].label = label;
}

Test(staff_lists, two_columns_are_read_in_either_order_under_any_titles)
{
    static const char *const titles[][2] = {
        {"Name", "Extension"},
        {"Department", "Extension"},
        {"Location", "Ext"},
        {"Abteilung", "Durchwahl"},
        {"Nome", "Ramal"},
        {"Service", "Poste"},
        {"Room", "Phone"},
        {"Employee", "No."},
        {"Description", "Interno"},
        {"Name", "Number"},
        {"User", "ID"},
        {"Имя", "Добавочный"},
        {"氏名", "内線"},
    };
    char text[256];

    for (size_t i = 0; i < sizeof titles / sizeof *titles; i++) {
        snprintf(text, sizeof text, "%s,%s\n" NAMES_FIRST, titles[i][0], titles[i][1]);
        expect(text, LABELS);
        snprintf(text, sizeof text, "%s,%s\n201,Anna\n202,Ben\n", titles[i][1],
                 titles[i][0]);
        expect(text, LABELS);
    }
    expect(NAMES_FIRST, LABELS);
    expect("Anna,201\n", "201=Anna");
    expect("201 Room 201\n202  Ben\n", "201=Room 201 202=Ben");
    expect("030 5550101\n201\n", "?");
    expect("氏名,内線\nAnna,２０１\nBen,２０２\n", LABELS);
    expect("Room 1,b-201\nRoom 2,b-202\n", "b-201=Room 1 b-202=Room 2");
    expect("ANNA,201\nBEN,202\n", "201=ANNA 202=BEN");
}

Test(staff_lists, headings_and_a_second_row_of_titles_are_no_phones)
{
    expect("Phone list 2027\n\nSetor,Ramal\n" NAMES_FIRST, LABELS);
    expect("Staff,Contact\nName,Extension\n" NAMES_FIRST, LABELS);
    expect("Name,Extension\nNome,Ramal\n" NAMES_FIRST, LABELS);
    expect("Equipe,Contato\nSetor,Ramal\n" NAMES_FIRST, LABELS);
    expect("Ramal,Setor\n201,Anna\n202,Ben\nTotal,2\n", LABELS " !no_phone");
}

Test(staff_lists, titles_choose_the_columns_only_as_a_whole)
{
    expect("Company,Employee,Extension\nAcme,Anna,201\nAcme,Ben,202\n", LABELS);
    expect("Extension,Who,Manager Name\n201,Anna,Dan\n", "?value-column 2 3 2,3");
    expect("Bureau;Nom;Poste\n11;Anna;201\n12;Ben;202\n", LABELS);
    expect("Extension,Name,Forward to\n201,Anna,300\n202,Ben,Voicemail\n", LABELS);
}

Test(staff_lists, row_numbers_addresses_and_outside_numbers_are_no_labels)
{
    expect("No.,Setor,Ramal,Cel,Mail\n1,Anna,201,0171 5550101,a@a.example\n"
           "2,Ben,202,0171 5550102,b@a.example\n",
           LABELS);
    expect("Extension,DID\n201,030 5550101\n", "?value-column 2");
    expect("Durchwahl;Umleitung\n201;300\n", "?value-column 2");
    expect("Extension,Room\n201,11\n202,12\n", "201=11 202=12");
}

Test(staff_lists, logins_and_codes_do_not_compete_with_extensions_under_a_phone_title)
{
    expect("Name,Phone,Login\nAnna,201,aberg\nBen,202,blind\n", LABELS);
    expect("Name,Number,Model\nAnna,201,T46S\nBen,202,T54W\n", LABELS);
    expect("Name;Telefon;Kostenstelle\nAnna;201;K100\nBen;202;K200\n", LABELS);
}

Test(staff_lists, several_columns_that_fit_cause_a_question)
{
    expect("11,Anna,201\n12,Ben,202\n", "?key-column 1 3");
    expect("Employee ID,Name,Line\n1001,Anna,201\n", "?key-column 1 3");
    expect("Name,Apparat,Mobil\nAnna,lobby,0171 5550101\n", "?key-column 2 3");
    expect("Mobil,Name,Apparat\n0171 5550101,Anna,lobby\n", "?key-column 1 3");
    expect("Name,Pers.-Nr.,Apparat\nAnna,7453,lobby\nBen,2393,bar\n", "?key-column 2 3");
    expect("Lfd. Nr.,Name,Apparat\n1,Anna,lobby\n2,Ben,bar\n", "?key-column 1 3");
    expect("lobby,101\nbar,102\n", "?key-column 1 2");
    expect("First name,Last name,Ext.\nAnna,Example,201\n", "?value-column 1 2 1,2");
    expect("Extension,Room,Type\n201,11,Double\n", "?value-column 2 3 2,3");
    expect("front-desk,Lobby\nbar,Bar\n", "?keys as-is");
    expect("Name,Extension\nAnna,201.0\nBen,202.0\n", "?keys as-is");
}

Test(staff_lists,
     stored_labels_settle_a_choice_and_question_a_title_that_contradicts_them)
{
    store(0, "201", "Anna");
    store(1, "202", "Ben");
    expect("11,Anna,Sales,201\n12,Ben,Stock,202\n", LABELS);
    expect("Room,Name,Ext\n201,Anna,11\n202,Ben,12\n", "?key-column 3 1");
    store(0, "201", "Anna Example");
    store(1, "202", "Ben Sample");
    expect("Last name,First name,Ext\nExample,Anna,201\nSample,Ben,202\nRoe,Cy,203\n",
           "201=Anna Example 202=Ben Sample 203=Cy Roe");
    store(0, "lobby", "101");
    store(1, "bar", "102");
    expect("lobby,101\nbar,102\n", "lobby=101 bar=102");
}

Test(staff_lists, totals_and_placeholders_are_left_out_and_do_not_stop_deletions)
{
    options.replace = true;
    expect("Name,Extension\n" NAMES_FIRST "Total,2\n", LABELS " !no_phone");
    expect("Name,Extension\n" NAMES_FIRST "Total,403\n", LABELS " !no_phone");
    expect("Name,Extension\n" NAMES_FIRST "Total staff,2\n", LABELS " !no_phone");
    expect("Extension,Name\n201,Anna\n202,Ben\nAnzahl,2\n", LABELS " !no_phone");
    expect("Name,Extension\nCleo,n/a\n" NAMES_FIRST "Dan,-\n", LABELS " !no_phone");
    expect("Suma,200\n" NAMES_FIRST "Total Quality,203\n",
           "200=Suma " LABELS " 203=Total Quality");
    options.key = "1";
    expect("201,Anna\n202,Ben\nTotal,2\n", LABELS " !no_phone");
    options.keys = "as-is";
    expect("201,Anna\n202,Ben\nTotal,Fuel\n", LABELS " Total=Fuel");
}

Test(staff_lists, a_mark_before_an_extension_is_dropped_unless_it_is_part_of_the_name)
{
    expect("Anna,x201\nBen,Ext. 202\n", LABELS);
    expect("Name;Durchwahl\nAnna;-201\nBen;- 202\n", LABELS);
    expect("ext200,Cy\n201,Anna\n202,Ben\n", "ext200=Cy " LABELS);
    store(0, "x201", "Old");
    store(1, "202", "Old");
    expect("x201,Anna\nx202,Ben\n", "x201=Anna 202=Ben");
}

Test(staff_lists, the_title_value_names_the_labels_even_if_they_are_long_numbers)
{
    expect("key,Department,value\n201,Sales,4711001\n202,Stock,4711002\n",
           "201=4711001 202=4711002");
    expect("key,value\n201,4711001\n202,4711002\n", "201=4711001 202=4711002");
}

Test(staff_lists, the_stored_labels_of_phones_named_like_x201_decide_too)
{
    store(0, "x201", "4711001");
    store(1, "x202", "4711002");
    expect("Extension,Kostenstelle,Team\nx201,4711001,Sales\nx202,4711002,Stock\n",
           "x201=4711001 x202=4711002");
}

Test(staff_lists, a_named_phone_in_the_first_row_is_no_header)
{
    expect("Lobby,Room 1\n201,Anna\n202,Ben\n", "Lobby=Room 1 " LABELS);
    store(0, "Lobby", "Cleo");
    options.value = "1";
    expect("Cleo,Lobby\n" NAMES_FIRST, "Lobby=Cleo " LABELS);
}
