/* tests/fuzz/fuzz_call_note.c: Parses each line of the input as the key and the value of a note
 * TALLY_call. A note that fits must read back the same. The notes must then correct a count without
 * doubling it, and without giving credit more than it was charged. */
#include <assert.h>
#include <string.h>

#include "common/base/minmax.h"
#include "replica/engine/core/quotas/quota_record.h"
#include "replica/history/call_corrections.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { LINES_MAX = 16, CHARGED = 3 };

static void check_round_trip(struct slice key, const struct call_note *note)
{
    char value[PHONE_NOTE_SIZE], text[CALL_KEY_SIZE];
    struct call_note again;

    assert(slice_equals(key, call_key_format(note->key, text)));
    if (call_note_format(note, value) > TEXT_MAX_BYTES)
        return;
    assert(call_note_parse(key, phone_text(value), &again));
    assert(call_note_has_same_effect(note, &again) && note->refund == again.refund);
    assert(strcmp(note->phone, again.phone) == 0 && note->time_ms == again.time_ms &&
           strcmp(note->quota, again.quota) == 0 && note->period == again.period &&
           strcmp(note->reason, again.reason) == 0);
}

static bool check_count(void *delivered, const struct event *event)
{
    if (event->correction != NULL && event->correction->original == NULL)
        return true;
    assert(event->amount >= 0 && event->amount <= CHARGED);
    assert(++*(unsigned *)delivered == 1);
    return true;
}

static void correct_credit(const json_t *notes)
{
    const struct event count = {.kind = EVENT_QUOTA,
                                .name = phone_text("prepaid"),
                                .of = phone_text("201"),
                                .text = phone_text("125s id=1798800000.42"),
                                .amount = CHARGED,
                                .period = QUOTA_ENDLESS,
                                .counted_ms = UINT64_C(1798800000000),
                                .is_dated = true};
    struct call_corrections *set =
        call_corrections_new(notes, &(struct note_filter){.name = NULL});
    unsigned delivered = 0;

    assert(call_corrections_deliver(set, &count, check_count, &delivered));
    assert(call_corrections_each_added(set, check_count, &delivered) && delivered == 1);
    call_corrections_free(set);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice rest = {(const char *)data, size};
    json_t *notes = json_array();

    for (size_t lines = 0; rest.len > 0 && lines < LINES_MAX; lines++) {
        const struct slice line = {rest.at, slice_find(rest, "\n")},
                           key = {line.at, slice_find(line, " ")},
                           value = slice_from(line, min_u64(key.len + 1, line.len));
        const struct msg_text text = {value.at,
                                      (uint8_t)min_u64(value.len, TEXT_MAX_BYTES)};
        struct call_note note;

        if (call_note_parse(key, text, &note)) {
            check_round_trip(key, &note);
            json_array_append_new(notes,
                                  json_pack("{s:s%, s:s%}", "of", key.at, key.len,
                                            "value", text.bytes, (size_t)text.len));
        }
        rest = slice_from(rest, min_u64(line.len + 1, rest.len));
    }
    correct_credit(notes);
    json_decref(notes);
    return 0;
}
