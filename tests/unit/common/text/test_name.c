/* tests/unit/common/text/test_name.c: which names and tags may go into the log; and hints at misspelt words. */
#include <criterion/criterion.h>
#include <locale.h>
#include <string.h>

#include "common/text/name.h"
#include "common/text/nearest.h"

Test(name, a_name_is_letters_digits_dots_underscores_and_dashes)
{
    for (unsigned c = 0; c < 256; c++) {
        char name[3] = {'a', (char)c, 'b'};
        bool good = c != 0 && strchr("abcdefghijklmnopqrstuvwxyz"
                                     "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-",
                                     (int)c) != NULL;

        cr_expect_eq(name_valid(name, sizeof name), good, "byte 0x%02x", c);
    }
}

Test(name, a_name_has_1_to_64_bytes)
{
    char name[NAME_MAX_BYTES + 1];

    memset(name, 'n', sizeof name);
    cr_expect_not(name_valid(name, 0));
    cr_expect(name_valid(name, 1));
    cr_expect(name_valid(name, NAME_MAX_BYTES));
    cr_expect_not(name_valid(name, NAME_MAX_BYTES + 1));
}

Test(name, a_tag_is_any_bytes_but_control_bytes)
{
    for (unsigned c = 0; c < 256; c++) {
        char tag[3] = {'a', (char)c, 'b'};

        cr_expect_eq(tag_valid(tag, sizeof tag), c >= 0x20 && c != 0x7f, "byte 0x%02x",
                     c);
    }
}

Test(name, a_tag_has_0_to_64_bytes)
{
    char tag[TAG_MAX_BYTES + 1];

    memset(tag, ' ', sizeof tag);
    cr_expect(tag_valid(tag, 0));
    cr_expect(tag_valid(tag, TAG_MAX_BYTES));
    cr_expect_not(tag_valid(tag, TAG_MAX_BYTES + 1));
}

Test(name, a_text_is_cut_behind_a_whole_character)
{
    const char *text =
        "a\303\244\342\202\254\360\237\230\200"; /* of 1, 2, 3 and 4 bytes */
    static const size_t kept[] = {0, 1, 1, 3, 3, 3, 6, 6, 6, 6, 10, 10};

    for (size_t most = 0; most < sizeof kept / sizeof *kept; most++)
        cr_expect_eq(text_cut(text, strlen(text), most), kept[most], "%zu", most);
    cr_expect_eq(text_cut("\200\200\200\200\200\200", 6, 5), 5, "this is not UTF-8");
}

static const char *hint(const char *word)
{
    static const char *const known[] = {"status", "get", "counters", "checkpoint", "log"};
    struct nearest near = nearest_to(word);

    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        nearest_try(&near, known[i]);
    return near.best != NULL ? near.best : "";
}

Test(nearest, a_slip_of_the_keyboard_finds_the_word)
{
    cr_expect_str_eq(hint("sttaus"), "status", "two letters swapped");
    cr_expect_str_eq(hint("statuss"), "status", "one too many");
    cr_expect_str_eq(hint("stats"), "status", "one too few");
    cr_expect_str_eq(hint("ststus"), "status", "one changed");
    cr_expect_str_eq(hint("chekpiont"), "checkpoint");
    cr_expect_str_eq(hint("lgo"), "log");
    cr_expect_str_eq(hint("log"), "log");
}

Test(nearest, a_word_like_none_gets_no_hint)
{
    char longer[NEAREST_WORD_MAX + 2];

    cr_expect_str_eq(hint("frobnicate"), "");
    cr_expect_str_eq(hint("x"), "");
    cr_expect_str_eq(hint(""), "");
    memset(longer, 'a', sizeof longer - 1);
    longer[sizeof longer - 1] = '\0';
    cr_expect_str_eq(hint(longer), "");
}

static void assert_tag(const char *text, const char *expected)
{
    char tag[TAG_MAX_BYTES];
    size_t len = tag_write(text, strlen(text), tag);

    cr_expect_eq(len, strlen(expected), "%s: %zu bytes", text, len);
    cr_expect_arr_eq(tag, expected, len, "%s", text);
    cr_expect(tag_valid(tag, len));
}

#define SIXTY "123456789012345678901234567890123456789012345678901234567890"

Test(tag, any_text_becomes_one)
{
    assert_tag("", "");
    assert_tag("Ann", "Ann");
    assert_tag("a\tb\x1b\x7f", "a b  ");
    assert_tag(SIXTY "1234", SIXTY "1234");
    assert_tag(SIXTY "12345", SIXTY "1234");
    assert_tag(SIXTY "12\xc3\xa4", SIXTY "12\xc3\xa4");
    assert_tag(SIXTY "123\xc3\xa4", SIXTY "123");
    assert_tag(SIXTY "1\xf0\x9f\x98\x80", SIXTY "1");
    assert_tag(SIXTY "\xf0\x9f\x98\x80!", SIXTY "\xf0\x9f\x98\x80");
    assert_tag(SIXTY "\x80\x80\x80\x80\x80", SIXTY "\x80\x80\x80\x80");
}
