#include "server/history/context.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>

#include "common/base/minmax.h"
#include "replica/output/json_get.h"
#include "replica/output/json_text.h"
#include "replica/output/out.h"

json_t *history_context_fail(struct history_context *c, unsigned code, const char *error)
{
    c->code = code;
    snprintf(c->error, sizeof c->error, "%s", error);
    return NULL;
}

json_t *history_context_read_failed(struct history_context *c, enum err err)
{
    if (err == ERR_MEMORY)
        return history_context_fail(
            c, 503,
            "the query has exceeded its memory: shorten the range, select one name or key, or use tallyctl report or log");
    if (c->code == 0)
        return history_context_fail(
            c, 503, "cannot read the log: see the node's messages for the cause");
    return NULL;
}

/* A query may read the log several times, and so meet the same problem again. */
static void add_warning(struct history_context *c, const char *type, const char *message)
{
    json_t *warning = json_pack("{s:s, s:o}", "type", type, "message",
                                json_of_bytes(message, strlen(message)));

    for (size_t i = 0; i < json_array_size(c->warnings); i++)
        if (json_equal(json_array_get(c->warnings, i), warning))
            json_array_remove(c->warnings, i);
    json_array_append_new(c->warnings, warning);
}

/* ---- the reader's host ---- */

/* The last error is the cause if the query fails. Otherwise the reader has recovered. */
static void report_problem(void *arg, enum history_problem problem, const char *message)
{
    struct history_context *c = arg;

    if (problem == HISTORY_PROBLEM_ERROR) {
        add_warning(c, "log_damaged", message);
        history_context_fail(c, 503, message);
    } else if (c->query.has_since || c->query.is_report) {
        add_warning(c, "log_incomplete", message);
    }
}

static void find_archive(void *arg, char dir[PATH_MAX])
{
    const struct history_context *c = arg;

    snprintf(dir, PATH_MAX, "%s", c->archive);
}

static bool find_key(void *arg, struct public_key *key)
{
    const struct history_context *c = arg;
    const char *hex = json_get_text(c->node, "key", "");

    return strlen(hex) == 2 * sizeof key->byte &&
           sodium_hex2bin(key->byte, sizeof key->byte, hex, strlen(hex), NULL, NULL,
                          NULL) == 0;
}

enum err history_context_open(struct history_context *c, struct event_query *events,
                              event_fn *fn, void *arg)
{
    const struct history_query *query = &c->query;

    event_query_init(events,
                     (struct history_host){c, report_problem, find_archive, find_key}, fn,
                     arg);
    events->decoder.kinds = query->kinds;
    events->decoder.filter =
        (struct note_filter){.name = query->name, .keys = query->keys};
    events->history.filter = (struct history_filter){.has_since = true,
                                                     .since_ms = query->since_ms,
                                                     .has_until = query->has_until,
                                                     .until_ms = query->until_ms};
    return history_load(&events->history);
}

struct history_range history_context_range(const struct history_context *c)
{
    struct history_range range = {0};

    history_lsn_range_of(c->node, &range.first, &range.limit);
    return range;
}

/* ---- the response ---- */

/* Returns the time from which the log is complete. The time before its first block is not
 * covered either, although no block is missing: the node did not count then. */
static uint64_t complete_since_ms(const struct event_query *events)
{
    const struct history *h = &events->history;

    if (h->missing_until_ms != 0)
        return h->missing_until_ms + 1;
    return h->log_start_ms != 0 ? min_u64(events->first_ms, h->log_start_ms)
                                : events->first_ms;
}

uint64_t history_context_since_ms(const struct history_context *c,
                                  const struct event_query *events)
{
    if (c->query.has_since)
        return c->query.since_ms;
    return min_u64(min_u64(events->first_ms, complete_since_ms(events)),
                   c->query.until_ms);
}

static void warn_of_peers(struct history_context *c)
{
    const json_t *cut_off = json_object_get(c->node, "cut_off_ms");
    const uint64_t cut_off_ms = (uint64_t)json_integer_value(cut_off);
    char when[CTL_TIME_SIZE], message[128 + CTL_TIME_SIZE];

    ctl_format_clock(cut_off_ms, when);
    snprintf(message, sizeof message,
             "another node is not connected: any calls that it %s%s are missing",
             cut_off_ms != 0 ? "took after " : "has not sent",
             cut_off_ms != 0 ? when : "");
    if (cut_off != NULL && cut_off_ms < c->query.until_ms)
        add_warning(c, "peer_disconnected", message);
    if (json_get_true(c->node, "catching_up"))
        add_warning(c, "catching_up",
                    "the node is still catching up with its peers: try again later");
}

static json_t *range_json(uint64_t since_ms, uint64_t until_ms)
{
    return json_pack("{s:I, s:I}", "since_ms", (json_int_t)since_ms, "until_ms",
                     (json_int_t)until_ms);
}

json_t *history_context_finish(struct history_context *c,
                               const struct event_query *events, json_t *response)
{
    const uint64_t since_ms = history_context_since_ms(c, events),
                   start_ms = max_u64(since_ms, complete_since_ms(events)),
                   end_ms = min_u64(c->query.until_ms,
                                    json_get_unsigned(c->node, "time_ms") + 1);

    warn_of_peers(c);
    if (json_object_update_new(response, range_json(since_ms, c->query.until_ms)) == 0 &&
        json_object_set_new(response, "covered",
                            start_ms < end_ms
                                ? json_pack("[o]", range_json(start_ms, end_ms))
                                : json_array()) == 0 &&
        (json_array_size(c->warnings) == 0 ||
         json_object_set(response, "warnings", c->warnings) == 0))
        return response;
    json_decref(response);
    return history_context_read_failed(c, ERR_MEMORY);
}
