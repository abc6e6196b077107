/* tests/fuzz/fuzz_merged_logs.c: Fuzzes the parsers of carried events, of the notes about
 * unmerged usage, and of a former log's marker. What they accept must survive being written and
 * parsed again. The input is also compared as the inventory of an inviting node, and as its list of
 * current prefixes. */
#include <assert.h>
#include <string.h>

#include "replica/ctl/cmd/cluster/merge/comparison.h"
#include "replica/ctl/cmd/cluster/merge/join_marker.h"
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

static void check_marker(const char *bytes, size_t len)
{
    char text[JOIN_MARKER_TEXT_SIZE];
    struct join_marker marker;

    if (join_marker_parse(bytes, len, &marker))
        assert(join_marker_format(&marker, text) == len);
}

static void compare_inventory(const char *bytes, size_t len)
{
    json_t *cluster = json_loadb(bytes, len, 0, NULL), *own;
    struct site_phones phones = {.country = 49};
    struct used_prefixes used = {0};
    char free_prefix[SITE_PREFIX_SIZE];
    size_t shared = 0;

    if (cluster == NULL)
        return;
    own = json_pack("{s:{s:b}, s:{s:i, s:[i, i], s:i}}", "limit", "trunk1", 1, "settings",
                    "country", 49, "utc_offsets", 60, 120, "keep_ms", 3600000);
    site_phones_add(&phones, phone_text("201"));
    used_prefixes_add_lists(&used, cluster, cluster);
    comparison_print(&(struct comparison){own, cluster, &phones, &used, "b-", "b-"},
                     &shared);
    assert(shared == 0 || json_object_size(json_object_get(cluster, "phone")) > 0);
    used_prefixes_find_free(&used, &phones, free_prefix);
    assert(site_prefix_valid(free_prefix) &&
           json_object_get(json_object_get(cluster, "prefix"), free_prefix) == NULL);
    used_prefixes_clear(&used);
    site_phones_clear(&phones);
    json_decref(own);
    json_decref(cluster);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct msg_text text = {(const char *)data, (uint8_t)size};

    if (size <= TEXT_MAX_BYTES) {
        check_event(text);
        check_gap(text);
    }
    check_marker(text.bytes, size);
    compare_inventory(text.bytes, size);
    return 0;
}
