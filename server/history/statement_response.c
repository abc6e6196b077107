#include "server/history/statement_response.h"

#include <string.h>

#include "common/base/minmax.h"
#include "common/rules/quota_names.h"
#include "replica/history/reader/statement_query.h"
#include "replica/output/json_text.h"
#include "server/history/bill_response.h"
#include "server/history/billed_rows.h"
#include "server/history/report_response.h"
#include "server/history/stays_response.h"

enum { ITEMS_MAX = 50000 };

static bool append_row(void *rows, json_t *row)
{
    return json_array_append_new(rows, row) == 0;
}

/* Returns NULL if out of memory. */
static json_t *rows_json(struct statement *statement)
{
    json_t *rows = json_array();

    if (statement_each_row(statement, append_row, rows))
        return rows;
    json_decref(rows);
    return NULL;
}

/* `stay` may be NULL. */
static json_t *respond(struct history_context *c, const struct report_options *options,
                       json_t *stay)
{
    const struct history_node node = history_context_node(c);
    struct statement_result result = {0};
    const enum err err = statement_query_run(options, &node, &result);
    json_t *response;

    if (err != ERR_OK)
        response = history_context_read_failed(c, err);
    else if (result.report.too_many_rows)
        response = history_context_fail(
            c, 503,
            "the statement has more than 50,000 calls and corrections: shorten the range, or use tallyctl statement");
    else
        response = history_context_finish(
            c, &result.report.completeness,
            json_pack("{s:o, s:o, s:O*}", "rows", rows_json(&result.statement),
                      "time_zone", json_of_time_zone(), "stay", stay));
    statement_result_clear(&result);
    return response;
}

static bool is_of(const struct history_context *c, const char *quota)
{
    return c->query.keys.count > 0 && c->query.name != NULL &&
           strcmp(c->query.name, quota) == 0;
}

static bool sees_credit(const json_t *sums)
{
    return json_is_integer(json_object_get(sums, "prepaid"));
}

/* Frees the response, and returns NULL with the cause in *c. */
static json_t *discard(struct history_context *c, json_t *response)
{
    json_decref(response);
    return c->code != 0 ? NULL : history_context_read_failed(c, ERR_MEMORY);
}

static json_t *respond_for_range(struct history_context *c,
                                 const struct report_options *options)
{
    json_t *response = respond(c, options, NULL), *marks, *bill;
    bool ok;

    if (response == NULL || !is_of(c, MINUTES_QUOTA))
        return response;
    marks = json_object();
    bill = history_bill_of_phone(c, marks);
    ok = bill != NULL &&
         billed_rows_finish_minutes(json_object_get(response, "rows"), marks, bill,
                                    sees_credit(bill)) &&
         (c->prices == NULL || json_object_set(response, "bill", bill) == 0);
    json_decref(bill);
    json_decref(marks);
    return ok ? response : discard(c, response);
}

/* What an account in minutes owes is no debt, but its minutes to bill. */
static int64_t debt_of(const struct stay_log *log, const struct stay *stay)
{
    const struct stay_quota stored = stay_total_quota(&stay->end.quota, STAY_CREDIT);

    if (strcmp(stay->credit.name, MINUTES_QUOTA) == 0)
        return 0;
    if (stay->until_ms != STAY_OPEN)
        return stay_closing_balance(stay, stay->credit.name);
    return stored.per == PER_NONE && strcmp(stored.name, stay->credit.name) == 0
               ? log->open_total[STAY_CREDIT]
               : 0;
}

/* Returns false if out of memory. */
static bool finish_stay(const struct history_context *c, const struct stay_result *result,
                        json_t *rows, json_t *sums)
{
    const struct stay *stay = &result->stay[0];
    json_t *marks;
    bool ok;

    if (!is_of(c, MINUTES_QUOTA))
        return !is_of(c, stay->credit.name) ||
               !json_is_integer(json_object_get(sums, "minutes")) ||
               billed_rows_finish_credit(rows, stay);
    marks = json_object();
    ok = billed_rows_mark_calls(marks, &stay->routes.calls, c->prices != NULL) &&
         billed_rows_mark_debt(marks, &result->log, stay, debt_of(&result->log, stay)) &&
         billed_rows_finish_minutes(rows, marks, sums, sees_credit(sums));
    json_decref(marks);
    return ok &&
           (c->prices == NULL || (json_object_set_new(sums, "calls", json_array()) == 0 &&
                                  billed_calls_append_json(json_object_get(sums, "calls"),
                                                           &stay->routes.calls, true)));
}

static json_t *respond_for_stay(struct history_context *c, struct report_options *options)
{
    const struct history_filter *range = &options->selection.options.filter;
    struct stay_result result = {0};
    json_t *stays = history_stays_read(c, c->query.stay, true, &result), *response = NULL;

    if (stays != NULL) {
        stay_result_restrict(&result, options);
        c->query.has_since = range->has_since;
        c->query.since_ms = range->since_ms;
        c->query.until_ms = max_u64(range->since_ms, range->until_ms);
        response = respond(c, options, json_array_get(stays, 0));
    }
    if (response != NULL && !finish_stay(c, &result, json_object_get(response, "rows"),
                                         json_array_get(stays, 0)))
        response = discard(c, response);
    json_decref(stays);
    stay_result_clear(&result);
    return response;
}

json_t *history_statement_response(struct history_context *c)
{
    struct report_options options = {.selection = history_context_selection(c),
                                     .period = c->query.period,
                                     .max_rows = ITEMS_MAX};

    return c->query.stay.kind != STAY_CHOICE_ALL ? respond_for_stay(c, &options)
                                                 : respond_for_range(c, &options);
}
