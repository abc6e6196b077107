#include "replica/history/stay_calls.h"

#include <stdlib.h>

#include "common/base/minmax.h"
#include "common/rules/quota_names.h"
#include "replica/history/table_hash.h"

/* The legs of a call are answered and hung up together, but each is timed and counted separately. */
enum { LEG_GAP_MS = 1000, LEG_DIFFERENCE_S = 1 };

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

static uint64_t distance(uint64_t a, uint64_t b)
{
    return max_u64(a, b) - min_u64(a, b);
}

static void mark_legs(struct stay_calls *calls, struct stay_call *call,
                      const struct event *count, uint32_t seconds)
{
    const bool is_minutes =
        slice_equals((struct slice){count->name.bytes, count->name.len}, MINUTES_QUOTA);
    const bool is_pair = calls->last.call != NULL &&
                         calls->last.is_minutes != is_minutes &&
                         distance(calls->last.time_ms, count->counted_ms) <= LEG_GAP_MS &&
                         distance(calls->last.seconds, seconds) <= LEG_DIFFERENCE_S;

    if (is_pair && calls->last.call != call)
        calls->last.call->may_be_leg = call->may_be_leg = true;
    calls->last.call = is_pair && calls->last.call == call ? NULL : call;
    calls->last.time_ms = count->counted_ms;
    calls->last.seconds = seconds;
    calls->last.is_minutes = is_minutes;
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
    calls->last.call = NULL;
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
