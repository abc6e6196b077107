/* server/history/context.h: What reports and listings of events share while the history
 * process runs a query. */
#ifndef SERVER_HISTORY_CONTEXT_H
#define SERVER_HISTORY_CONTEXT_H
#include "replica/billing/prices.h"
#include "replica/history/reader/completeness.h"
#include "replica/history/reader/event_query.h"
#include "server/history/query.h"

struct history_context {
    const struct prices *prices; /* NULL unless the response has charges */
    struct phone_users *users;   /* NULL unless the response has labels */
    struct history_query query;
    const json_t *node;  /* the state process's response to "history" */
    const char *archive; /* "" if there is none */

    json_t *warnings; /* of the reader, as an array */
    /* The HTTP status and the message if the query fails. */
    unsigned code;
    char error[HISTORY_ERROR_SIZE];
};

/* Records why the query fails, and returns NULL. */
json_t *history_context_fail(struct history_context *c, unsigned code, const char *error);
/* Does the same for an error of the reader. */
json_t *history_context_read_failed(struct history_context *c, enum err err);
struct event_selection history_context_selection(struct history_context *c);
/* The result points into c->node. */
struct history_node history_context_node(const struct history_context *c);
/* Prepares *events for a lookup of one kind in the whole log. That is beyond the query's range,
 * so the reader's problems are not reported. */
void history_context_prepare_lookup(struct history_context *c, struct event_query *events,
                                    enum event_kind kind);
/* Returns the start of the range. By default, it is the start of the log that was read. */
uint64_t history_context_since_ms(const struct history_context *c,
                                  const struct history_extent *log);
/* Adds the warning of a bill whose range has dismissed gaps. Returns false if out of memory. */
bool history_context_warn_of_dismissed(struct history_context *c,
                                       const struct completeness *completeness);
/* Adds the range, its coverage and any warnings to a response, which it takes over. Returns
 * the response, or NULL if that was NULL or memory has run out. */
json_t *history_context_finish(struct history_context *c,
                               const struct completeness *completeness, json_t *response);
/* Checks the completeness of a listing of events, and calls history_context_finish(). */
json_t *history_context_finish_listing(struct history_context *c,
                                       const struct event_query *events,
                                       json_t *response);

#endif
