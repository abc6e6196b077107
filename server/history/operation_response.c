/* A page is as large as a response may be. It ends with a block, and the next one resumes reading
 * there, so each block of the operation is decoded once. */
#include "server/history/operation_response.h"

#include <assert.h>
#include <stdlib.h>

#include "common/base/array.h"
#include "common/request/join_notes.h"
#include "server/history/phone_changes.h"
#include "server/history/previous_values.h"
#include "server/history/rights.h"

enum {
    /* A page ends with the block that exceeds either of these, or the rest would not fit. */
    PAGE_EVENTS = 50000,
    PAGE_BYTES = 9 * 1024 * 1024,
};

struct block_end {
    size_t events; /* in the page, up to this block's last */
    struct wal_mark after;
};

struct page {
    const struct history_query *query;
    struct conf_tokens rights; /* those of the client, as the only token */
    struct previous_values previous;
    json_t *list; /* of the events, oldest first */
    struct block_end *blocks;
    size_t block_count, block_capacity;
    bool has_more;
};

static bool is_selected(void *arg, const struct event *event)
{
    const struct page *page = arg;

    return id_equal(&event->operation, &page->query->operation) &&
           !phone_change_applies(event) &&
           !join_note_is_internal(event->name.bytes, event->name.len) &&
           history_rights_allow(&page->rights, event->name.bytes, event->name.len);
}

static bool add_event(void *arg, const struct event *event)
{
    struct page *page = arg;
    struct event anonymous = *event;
    json_t *json;

    anonymous.by.len = 0; /* All have the same author and operation. */
    json = event_json(&anonymous);
    if (json_array_append_new(page->list, json) != 0 ||
        (page->query->previous && !event->is_new &&
         !previous_values_want(&page->previous, json)))
        return false;
    if (!event->is_last)
        return true;
    if (!ARRAY_RESERVE(page->blocks, page->block_count, page->block_capacity))
        return false;
    assert(page->blocks != NULL);
    page->blocks[page->block_count++] =
        (struct block_end){json_array_size(page->list), event->after};
    page->has_more = json_array_size(page->list) >= PAGE_EVENTS;
    return !page->has_more;
}

static enum err read_page(struct history_context *c, struct page *page)
{
    const struct history_range range = history_range_of(c->node);
    struct event_query q = {.selects = is_selected,
                            .ignores_withdrawals = true,
                            .fn = add_event,
                            .arg = page};
    enum err err;

    event_query_select(&q, history_context_selection(c));
    q.kinds = 1U << EVENT_NOTE;
    err = event_query_open(&q);
    if (err == ERR_OK && c->query.after.lsn != 0)
        history_resume(q.history, c->query.after, false);
    if (err == ERR_OK)
        err = event_query_read(&q, &range);
    event_query_close(&q);
    if (q.stopped && !page->has_more)
        return ERR_MEMORY;
    if (err != ERR_OK || page->block_count == 0)
        return err;
    page->previous.first_lsn = page->blocks[0].after.lsn;
    page->previous.limit_lsn = page->blocks[page->block_count - 1].after.lsn;
    return previous_values_look_up(&page->previous, c);
}

/* The size of the events is known only once they have their previous values. */
static void cut_to_size(struct page *page)
{
    size_t blocks = 0, events = 0;

    for (size_t bytes = 0; blocks < page->block_count && bytes < PAGE_BYTES; blocks++)
        for (; events < page->blocks[blocks].events; events++)
            bytes +=
                json_dumpb(json_array_get(page->list, events), NULL, 0, JSON_COMPACT);
    page->has_more |= blocks < page->block_count;
    page->block_count = blocks;
    while (json_array_size(page->list) > events)
        json_array_remove(page->list, json_array_size(page->list) - 1);
}

/* Returns NULL if out of memory. */
static json_t *page_json(const struct history_context *c, struct page *page)
{
    char last[HISTORY_CURSOR_SIZE];

    cut_to_size(page);
    if (page->has_more) {
        const struct wal_mark end = page->blocks[page->block_count - 1].after;

        history_cursor_format((struct history_cursor){.lsn = end.lsn, .index = end.check},
                              last);
    }
    return json_pack("{s:O, s:b, s:s*, s:O*}", "events", page->list, "more",
                     page->has_more, "last", page->has_more ? last : NULL, "warnings",
                     json_array_size(c->warnings) > 0 ? c->warnings : NULL);
}

json_t *history_operation_response(struct history_context *c)
{
    struct page *page = calloc(1, sizeof *page);
    json_t *response;
    enum err err;

    if (page == NULL)
        return history_context_read_failed(c, ERR_MEMORY);
    page->query = &c->query;
    page->list = json_array();
    history_rights_load(&page->rights, c->node);
    err = read_page(c, page);
    response = err == ERR_OK ? page_json(c, page) : NULL;
    previous_values_clear(&page->previous);
    json_decref(page->list);
    free(page->blocks);
    free(page);
    return response != NULL
               ? response
               : history_context_read_failed(c, err == ERR_OK ? ERR_MEMORY : err);
}
