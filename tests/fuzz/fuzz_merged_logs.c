/* tests/fuzz/fuzz_merged_logs.c: Fuzzes the parsers of carried events and of the notes about
 * unmerged usage. What they accept must survive being written and parsed again. */
#include <assert.h>
#include <string.h>

#include "replica/history/carried_event.h"
#include "replica/history/unmerged.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_event(struct msg_text text)
{
    struct op op = {.component = COMPONENT_LIMITS,
                    .kind = OP_PUT,
                    .value = 1,
                    .text = text.bytes,
                    .text_len = text.len};
    struct event first = {0}, second = {0};
    char record[TEXT_MAX_BYTES];
    bool is_valid;

    if (!carried_event_read(&op, &first))
        return;
    op.text = record;
    op.text_len = carried_event_write(&first, record);
    is_valid = carried_event_read(&op, &second);
    assert(is_valid && first.change == second.change &&
           first.counted_ms == second.counted_ms && first.amount == second.amount &&
           first.period == second.period && first.text.len == second.text.len);
}

static void check_gap(struct msg_text text)
{
    char value[PHONE_NOTE_SIZE];
    const struct unmerged_gap first = unmerged_parse(text),
                              second = unmerged_parse(unmerged_format(&first, value));

    assert(first.cause == second.cause);
    assert(first.cause == UNMERGED_NONE ||
           (first.since_ms == second.since_ms && first.until_ms == second.until_ms &&
            strcmp(first.quota, second.quota) == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct msg_text text = {(const char *)data, (uint8_t)size};

    if (size <= TEXT_MAX_BYTES) {
        check_event(text);
        check_gap(text);
    }
    return 0;
}
