/* tests/unit/replica/history/test_merged_logs.c: Tests what a join writes about a former log. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "common/rules/stay_note.h"
#include "replica/history/carried_event.h"
#include "replica/history/unmerged.h"

#define NOW_MS UINT64_C(1700000000000)

static char record[TEXT_MAX_BYTES];

static struct event carried(struct event event)
{
    const struct op op = {.component = COMPONENT_LIMITS,
                          .kind = OP_PUT,
                          .value = 1,
                          .text = record,
                          .text_len = carried_event_write(&event, record)};
    struct event read = {0};

    cr_assert(carried_event_read(&op, &read));
    return read;
}

Test(merged_logs, a_correction_has_the_documented_encoding)
{
    static const char expected[] = "\0\0\1\x0c\2"
                                   "\1\x64\x09\x0e\5\x7f"
                                   "0123456789abcdef"
                                   "paid";
    struct event event = {.kind = EVENT_QUOTA,
                          .change = EVENT_CORRECT,
                          .counted_ms = 100,
                          .amount = -5,
                          .max = 7,
                          .period = 5,
                          .ends_ms = 127,
                          .text = phone_text("paid")};

    for (size_t i = 0; i < ID_BYTES; i++)
        event.id.byte[i] = (uint8_t) "0123456789abcdef"[i];
    event = carried(event);
    cr_assert_arr_eq(record, expected, sizeof expected - 1);
    cr_assert(event_time_ms(&event) == 100 && event.amount == -5 && event.text.len == 4);
}

Test(merged_logs, the_longest_note_of_a_stay_loses_only_its_idempotency_key)
{
    struct stay_note note = {.state = STAY_CLOSED,
                             .n = 1000,
                             .from_ms = NOW_MS - 1,
                             .at_ms = NOW_MS,
                             .amount = {INT32_MAX, INT32_MAX, INT32_MAX},
                             .key = PHONE_NOTE_NUMBER_MAX,
                             .other = {{.per = PER_DAY, .amount = 3}}};
    char text[PHONE_NOTE_SIZE], after[PHONE_NOTE_SIZE];
    struct event event = {
        .kind = EVENT_NOTE, .change = EVENT_REMEMBER, .counted_ms = NOW_MS};

    memset(note.quota.name, 'q', NAME_MAX_BYTES);
    memset(note.by, 'b', 24);
    event.text = stay_note_format(&note, text);
    cr_assert_geq(event.text.len, TEXT_MAX_BYTES - 10);
    note = stay_note_parse(carried(event).text);
    note.key = PHONE_NOTE_NUMBER_MAX;
    cr_assert_str_eq(stay_note_format(&note, after).bytes, text);
}

/* Fetched history and replays deliver old blocks after newer ones. */
Test(merged_logs, a_forgotten_gap_stays_forgotten_in_any_order_of_blocks)
{
    static const char key[] = UNMERGED_NOTE "\0log-1", value[] = "left since=1 until=2";
    struct op op = {.component = COMPONENT_NOTES,
                    .kind = OP_PUT,
                    .key = key,
                    .key_len = sizeof key - 1,
                    .text = value,
                    .text_len = sizeof value - 1,
                    .before = 1},
              forget = op;
    struct unmerged_notes notes = {0};

    forget.text_len = 0;
    forget.before = 2;
    cr_assert(unmerged_apply(&notes, &op));
    cr_assert_eq(notes.note[0].gap.cause, UNMERGED_LEFT);
    cr_assert(unmerged_apply(&notes, &forget) && unmerged_apply(&notes, &op));
    cr_assert(notes.count == 1 && notes.note[0].gap.cause == UNMERGED_NONE);
    free(notes.note);
}
