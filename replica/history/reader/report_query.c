#include "replica/history/reader/report_query.h"

#include "common/base/minmax.h"

bool report_query_add(void *arg, const struct event *event)
{
    struct report_query *q = arg;
    struct event keyless;

    if (q->period != 0 && event->period != q->period)
        return true;
    if (q->sums_keys && event->of.len > 0) {
        keyless = *event;
        keyless.of.len = 0;
        keyless.max = 0;
        event = &keyless;
    }
    q->out_of_memory = !report_add(&q->report, event);
    return !q->out_of_memory;
}

static enum err read_from(struct report_query *q, const struct history_range *range,
                          uint64_t since_ms)
{
    const struct history_filter *filter = &q->events.history.filter;
    const enum calendar_unit by = q->report.by;

    report_clear(&q->report);
    q->report =
        (struct report){.by = by,
                        .since_ms = filter->since_ms,
                        .until_ms = filter->has_until ? filter->until_ms : UINT64_MAX};
    q->events.history.blocks_since_ms = since_ms;
    event_query_rewind(&q->events);
    return event_query_read(&q->events, range);
}

/* Returns true if the segments that were skipped may change the rows. */
static bool lacks_context(const struct report_query *q)
{
    return event_query_lacks_context(&q->events, q->report.since_ms) ||
           (q->events.history.skipped_until_ms != 0 &&
            report_lacks_acquisition(&q->report));
}

static enum err finish(struct report_query *q, uint64_t now_ms)
{
    const enum err err = q->out_of_memory
                             ? ERR_MEMORY
                             : report_finish(&q->report, q->events.first_ms,
                                             max_u64(q->events.last_ms, now_ms));

    if (err == ERR_MEMORY)
        history_host_error(&q->events.history.host, "out of memory");
    return err;
}

enum err report_query_run(struct report_query *q, const char *name,
                          struct history_range range, uint64_t now_ms)
{
    struct event_query *events = &q->events;
    enum err err;

    /* Without `since` the range is all time: a partial first row must not pass unnoticed. */
    events->history.filter.has_since = true;
    events->decoder.filter.name = name;
    err = read_from(q, &range, q->needed_since_ms);
    if (err == ERR_OK && !q->out_of_memory && lacks_context(q))
        err = read_from(q, &range, 0);
    events->decoder.kinds = 1U << EVENT_LIMIT;
    range = (struct history_range){.limit = events->history.at.lsn};
    while (err == ERR_OK && (err = finish(q, now_ms)) == ERR_AGAIN) {
        event_query_rewind(events);
        err = event_query_read(events, &range);
    }
    return err;
}
