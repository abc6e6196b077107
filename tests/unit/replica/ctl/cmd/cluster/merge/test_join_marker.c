/* Tests of the file that holds a merge's options and its progress through the counters. */
#include <criterion/criterion.h>
#include <string.h>

#include "replica/ctl/cmd/cluster/merge/join_marker.h"

Test(join_marker, only_a_marker_without_options_is_short_enough_for_0_8_0)
{
    static const struct join_marker markers[] = {
        {.last_counter = ""},
        {.last_counter = "hits"},
        {.options.prefix = "b-"},
        {.options.archive_since_ms = 1},
        {.options = {.prefix = "b-", .has_keep = true}},
        {"hits", {"b-", true, "office, night desk", 1798800000000}}};

    for (size_t i = 0; i < sizeof markers / sizeof *markers; i++) {
        char text[JOIN_MARKER_TEXT_SIZE];
        const size_t len = join_marker_format(&markers[i], text);
        struct join_marker parsed;

        cr_expect(i < 2 ? strcmp(text, markers[i].last_counter) == 0
                        : len > NAME_MAX_BYTES,
                  "%s", text);
        cr_assert(join_marker_parse(text, len, &parsed), "%s", text);
        cr_expect_str_eq(parsed.last_counter, markers[i].last_counter);
        cr_expect_str_eq(parsed.options.prefix, markers[i].options.prefix);
        cr_expect_eq(parsed.options.has_keep, markers[i].options.has_keep);
        cr_expect_str_eq(parsed.options.keep, markers[i].options.keep);
        cr_expect_eq(parsed.options.archive_since_ms,
                     markers[i].options.archive_since_ms);
    }
}

Test(join_marker, an_unknown_option_is_refused)
{
    char text[JOIN_MARKER_TEXT_SIZE];
    struct join_marker marker = {.options.prefix = "b-"};
    const size_t len = join_marker_format(&marker, text);

    memcpy(text + len, " x=1", sizeof " x=1");
    cr_expect_not(join_marker_parse(text, strlen(text), &marker));
}
