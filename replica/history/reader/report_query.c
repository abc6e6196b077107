#include "replica/history/reader/report_query.h"

#include "common/base/minmax.h"

bool report_query_has_too_many_rows(const struct report_query *q)
{
    return q->max_rows > 0 &&
           (q->events.stopped || HASH_COUNT(q->report.rows) > q->max_rows);
}

static bool add_event(void *arg, const struct event *event)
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
    return !q->out_of_memory && !report_query_has_too_many_rows(q);
}

enum err report_query_open(struct report_query *q)
{
    struct event_query *events = &q->events;

    /* Without `since` the range is all time: a partial first row must not pass unnoticed. */
    events->options.filter.has_since = true;
    /* A slot or a withdrawal that is logged outside the range can affect its rows. */
    events->unfiltered = true;
    events->fn = add_event;
    events->arg = q;
    return event_query_open(events);
}

void report_query_close(struct report_query *q)
{
    report_clear(&q->report);
    event_query_close(&q->events);
}

static enum err read_span(struct report_query *q, const struct history_range *range,
                          struct history_span span)
{
    const struct history_span requested = history_default_span(q->events.history);
    const enum calendar_unit by = q->report.by;

    report_clear(&q->report);
    q->report = (struct report){
        .by = by, .since_ms = requested.since_ms, .until_ms = requested.until_ms};
    event_query_rewind(&q->events, span);
    return event_query_read(&q->events, range);
}

/* A limit whose slots all outlast the span has no events in it. */
static bool may_be_limit(const struct report_query *q)
{
    const unsigned kinds = q->events.kinds;

    return q->period == 0 && (kinds == 0 || (kinds & 1U << EVENT_LIMIT) != 0) &&
           (q->report.slots != NULL || q->report.rows == NULL);
}

/* A slot can be held for any length of time. Reading must begin before each one that is in use
 * during the range, and only its release, or the node, tells that there is such a slot. */
static enum err read_long_slots(struct report_query *q, const struct history_range *range,
                                struct history_span *span)
{
    const struct history_extent *extent = history_extent(q->events.history);
    const uint64_t oldest_ms =
        extent->skipped ? q->oldest_slot_ms(q->events.options.host.arg) : UINT64_MAX;
    enum err err = ERR_OK;

    if (extent->has_newer || oldest_ms <= extent->start_ms) {
        span->since_ms = min_u64(span->since_ms, oldest_ms);
        span->until_ms = UINT64_MAX;
        err = read_span(q, range, *span);
    }
    if (err == ERR_OK && extent->skipped && report_lacks_acquisition(&q->report)) {
        span->since_ms = 0;
        err = read_span(q, range, *span);
    }
    return err;
}

static enum err finish(struct report_query *q, uint64_t now_ms)
{
    const struct history_extent *extent = history_extent(q->events.history);
    const enum err err = q->out_of_memory
                             ? ERR_MEMORY
                             : report_finish(&q->report, extent->first_ms,
                                             max_u64(extent->last_ms, now_ms));

    if (err == ERR_MEMORY)
        history_host_error(&q->events.options.host, "out of memory");
    return err;
}

enum err report_query_run(struct report_query *q, struct history_range range,
                          uint64_t now_ms)
{
    struct event_query *events = &q->events;
    struct history_span span = history_default_span(events->history);
    struct wal_mark end;
    enum err err = read_span(q, &range, span);

    if (err == ERR_OK && !events->stopped && may_be_limit(q))
        err = read_long_slots(q, &range, &span);
    events->kinds = 1U << EVENT_LIMIT;
    range.limit = history_position(events->history, &end) ? end.lsn : 0;
    while (err == ERR_OK && (err = finish(q, now_ms)) == ERR_AGAIN) {
        event_query_rewind(events, span);
        err = event_query_read(events, &range);
    }
    return err;
}
