#include "replica/history/stay_calls.h"

#include <stdlib.h>

#include "common/base/minmax.h"
#include "common/rules/quota_names.h"
#include "replica/history/table_hash.h"

struct hashed_call {
    struct stay_call call;
    UT_hash_handle hh;
};

static struct stay_call *find_or_add(struct stay_calls *calls, struct slice id)
{
    struct hashed_call *item;

    HASH_FIND(hh, calls->table, id.at, (unsigned)id.len, item);
    if (item != NULL)
        return &item->call;
    item = calloc(1, sizeof *item);
    if (item == NULL)
        return NULL;
    memcpy(item->call.id, id.at, id.len);
    HASH_ADD_KEYPTR(hh, calls->table, item->call.id, (unsigned)id.len, item);
    if (item->hh.tbl == NULL) {
        free(item);
        return NULL;
    }
    item->call.next = calls->list;
    calls->list = &item->call;
    return &item->call;
}

/* Returns whether two counts may be the credit and the minutes of the same conversation. */
static bool may_be_pair(const struct stay_count *a, const struct stay_count *b)
{
    return a->call != NULL && a->is_minutes != b->is_minutes &&
           a->start_ms <= b->end_ms && b->start_ms <= a->end_ms;
}

static void mark_legs(struct stay_calls *calls, struct stay_call *call,
                      const struct event *event, uint32_t seconds)
{
    const uint64_t duration_ms = max_u64(seconds, 1) * 1000;
    const struct stay_count count = {
        .call = call,
        .start_ms = event->counted_ms - min_u64(duration_ms, event->counted_ms),
        .end_ms = event->counted_ms,
        .is_minutes = slice_equals((struct slice){event->name.bytes, event->name.len},
                                   MINUTES_QUOTA)};

    for (size_t i = 0; i < STAY_UNMATCHED_MAX; i++)
        if (calls->unmatched[i].call == call &&
            may_be_pair(&calls->unmatched[i], &count)) {
            calls->unmatched[i].call = NULL;
            return;
        }
    for (size_t i = 0; i < STAY_UNMATCHED_MAX; i++)
        if (may_be_pair(&calls->unmatched[i], &count))
            calls->unmatched[i].call->may_be_leg = call->may_be_leg = true;
    calls->unmatched[calls->next_slot++ % STAY_UNMATCHED_MAX] = count;
}

struct stay_call *stay_calls_add(struct stay_calls *calls, const struct event *count)
{
    struct call_details details;
    struct stay_call *call;

    if (!call_details_parse(count->text.bytes, count->text.len, &details) ||
        details.call_id.len == 0)
        return find_or_add(calls, (struct slice){"", 0});
    call = find_or_add(calls, call_details_id_end(&details));
    if (call != NULL)
        mark_legs(calls, call, count, details.seconds);
    return call;
}

void stay_calls_separate(struct stay_calls *calls)
{
    memset(calls->unmatched, 0, sizeof calls->unmatched);
}

void stay_calls_clear(struct stay_calls *calls)
{
    struct hashed_call *item = calls->table, *next;

    HASH_CLEAR(hh, calls->table);
    for (; item != NULL; item = next) {
        next = item->hh.next;
        free(item);
    }
    *calls = (struct stay_calls){0};
}
