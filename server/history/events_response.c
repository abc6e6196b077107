#include "server/history/events_response.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/join_notes.h"
#include "replica/control/request_handler.h"
#include "replica/history/reader/event_tail.h"
#include "replica/output/json_get.h"
#include "server/history/note_runs.h"
#include "server/history/phone_changes.h"
#include "server/history/previous_values.h"
#include "server/history/rights.h"

struct page {
    const struct history_query *query;
    struct conf_tokens rights; /* those of the client, as the only token */
    struct event_query events;
    /* It has one more event than the limit if there are more. That one is not shown. */
    struct event_tail tail;
    struct note_runs runs;
    size_t delivered;
    uint64_t first_lsn; /* of the oldest event in the list */
    json_t *list;       /* of the events, newest first */
    char last[HISTORY_CURSOR_SIZE];
};

/* ---- selection ---- */

static bool is_routine(const struct event *event)
{
    return (event->change == EVENT_COUNT && !phone_change_is_fraud_lock(event)) ||
           event->change == EVENT_WITHDRAW || event->change == EVENT_ACQUIRE ||
           event->change == EVENT_RELEASE;
}

static bool contains(struct msg_text text, const char *part)
{
    return control_contains(text.bytes, text.len, part);
}

static bool matches_search(const struct history_search *search, const struct event *event)
{
    return search->text == NULL || contains(event->name, search->text) ||
           contains(event->of, search->text) || contains(event->text, search->text) ||
           (search->digits[0] != '\0' && (contains(event->of, search->digits) ||
                                          contains(event->text, search->digits))) ||
           (search->keys.count > 0 &&
            note_filter_matches_key(&search->keys, event->of, &event->id));
}

static bool is_before(const struct event *event, struct history_cursor cursor)
{
    return event->after.lsn < cursor.lsn ||
           (event->after.lsn == cursor.lsn && event->index < cursor.index);
}

/* A search must not match the note's value, which has times and other quotas' amounts. */
static bool selects_phone_change(const struct page *page, struct event event)
{
    if (!phone_change_is_shown(&page->rights, &event))
        return false;
    event.text.len = 0;
    return matches_search(&page->query->search, &event);
}

static bool is_selected(void *arg, const struct event *event)
{
    struct page *page = arg;
    const struct history_query *query = page->query;
    const bool is_in_page = is_before(event, query->before);

    if (event->kind == EVENT_NOTE &&
        join_note_is_internal(event->name.bytes, event->name.len))
        return false;
    if (!id_is_zero(&query->before.operation) &&
        (!id_equal(&event->operation, &query->before.operation) ||
         phone_change_applies(event)))
        return false;
    if (phone_change_applies(event))
        return is_in_page && selects_phone_change(page, *event);
    return !(query->changes && is_routine(event)) &&
           history_rights_allow(&page->rights, event->name.bytes, event->name.len) &&
           matches_search(&query->search, event) &&
           !(query->fold && note_runs_absorb(&page->runs, event, is_in_page)) &&
           is_in_page;
}

/* ---- the response ---- */

static bool has_more(const struct page *page)
{
    return page->tail.count > page->query->limit;
}

static bool add_event(void *arg, const struct event *event)
{
    struct page *page = arg;

    if (page->delivered++ == 0 && has_more(page))
        return true;
    if (json_array_size(page->list) == 0) {
        page->first_lsn = event->after.lsn;
        history_cursor_format((struct history_cursor){event->after.lsn, event->index,
                                                      page->query->before.operation},
                              page->last);
    }
    if (phone_change_applies(event))
        return json_array_insert_new(page->list, 0, phone_change_json(event)) == 0;
    if (phone_change_is_fraud_lock(event))
        return json_array_insert_new(page->list, 0,
                                     phone_change_fraud_lock_json(event)) == 0;
    return note_runs_expand(&page->runs, event, page->list);
}

static enum err add_previous_values(struct history_context *c, const struct page *page)
{
    struct previous_values values = {.first_lsn = page->first_lsn,
                                     .limit_lsn = c->query.fold ? UINT64_MAX
                                                                : c->query.before.lsn};
    enum err err = ERR_OK;

    for (size_t i = json_array_size(page->list); i-- > 0 && err == ERR_OK;) {
        json_t *event = json_array_get(page->list, i);

        if (strcmp(json_get_text(event, "kind", ""), event_kind_names[EVENT_NOTE]) == 0 &&
            json_object_get(event, "run") == NULL &&
            json_object_get(event, "phone_change") == NULL &&
            !previous_values_want(&values, event))
            err = ERR_MEMORY;
    }
    if (err == ERR_OK)
        err = previous_values_look_up(&values, c);
    previous_values_clear(&values);
    return err;
}

static enum err list_events(struct history_context *c, struct page *page)
{
    page->list = json_array();
    event_tail_deliver(&page->tail);
    if (page->events.stopped)
        return ERR_MEMORY;
    return c->query.previous ? add_previous_values(c, page) : ERR_OK;
}

/* Returns NULL if out of memory. */
static json_t *page_json(const struct page *page)
{
    return json_pack("{s:O, s:b, s:s*}", "events", page->list, "more", has_more(page),
                     "last", page->tail.count > 0 ? page->last : NULL);
}

static enum err read_page(struct history_context *c, struct page *page)
{
    struct history_range range = history_range_of(c->node);
    enum err err;

    page->events = (struct event_query){.selects = is_selected,
                                        .ignores_withdrawals = c->query.changes,
                                        .fn = add_event,
                                        .arg = page};
    page->tail =
        (struct event_tail){.query = &page->events, .wanted = c->query.limit + 1};
    page->runs.kept = c->query.limit + 1;
    page->runs.is_search = c->query.search.text != NULL || c->query.keys.count > 0;
    event_query_select(&page->events, history_context_selection(c));
    /* An operation that begins in this page may continue beyond it. */
    if (!c->query.fold)
        range.limit = min_u64(range.limit, c->query.before.lsn);
    err = event_query_open(&page->events);
    return err == ERR_OK ? event_tail_read(&page->tail, &range) : err;
}

json_t *history_events_response(struct history_context *c)
{
    struct page *page = calloc(1, sizeof *page);
    json_t *response;
    enum err err;

    if (page == NULL)
        return history_context_read_failed(c, ERR_MEMORY);
    page->query = &c->query;
    history_rights_load(&page->rights, c->node);
    err = read_page(c, page);
    if (err == ERR_OK)
        err = list_events(c, page);
    response = err == ERR_OK
                   ? history_context_finish_listing(c, &page->events, page_json(page))
                   : history_context_read_failed(c, err);
    json_decref(page->list);
    note_runs_clear(&page->runs);
    event_tail_clear(&page->tail);
    event_query_close(&page->events);
    free(page);
    return response;
}
