#include "server/history/report_response.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "replica/history/check_out_sums.h"
#include "replica/history/reader/report_query.h"
#include "replica/output/json_get.h"
#include "replica/output/json_text.h"

enum { ROWS_MAX = 50000, INTERVALS_MAX = 10000 };

/* Returns the boundaries of the hours, days or months that overlap the range. */
static json_t *intervals_json(struct history_context *c, uint64_t since_ms)
{
    struct report calendar = {.by = c->query.by};
    json_t *boundaries = json_array();
    uint64_t ms;

    report_find_period(&calendar, since_ms);
    for (ms = calendar.start_ms; json_array_size(boundaries) <= INTERVALS_MAX;
         ms = calendar.end_ms) {
        if (json_array_append_new(boundaries, json_integer((json_int_t)ms)) != 0)
            break;
        if (ms >= c->query.until_ms)
            return boundaries;
        report_find_period(&calendar, ms);
    }
    json_decref(boundaries);
    return history_context_fail(
        c, 400,
        "the range has more than 10,000 intervals: shorten it with \"since\" and \"until\", or choose a longer unit with \"by\"");
}

json_t *history_report_calendar(struct history_context *c, uint64_t since_ms)
{
    json_t *intervals = intervals_json(c, since_ms);

    return intervals != NULL ? json_pack("{s:o, s:o}", "intervals", intervals,
                                         "time_zone", json_of_time_zone())
                             : NULL;
}

static json_t *rows_json(const struct report *report,
                         const struct check_out_sums *check_outs)
{
    json_t *rows = json_array();

    for (const struct report_row *row = report->rows; row != NULL; row = row->hh.next)
        if (json_array_append_new(
                rows, check_out_sums_row_json(check_outs, report, row)) != 0) {
            json_decref(rows);
            return NULL;
        }
    return rows;
}

static uint64_t oldest_slot_ms(void *arg)
{
    const struct history_context *c = arg;

    return json_get_unsigned(c->node, "oldest_slot_ms");
}

static json_t *compute(struct history_context *c, struct report_result *result,
                       struct check_out_sums *check_outs)
{
    const struct report_options options = {
        .selection = history_context_selection(c),
        .by = c->query.by,
        .grouping = c->query.sum ? REPORT_SUM : REPORT_BY_KEY,
        .period = c->query.period,
        .max_rows = ROWS_MAX,
        .oldest_slot_ms = oldest_slot_ms,
        .itemize = c->query.check_outs ? check_out_sums_add : NULL,
        .itemize_arg = check_outs};
    const struct history_node node = history_context_node(c);
    const enum err err = report_query_run(&options, &node, result);
    json_t *response;

    if (err != ERR_OK)
        return history_context_read_failed(c, err);
    if (result->too_many_rows)
        return history_context_fail(
            c, 503,
            "the report has more than 50,000 rows: shorten the range, add up the keys with sum=true, select one with \"of\", or use tallyctl report");
    response = history_report_calendar(
        c, history_context_since_ms(c, &result->completeness.log));
    if (response == NULL)
        return NULL;
    if (json_object_set_new(response, "rows", rows_json(&result->report, check_outs)) ==
        0)
        return history_context_finish(c, &result->completeness, response);
    json_decref(response);
    return history_context_read_failed(c, ERR_MEMORY);
}

json_t *history_report_response(struct history_context *c)
{
    const struct history_query *query = &c->query;
    struct report_result result = {0};
    struct check_out_sums check_outs = check_out_sums_begin(query->by, query->sum);
    json_t *response;

    /* A range that is too long is refused before the scan. */
    if (query->has_since) {
        json_t *intervals = intervals_json(c, query->since_ms);

        if (intervals == NULL)
            return NULL;
        json_decref(intervals);
    }
    response = compute(c, &result, &check_outs);
    check_out_sums_clear(&check_outs);
    report_result_clear(&result);
    return response;
}
