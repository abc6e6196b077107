#include "replica/history/stay_calls.h"

#include <stdlib.h>
#include <utlist.h>

#include "common/base/minmax.h"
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
    item->call.span =
        (struct stay_span){.start_ms = UINT64_MAX, .first_terms = calls->terms};
    item->call.next = calls->list;
    calls->list = &item->call;
    return &item->call;
}

static void extend(struct stay_span *span, struct stay_span other)
{
    span->start_ms = min_u64(span->start_ms, other.start_ms);
    span->end_ms = max_u64(span->end_ms, other.end_ms);
    span->first_terms = min_u64(span->first_terms, other.first_terms);
    span->last_terms = max_u64(span->last_terms, other.last_terms);
}

bool stay_span_merge(struct stay_span *span, struct stay_span other)
{
    if (other.start_ms > span->end_ms || span->start_ms > other.end_ms ||
        other.first_terms > span->last_terms || span->first_terms > other.last_terms)
        return false;
    extend(span, other);
    return true;
}

/* A call is counted when it ends. */
static struct stay_span span_of(const struct event *count, uint32_t seconds,
                                uint64_t terms)
{
    const uint64_t duration_ms = min_u64(max_u64(seconds, 1) * 1000, count->counted_ms);

    return (struct stay_span){count->counted_ms - duration_ms, count->counted_ms, terms,
                              terms};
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
        extend(&call->span, span_of(count, details.seconds, calls->terms));
    return call;
}

void stay_calls_separate(struct stay_calls *calls)
{
    calls->terms++;
}

static int compare_starts(const struct stay_call *a, const struct stay_call *b)
{
    if (a->span.first_terms != b->span.first_terms)
        return a->span.first_terms < b->span.first_terms ? -1 : 1;
    return (a->span.start_ms > b->span.start_ms) - (a->span.start_ms < b->span.start_ms);
}

void stay_calls_sort(struct stay_calls *calls)
{
    LL_SORT(calls->list, compare_starts);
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
