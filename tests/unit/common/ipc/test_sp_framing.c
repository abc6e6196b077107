/* tests/unit/common/ipc/test_sp_framing.c: the bytes on the IPC are nngcat's, and those of the first released version. */
#include "common/ipc/sp_framing.h"

#include <criterion/criterion.h>
#include <criterion/parameterized.h>
#include <stdlib.h>
#include <string.h>

#include "tests/lib/golden.h"

/* One end's first bytes: its greeting, if it has one, and a message. */
struct said {
    char name[16];
    enum sp_protocol by, heard_by;
    uint32_t id;
    char content[32];
};

static struct said all_said[] = {
    {"sp-req", SP_REQ, SP_REP, 0x2e5c57ba, "{\"do\":\"status\"}"},
    {"sp-rep", SP_REP, SP_REQ, 0x01234567, "{\"running\":true}"},
    {"sp-pair0", SP_PAIR0, SP_PAIR0, 0, "hello"},
    {"frame-1", SP_LEGACY, SP_REP, 0, "{\"do\":\"get\",\"name\":\"x\"}"},
};

ParameterizedTestParameters(sp, what_others_have_said_is_read_and_written_byte_for_byte)
{
    return cr_make_param_array(struct said, all_said, sizeof all_said / sizeof *all_said);
}

ParameterizedTest(struct said *said, sp,
                  what_others_have_said_is_read_and_written_byte_for_byte)
{
    uint8_t written[SP_GREETING_SIZE + SP_HEADER_MAX + sizeof said->content];
    size_t len, at = 0, content = strlen(said->content);
    uint8_t *golden = golden_read(TESTS_DIR, said->name, &len);
    enum sp_protocol spoken;
    struct sp_header head;

    cr_assert_eq(sp_read_greeting(golden, len, said->heard_by, &spoken), ERR_OK);
    cr_assert_eq(spoken, said->by == SP_LEGACY ? SP_LEGACY : said->heard_by);
    if (said->by != SP_LEGACY) {
        sp_put_greeting(written, said->by);
        at = SP_GREETING_SIZE;
    }
    cr_assert_eq(sp_read_header(golden + at, len - at, spoken, &head), ERR_OK);
    cr_assert_eq(head.id, said->id);
    cr_assert_eq(head.len, content);
    at += sp_put_header(written + at, said->by, said->id, content);
    memcpy(written + at, said->content, content);
    cr_assert_eq(at + content, len);
    cr_assert_eq(memcmp(written, golden, len), 0);
    free(golden);
}

Test(sp, a_greeting_is_told_from_an_old_frame_by_its_fourth_byte)
{
    static const uint8_t greeting[] = {0, 'S', 'P', 0, 0, SP_REQ, 0, 0},
                         frame[] = {0, 'S', 'P', 1};
    enum sp_protocol spoken;

    for (size_t len = 0; len < sizeof frame; len++)
        cr_assert_eq(sp_read_greeting(frame, len, SP_REP, &spoken), ERR_AGAIN);
    cr_assert_eq(sp_read_greeting(frame, sizeof frame, SP_REP, &spoken), ERR_OK);
    cr_assert_eq(spoken, SP_LEGACY);
    for (size_t len = 0; len < sizeof greeting; len++)
        cr_assert_eq(sp_read_greeting(greeting, len, SP_REP, &spoken), ERR_AGAIN);
    cr_assert_eq(sp_read_greeting(greeting, sizeof greeting, SP_REP, &spoken), ERR_OK);
    cr_assert_eq(spoken, SP_REP);
}

Test(sp, only_the_protocol_that_belongs_to_ones_own_is_spoken_with)
{
    static const enum sp_protocol protocols[] = {SP_PAIR0, SP_REQ, SP_REP, 0x11};
    enum sp_protocol spoken;
    uint8_t greeting[SP_GREETING_SIZE];

    for (int own = 0; own < 3; own++)
        for (int other = 0; other < 4; other++) {
            bool match = own == 0 ? other == 0 : own + other == 3;

            sp_put_greeting(greeting, protocols[other]);
            cr_assert_eq(
                sp_read_greeting(greeting, sizeof greeting, protocols[own], &spoken),
                match ? ERR_OK : ERR_MALFORMED, "%d with %d", own, other);
        }
}

Test(sp, what_is_no_message_is_known_by_its_first_wrong_byte)
{
    static const struct {
        uint8_t bytes[SP_HEADER_MAX];
        size_t wrong; /* how many bytes show it */
    } bad[] = {
        {{2}, 1},                                         /* another type */
        {{1, 0, 0, 0, 0, 0, 0, 0, 3}, 9},                 /* no room for an id */
        {{1, 0, 0, 0, 0, 0, 0, 0, 9, 0x7f, 0, 0, 0}, 13}, /* it came through a device */
    };
    struct sp_header head;

    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        for (size_t len = 0; len <= SP_HEADER_MAX; len++)
            cr_assert_eq(sp_read_header(bad[i].bytes, len, SP_REP, &head),
                         len < bad[i].wrong ? ERR_AGAIN : ERR_MALFORMED);
}

Test(sp, no_length_is_too_great_to_be_read)
{
    static const uint8_t huge[] = {1,    0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
                                   0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
    struct sp_header head;

    cr_assert_eq(sp_read_header(huge, sizeof huge, SP_REP, &head), ERR_OK);
    cr_assert_eq(head.len, UINT64_MAX - 4);
    cr_assert_eq(head.id, SP_ID_MAX);
    cr_assert_eq(sp_read_header(huge, 9, SP_PAIR0, &head), ERR_OK);
    cr_assert_eq(head.len, UINT64_MAX);
    cr_assert_eq(sp_read_header(huge + 1, 4, SP_LEGACY, &head), ERR_OK);
    cr_assert_eq(head.len, UINT32_MAX);
}
