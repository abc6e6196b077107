/* One hourly report covers all counters and limits, grouped by name. */
#include "server/history/today_response.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "replica/history/reader/report_query.h"
#include "replica/output/json_get.h"
#include "server/history/report_response.h"

#define DAY_MS UINT64_C(86400000)

enum {
    /* An idle limit is listed if it had a call in these days, and in the last segments. */
    IDLE_DAYS = 7,
    IDLE_SEGMENTS = 4,
    NAMES_MAX = 10000, /* of each kind */
};

struct today {
    struct report_result hours;
    json_t *limits, *counters; /* by name */
};

/* ---- reading ---- */

/* A day's report must not read the whole log just because the node has too many slots to list. */
static uint64_t oldest_slot_ms(void *arg)
{
    const struct history_context *c = arg;
    const uint64_t known_ms = json_get_unsigned(c->node, "oldest_slot_ms");

    return known_ms != 0 ? known_ms
                         : c->query.since_ms - min_u64(c->query.since_ms, DAY_MS);
}

static enum err read_today(struct history_context *c, struct today *t)
{
    const struct report_options options = {.selection = history_context_selection(c),
                                           .by = CALENDAR_HOUR,
                                           .grouping = REPORT_BY_NAME,
                                           .oldest_slot_ms = oldest_slot_ms};
    const struct history_node node = history_context_node(c);

    return report_query_run(&options, &node, &t->hours);
}

/* Finds or adds a limit. Returns NULL if out of memory. */
static json_t *limit_named(const struct today *t, const char *name)
{
    if (json_object_get(t->limits, name) == NULL)
        json_object_set_new(t->limits, name,
                            json_pack("{s:s, s:i, s:i, s:i, s:[]}", "name", name, "calls",
                                      0, "peak", 0, "full_seconds", 0, "hours"));
    return json_object_get(t->limits, name);
}

/* The latest call's maximum is the one that the dialplan now uses. */
static bool add_recent_call(void *arg, const struct event *event)
{
    char name[UINT8_MAX + 1];
    json_t *limit;

    if (event->change != EVENT_ACQUIRE)
        return true;
    memcpy(name, event->name.bytes, event->name.len);
    name[event->name.len] = '\0';
    limit = limit_named(arg, name);
    if (event->of.len == 0 && event->max != json_get_number(limit, "max"))
        return json_object_set_new(limit, "max", json_integer(event->max)) == 0;
    return limit != NULL;
}

/* The node forgets an idle limit when it restarts, but the log does not. */
static enum err read_recent_limits(struct history_context *c, struct today *t)
{
    const struct history_range range = history_range_of(c->node);
    const uint64_t since_ms =
        c->query.since_ms - min_u64(c->query.since_ms, IDLE_DAYS * DAY_MS);
    struct event_query q = {.ignores_withdrawals = true, .fn = add_recent_call, .arg = t};
    enum err err;

    history_context_prepare_lookup(c, &q, EVENT_LIMIT);
    q.options.filter.since_ms = since_ms;
    q.options.use_archive = false;
    err = event_query_open(&q);
    if (err == ERR_OK) {
        event_query_rewind(&q,
                           (struct history_span){since_ms, UINT64_MAX, IDLE_SEGMENTS});
        err = event_query_read(&q, &range);
    }
    event_query_close(&q);
    return q.stopped ? ERR_MEMORY : err;
}

/* ---- the response ---- */

static void add_to(json_t *item, const char *member, int64_t amount)
{
    const uint64_t sum = (uint64_t)json_get_number(item, member) + (uint64_t)amount;

    json_integer_set(json_object_get(item, member), (json_int_t)sum);
}

static bool add_limit_hour(const struct today *t, const struct report_row *row)
{
    json_t *limit = limit_named(t, row->key.of);
    const int64_t full_seconds = (int64_t)((row->full_ms + 999) / 1000);

    add_to(limit, "calls", row->calls);
    add_to(limit, "full_seconds", full_seconds);
    if (row->peak > json_get_number(limit, "peak"))
        json_integer_set(json_object_get(limit, "peak"), row->peak);
    return json_array_append_new(json_object_get(limit, "hours"),
                                 json_pack("{s:I, s:I, s:I, s:b}", "start_ms",
                                           (json_int_t)row->key.start_ms, "peak",
                                           (json_int_t)row->peak, "full_seconds",
                                           (json_int_t)full_seconds, "approximate",
                                           row->approximate)) == 0;
}

static bool add_counter_hour(const struct today *t, const struct report_row *row)
{
    const char *name = row->key.of;

    if (row->amount == 0)
        return true;
    if (json_object_get(t->counters, name) == NULL &&
        json_object_set_new(t->counters, name,
                            json_pack("{s:s, s:i}", "name", name, "amount", 0)) != 0)
        return false;
    add_to(json_object_get(t->counters, name), "amount", row->amount);
    return true;
}

struct ranked {
    json_int_t weight;
    json_t *item;
};

static int compare_ranked(const void *left, const void *right)
{
    const struct ranked *a = left, *b = right;

    if (a->weight != b->weight)
        return a->weight > b->weight ? -1 : 1;
    return strcmp(json_get_text(a->item, "name", ""), json_get_text(b->item, "name", ""));
}

/* Returns the items with the highest values of a member, or NULL if out of memory. */
static json_t *rank(json_t *by_name, const char *member)
{
    struct ranked *ranked = calloc(json_object_size(by_name) + 1, sizeof *ranked);
    json_t *list, *item;
    const char *name;
    size_t count = 0;

    if (ranked == NULL)
        return NULL;
    json_object_foreach(by_name, name, item)
    {
        ranked[count++] = (struct ranked){json_get_number(item, member), item};
    }
    qsort(ranked, count, sizeof *ranked, compare_ranked);
    list = json_array();
    for (size_t i = 0; list != NULL && i < min_u64(count, NAMES_MAX); i++)
        if (json_array_append(list, ranked[i].item) != 0) {
            json_decref(list);
            list = NULL;
        }
    free(ranked);
    return list;
}

/* Returns NULL if out of memory. */
static json_t *summarize(struct history_context *c, const struct today *t)
{
    json_t *response;

    for (const struct report_row *row = t->hours.report.rows; row != NULL;
         row = row->hh.next)
        if (!(row->key.kind == EVENT_LIMIT ? add_limit_hour(t, row)
                                           : add_counter_hour(t, row)))
            return NULL;
    response = history_report_calendar(c, c->query.since_ms);
    if (json_object_update_new(response,
                               json_pack("{s:o, s:o}", "limits", rank(t->limits, "calls"),
                                         "counters", rank(t->counters, "amount"))) == 0)
        return response;
    json_decref(response);
    return NULL;
}

json_t *history_today_response(struct history_context *c)
{
    struct today t = {.limits = json_object(), .counters = json_object()};
    struct report day = {.by = CALENDAR_DAY};
    json_t *response;
    enum err err;

    report_find_period(&day, json_get_unsigned(c->node, "time_ms"));
    c->query.has_since = true;
    c->query.since_ms = day.start_ms;
    c->query.by = CALENDAR_HOUR;
    c->query.kinds = 1U << EVENT_COUNTER | 1U << EVENT_LIMIT;
    err = read_today(c, &t);
    if (err == ERR_OK)
        err = read_recent_limits(c, &t);
    response = err == ERR_OK
                   ? history_context_finish(c, &t.hours.completeness, summarize(c, &t))
                   : history_context_read_failed(c, err);
    report_result_clear(&t.hours);
    json_decref(t.limits);
    json_decref(t.counters);
    return response;
}
