/* The log can only be read forward. To find the newest events, this reads the last segment,
 * and then ever more segments until the page is full. */
#include "server/history/events_response.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/conf/section_token.h"
#include "replica/control/request_handler.h"
#include "replica/core/core.h"

enum { SEGMENTS_GROWTH = 4 };

/* A copy of an event, which is much cheaper to make than its JSON. */
struct kept_event {
    struct event event;
    struct history_cursor cursor;
    uint64_t stamp_ms;
    char name[UINT8_MAX], of[UINT8_MAX], text[UINT8_MAX];
};

struct page {
    const struct history_query *query;
    struct event_query events;
    struct conf_tokens rights; /* those of the client, as the only token */
    struct history_cursor
        next; /* of the next selected event, if it is in the same block */
    /* A ring buffer of the newest events. One more than the limit proves that there are more. */
    struct kept_event kept[HISTORY_EVENTS_MAX + 1];
    size_t seen;
};

/* ---- selection ---- */

static void add_grants(struct conf_tokens *rights, const json_t *token,
                       enum conf_right right)
{
    const json_t *patterns = json_object_get(token, conf_right_names[right]);

    for (size_t i = 0;
         i < json_array_size(patterns) && rights->grant_count < CONF_GRANTS_MAX; i++) {
        const char *pattern = json_string_value(json_array_get(patterns, i));
        struct conf_grant *grant = &rights->grant[rights->grant_count++];

        *grant = (struct conf_grant){.right = right,
                                     .is_prefix = strchr(pattern, '*') != NULL};
        snprintf(grant->stem, sizeof grant->stem, "%.*s", (int)strcspn(pattern, "*"),
                 pattern);
    }
    rights->token[0].end = rights->grant_count;
}

static bool may_see(const struct conf_tokens *rights, struct msg_text name)
{
    return conf_token_allows(rights, rights->token, CONF_RIGHT_HISTORY, name.bytes,
                             name.len) &&
           conf_token_allows(rights, rights->token, CONF_RIGHT_READ, name.bytes,
                             name.len);
}

static bool is_routine(const struct event *event)
{
    return event->change == EVENT_COUNT || event->change == EVENT_WITHDRAW ||
           event->change == EVENT_ACQUIRE || event->change == EVENT_RELEASE;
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

static bool is_selected(const struct page *page, const struct event *event)
{
    return history_filter_matches_time(&page->events.history.filter,
                                       event->block->stamp_ms) &&
           !(page->query->changes && is_routine(event)) &&
           may_see(&page->rights, event->name) &&
           matches_search(&page->query->search, event);
}

/* ---- reading ---- */

static struct kept_event *kept_at(struct page *page, size_t number)
{
    return &page->kept[number % (page->query->limit + 1)];
}

static void keep_text(struct msg_text *text, char copy[UINT8_MAX])
{
    if (text->len > 0)
        memcpy(copy, text->bytes, text->len);
    text->bytes = copy;
}

static bool keep_event(void *arg, const struct event *event)
{
    struct page *page = arg;
    const struct history_cursor *before = &page->query->before;
    struct history_cursor *next = &page->next;
    struct kept_event *kept;

    if (!is_selected(page, event))
        return true;
    if (next->lsn != page->events.block_end_lsn)
        *next = (struct history_cursor){.lsn = page->events.block_end_lsn};
    if (next->lsn > before->lsn ||
        (next->lsn == before->lsn && next->index >= before->index))
        return true;
    kept = kept_at(page, page->seen++);
    kept->event = *event;
    kept->cursor = *next;
    kept->stamp_ms = event->block->stamp_ms;
    keep_text(&kept->event.name, kept->name);
    keep_text(&kept->event.of, kept->of);
    keep_text(&kept->event.text, kept->text);
    next->index++;
    return true;
}

/* Returns the time of the oldest event that is kept, or the start of the range if the page
 * reaches it. */
static uint64_t page_start_ms(const struct page *page)
{
    uint64_t oldest_ms = UINT64_MAX;

    if (page->seen <= page->query->limit)
        return page->query->since_ms;
    for (size_t i = 0; i <= page->query->limit; i++)
        oldest_ms = min_u64(oldest_ms, page->kept[i].stamp_ms);
    return oldest_ms;
}

/* The retry or denial of a quota's count is recognized only if the count itself was read, so
 * a full page must begin some time after the skipped segments. */
static bool is_complete(const struct page *page)
{
    const struct history *h = &page->events.history;

    return !h->has_older ||
           (page->seen > page->query->limit &&
            page_start_ms(page) >= h->skipped_until_ms + CORE_QUOTA_IDS_MS);
}

/* Reads the last max_segments segments of the range, or all of them if that is 0. */
static enum err read_segments(struct page *page, const struct history_range *range,
                              size_t max_segments)
{
    page->seen = 0;
    page->next = (struct history_cursor){0};
    page->events.history.max_segments = max_segments;
    event_query_rewind(&page->events);
    return event_query_read(&page->events, range);
}

static enum err fill(struct page *page, struct history_range range)
{
    struct history *h = &page->events.history;
    enum err err;

    range.limit = min_u64(range.limit, page->query->before.lsn);
    h->blocks_since_ms = page->query->since_ms;
    err = read_segments(page, &range, 1);
    while (err == ERR_OK && !is_complete(page))
        err = read_segments(page, &range, h->max_segments * SEGMENTS_GROWTH);
    /* All that older segments can change is routine. */
    if (err != ERR_OK || page->query->changes ||
        !event_query_lacks_context(&page->events, page_start_ms(page)))
        return err;
    h->blocks_since_ms = 0;
    return read_segments(page, &range, 0);
}

static json_t *page_json(struct page *page)
{
    const size_t count = min_u64(page->seen, page->query->limit);
    char last[HISTORY_CURSOR_SIZE];
    json_t *events = json_array();

    for (size_t i = 1; i <= count; i++) {
        const struct kept_event *kept = kept_at(page, page->seen - i);
        const struct block block = {.stamp_ms = kept->stamp_ms};
        struct event event = kept->event;

        event.block = &block;
        history_cursor_format(kept->cursor, last);
        if (json_array_append_new(events, event_json(&event)) != 0) {
            json_decref(events);
            return NULL;
        }
    }
    return json_pack("{s:o, s:b, s:s*}", "events", events, "more", page->seen > count,
                     "last", count > 0 ? last : NULL);
}

json_t *history_events_response(struct history_context *c)
{
    struct page *page = calloc(1, sizeof *page);
    json_t *response;
    enum err err;

    if (page == NULL)
        return history_context_read_failed(c, ERR_MEMORY);
    page->query = &c->query;
    add_grants(&page->rights, json_object_get(c->node, "rights"), CONF_RIGHT_HISTORY);
    add_grants(&page->rights, json_object_get(c->node, "rights"), CONF_RIGHT_READ);
    err = history_context_open(c, &page->events, keep_event, page);
    if (err == ERR_OK)
        err = fill(page, history_context_range(c));
    response = err == ERR_OK ? history_context_finish(c, &page->events, page_json(page))
                             : history_context_read_failed(c, err);
    event_query_close(&page->events);
    free(page);
    return response;
}
