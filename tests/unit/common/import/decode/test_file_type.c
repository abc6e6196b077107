/* tests/unit/common/import/decode/test_file_type.c: Tests recognizing files that cannot
 * be imported. */
#include <criterion/criterion.h>
#include <string.h>

#include "common/import/decode/file_type.h"

Test(file_type, a_file_that_is_not_a_list_is_named_for_what_it_is)
{
    static const char *const cases[][2] = {
        {"\xd0\xcf\x11\xe0\xa1", "workbook"},
        {"SQLite format 3", "sqlite3 -csv"},
        {"\x1f\x8b\x08", "compressed"},
        {"\n<!DOCTYPE html>", "error page"},
        {"<h1>Bad Gateway</h1>", "error page"},
        {"<?xml version=\"1.0\"?>\n<YealinkIPPhoneDirectory>", "XML phone book"},
        {"<AddressBook><Contact>", "CSV or vCard"},
        {"<?xml version=\"1.0\"?><Error><Key>phonebook.xml</Key>", "error page"},
        {"{\n  \"message\": \"Not Found\"}", "JSON"},
        {"PRAGMA foreign_keys=OFF;\n", "SQL dump"},
        {"\1\2\3\4\5\6\7\1\2\3", "not a text file"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *what = file_type_check(cases[i][0], strlen(cases[i][0]));

        cr_expect(what != NULL && strstr(what, cases[i][1]) != NULL, "case %zu", i);
    }
}

Test(file_type, keys_that_start_like_such_a_file_are_accepted)
{
    static const char *const lists[] = {"", "<sip:201@pbx>,1", "<0305550101>",
                                        "[sales],1", "PK,1"};

    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
        cr_expect_null(file_type_check(lists[i], strlen(lists[i])), "%s", lists[i]);
}
