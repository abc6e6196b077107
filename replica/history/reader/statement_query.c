#include "replica/history/reader/statement_query.h"

struct collector {
    struct statement statement;
    size_t max_items;    /* 0 for no limit */
    uint64_t running_ms; /* when a call that is in progress was answered, or 0 */
    bool has_estimate;
};

static bool has_too_many(const struct collector *c)
{
    return c->max_items > 0 && c->statement.count > c->max_items;
}

static bool collect(void *arg, const struct event *event)
{
    struct collector *c = arg;

    c->has_estimate |= event->is_estimate;
    if (event->is_running)
        c->running_ms = event->counted_ms;
    return has_too_many(c) || statement_add(&c->statement, event);
}

enum err statement_query_run(const struct report_options *options,
                             const struct history_node *node,
                             struct statement_result *result)
{
    struct collector c = {.max_items = options->max_rows};
    const struct history_filter *range = &options->selection.options.filter;
    struct report_options itemized = *options;
    enum err err;

    itemized.selection.kinds = 1U << EVENT_QUOTA;
    itemized.by = CALENDAR_MONTH;
    itemized.grouping = REPORT_BY_KEY;
    itemized.itemize = collect;
    itemized.itemize_arg = &c;
    err = report_query_run(&itemized, node, &result->report);
    if (err == ERR_OK && range->has_until)
        err = completeness_add_running_call(&result->report.completeness, node,
                                            range->until_ms, c.running_ms);
    if (err == ERR_OK && range->has_until)
        err = completeness_add_backlog(&result->report.completeness, node,
                                       range->until_ms, c.has_estimate);
    result->statement = c.statement;
    result->report.too_many_rows |= has_too_many(&c);
    return err;
}

void statement_result_clear(struct statement_result *result)
{
    statement_clear(&result->statement);
    report_result_clear(&result->report);
}
