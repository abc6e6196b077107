#include "server/history/job.h"

#include <stdlib.h>
#include <string.h>

#include "common/request/key.h"
#include "replica/billing/call_change.h"
#include "replica/output/json_get.h"
#include "replica/output/json_text.h"
#include "replica/phones/unbilled.h"
#include "server/history/bill_response.h"
#include "server/history/events_response.h"
#include "server/history/operation_response.h"
#include "server/history/report_response.h"
#include "server/history/route_response.h"
#include "server/history/statement_response.h"
#include "server/history/stays_response.h"
#include "server/history/today_response.h"

static json_t *run_query(struct history_context *c)
{
    if (c->query.is_today)
        return history_today_response(c);
    if (c->query.is_stays)
        return history_stays_response(c);
    if (c->query.is_operation)
        return history_operation_response(c);
    if (c->query.is_route_check)
        return history_route_response(c);
    if (c->query.is_bill)
        return history_bill_response(c);
    if (c->query.is_statement)
        return history_statement_response(c);
    return c->query.is_report ? history_report_response(c) : history_events_response(c);
}

/* Runs the query with the prices that the state process has sent, if any. */
static json_t *run_with_prices(struct history_context *c)
{
    const json_t *notes = json_object_get(c->node, "prices");
    json_t *charges = json_object_get(c->node, "charges"), *response;
    struct prices prices;

    if (c->query.is_bill && json_get_true(c->node, "not_billed"))
        json_array_append_new(c->warnings, json_pack("{s:s, s:s}", "type", "not_billed",
                                                     "message", UNBILLED_MESSAGE));
    c->prices = notes != NULL ? &prices : NULL;
    response = prices_load(notes, &prices) ? run_query(c)
                                           : history_context_read_failed(c, ERR_MEMORY);
    c->prices = NULL;
    prices_clear(&prices);
    if (response == NULL || charges == NULL ||
        json_object_set(response, "charges", charges) == 0)
        return response;
    json_decref(response);
    return history_context_read_failed(c, ERR_MEMORY);
}

/* A row of a report is a sum over time, so it names all users of that time. */
static bool label_sum(const struct history_context *c, json_t *row)
{
    json_t *label =
        phone_users_join(phone_users_of(c->users, json_get_text(row, "of", "")),
                         c->query.since_ms, c->query.until_ms);

    return label == NULL || json_object_set_new(row, "label", label) == 0;
}

/* Labels the rows of a statement or report. A bill's have theirs. Returns false if out of memory. */
static bool label_rows(const struct history_context *c, const json_t *rows)
{
    struct row_labels state = {0};
    bool ok = true;

    for (size_t i = 0; ok && !c->query.is_bill && i < json_array_size(rows); i++)
        ok = c->query.is_statement
                 ? phone_users_label_row(c->users, &state, json_array_get(rows, i))
                 : label_sum(c, json_array_get(rows, i));
    return ok;
}

/* Names the user at the end of one phone's statement, which may have no call to do that. */
static bool label_statement(const struct history_context *c, json_t *response)
{
    const struct key_spelling *key = &c->query.keys.key[c->query.keys.canonical];
    char phone[KEY_ESCAPED_SIZE];
    json_t *label;

    if (response == NULL || !c->query.is_statement || c->query.keys.count == 0)
        return true;
    key_escape(key->bytes, key->len, phone);
    label = phone_user_at(phone_users_of(c->users, phone),
                          json_get_unsigned(response, "until_ms") - 1)
                .label;
    return label == NULL || json_object_set(response, "label", label) == 0;
}

static json_t *run_with_labels(struct history_context *c, const json_t *labels)
{
    struct phone_users users = {json_object(),
                                (unsigned)json_get_unsigned(c->node, "country")};
    json_t *response = NULL;
    bool ok = users.by_phone != NULL;

    c->users = &users;
    for (size_t i = 0; ok && i < json_array_size(labels); i++)
        ok = phone_users_add(&users, json_array_get(labels, i));
    if (ok)
        response = run_with_prices(c);
    ok = ok && label_rows(c, json_object_get(response, "rows")) &&
         label_statement(c, response);
    c->users = NULL;
    json_decref(users.by_phone);
    if (ok)
        return response;
    json_decref(response);
    return history_context_read_failed(c, ERR_MEMORY);
}

/* The state process has checked the options of a correction. */
static json_t *plan_correction(struct history_context *c, const json_t *change)
{
    const struct history_node node = history_context_node(c);
    json_t *plan =
        call_change_plan(history_context_selection(c).options.host, &node, change);

    return plan != NULL ? plan : history_context_read_failed(c, ERR_IO);
}

static json_t *respond(struct history_context *c, const json_t *job)
{
    const json_t *labels = json_object_get(job, "labels");

    if (json_object_get(c->node, "change") != NULL)
        return plan_correction(c, json_object_get(c->node, "change"));
    if (!history_query_parse(&c->query, json_object_get(job, "options"),
                             (unsigned)json_get_unsigned(c->node, "country"),
                             json_get_unsigned(c->node, "time_ms"), c->error)) {
        c->code = 400;
        return NULL;
    }
    return json_array_size(labels) > 0 ? run_with_labels(c, labels) : run_with_prices(c);
}

static bool write_error(const struct history_context *c, FILE *output)
{
    json_t *message = json_of_bytes(c->error, strlen(c->error));
    const bool written = json_is_string(message) &&
                         fprintf(output, "%u%s", c->code, json_string_value(message)) > 0;

    json_decref(message);
    return written;
}

bool history_job_run(const void *archive, char *input, size_t len, FILE *output)
{
    json_t *job = json_loadb(input, len, 0, NULL);
    struct history_context c = {.node = json_object_get(job, "node"),
                                .archive = archive,
                                .warnings = json_array()};
    json_t *response = job != NULL && c.warnings != NULL ? respond(&c, job) : NULL;
    const bool written = response != NULL
                             ? fputs("200", output) != EOF &&
                                   json_dumpf(response, output, JSON_COMPACT) == 0
                             : write_error(&c, output);

    json_decref(response);
    json_decref(c.warnings);
    json_decref(job);
    free(input);
    return written;
}
