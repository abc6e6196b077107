#include "server/history/statement_response.h"

#include "replica/history/reader/statement_query.h"
#include "server/history/report_response.h"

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

json_t *history_statement_response(struct history_context *c)
{
    const struct report_options options = {.selection = history_context_selection(c),
                                           .period = c->query.period,
                                           .max_rows = ITEMS_MAX};
    const struct history_node node = history_context_node(c);
    struct statement_result result = {0};
    const enum err err = statement_query_run(&options, &node, &result);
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
            json_pack("{s:o, s:o}", "rows", rows_json(&result.statement), "time_zone",
                      history_time_zone_json()));
    statement_result_clear(&result);
    return response;
}
