/* tests/unit/common/request/test_call_details.c: The tag of a metered call, and what it keeps when it is full. */
#include <criterion/criterion.h>
#include <string.h>

#include "common/request/call_details.h"

#define ID      "1798800000.42"
#define LONG_ID "pbx-frankfurt.example.com-" ID

static const struct {
    const char *option, *tag;
    const char *route, *call_id, *number; /* as the tag is read */
} cases[] = {
    {"125/0301234/" ID, "125s id=" ID " to=0301234", "", ID, "0301234"},
    {"125/0301234/[abroad]" ID, "125s id=[abroad]" ID " to=0301234", "abroad", ID,
     "0301234"},
    {"1//[a-z.0_9#3]x", "1s id=[a-z.0_9#3]x", "a-z.0_9#3", "x", ""},
    /* Without a system name, the longest route leaves space for 15 digits. */
    {"86400/123456789012345/[international-pr]1798800000.999999",
     "86400s id=[international-pr]1798800000.999999 to=123456789012345",
     "international-pr", "1798800000.999999", "123456789012345"},
    /* The id loses its start first, and then the number its end. */
    {"125/0301234/[abroad]" LONG_ID,
     "125s id=[abroad]..frankfurt.example.com-" ID " to=0301234", "abroad",
     "..frankfurt.example.com-" ID, "0301234"},
    {"125/123456789012345/[international-pr]" LONG_ID,
     "125s id=[international-pr]..mple.com-" ID " to=12345678..", "international-pr",
     "..mple.com-" ID, "12345678.."},
    {"4294967295/123456789012345/[international-pr]" LONG_ID,
     "4294967295s id=[international-pr]..mple.com-" ID " to=1..", "international-pr",
     "..mple.com-" ID, "1.."},
    /* Any other text in brackets is a part of the id. */
    {"1//[]x", "1s id=[]x", "", "[]x", ""},
    {"1//[Abroad]x", "1s id=[Abroad]x", "", "[Abroad]x", ""},
    {"1//[international-pre]x", "1s id=[international-pre]x", "", "[international-pre]x",
     ""},
    {"1//[abroad", "1s id=[abroad", "", "[abroad", ""},
    {"1/2/[abroad]", "1s id=[abroad] to=2", "", "[abroad]", "2"},
    {"1//x[abroad]y", "1s id=x[abroad]y", "", "x[abroad]y", ""},
};

Test(call_details, an_option_gives_its_tag_and_the_tag_its_details)
{
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char tag[TAG_MAX_BYTES + 1] = "";
        const uint8_t len =
            call_details_to_tag(cases[i].option, strlen(cases[i].option), tag);
        struct call_details call;

        cr_expect(slice_equals((struct slice){tag, len}, cases[i].tag), "%s gives %s",
                  cases[i].option, tag);
        cr_assert(call_details_parse(tag, len, &call), "%s", tag);
        cr_expect(slice_equals(call.route, cases[i].route) &&
                      slice_equals(call.call_id, cases[i].call_id) &&
                      slice_equals(call.number, cases[i].number),
                  "%s", tag);
    }
}

Test(call_details, a_route_that_version_0_9_0_has_cut_is_no_route)
{
    static const char tag[] = "125s id=..al-pr]" ID " to=123456789012345678901234567890";
    struct call_details call;

    cr_assert(call_details_parse(tag, strlen(tag), &call));
    cr_expect_eq(call.route.len, 0);
    cr_expect_eq(call_details_created_s(&call), 1798800000);
}
