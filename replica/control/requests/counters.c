/* replica/control/requests/counters.c: The "get", "counters" and "retire" requests: read totals,
 * list counters, and hide a counter from listings. */
#include <string.h>

#include "common/request/refusal.h"
#include "common/text/name.h"
#include "common/text/nearest.h"
#include "replica/control/request_handler.h"
#include "replica/control/token_access.h"
#include "replica/control/verb_options.h"
#include "replica/engine/core/closed_counters.h"
#include "replica/engine/core/counter_revision.h"
#include "replica/output/json_get.h"

/* Returns the first counter whose name is >= `name`, or > `name` if `exclusive` is
 * true. */
static const struct item *first_from(const struct control_view *view, const char *name,
                                     bool exclusive)
{
    return core_seek_counter(view->core, name, strlen(name), exclusive);
}

static const struct item *next(const struct item *item)
{
    return counters_next(item);
}

static json_t *json_counter(const struct control_view *view, const struct item *item)
{
    json_t *counter = json_pack("{s:s%, s:o}", "name", item->key, (size_t)item->key_len,
                                "total", json_integer(item->total));

    if (counter != NULL && item_is_hidden(item))
        json_object_set_new(counter, "retired", json_true());
    if (view->token != NULL &&
        core_counter_is_closed(view->core, item->key, item->key_len))
        json_object_set_new(counter, "closed", json_true());
    return counter;
}

static json_t *no_such_counter(const struct control_view *view, const char *name)
{
    const struct item *item = first_from(view, "", false);
    struct nearest near = nearest_to(name);
    char candidate[NAME_MAX_BYTES + 1], best[NAME_MAX_BYTES + 1];

    /* A suggestion could reveal a name that the token may not read. */
    if (view->token != NULL)
        item = NULL;
    else
        control_mark_slow(view);
    /* Look for a similar name only among the first counters: scanning a million names
     * would block calls. */
    for (size_t i = 0; item != NULL && i < CONTROL_PAGE_MAX; i++, item = next(item)) {
        const char *before = near.best;

        if (!item->applied)
            continue;
        memcpy(candidate, item->key, item->key_len);
        candidate[item->key_len] = '\0';
        nearest_try(&near, candidate);
        if (near.best != before)
            near.best = memcpy(best, candidate, sizeof best);
    }
    return json_pack(
        "{s:o, s:s}", "error",
        near.best == NULL
            ? json_sprintf("nothing was ever counted under the name %s", name)
            : json_sprintf("nothing was ever counted under the name %s: did you mean %s?",
                           name, near.best),
        "type", REFUSAL_TYPE_NOT_FOUND);
}

/* Returns the counter called `name`, or NULL if nothing was ever counted under that
 * name. */
static const struct item *find_item(const struct control_view *view, const char *name)
{
    const struct item *item = first_from(view, name, false);

    if (item == NULL || item->key_len != strlen(name) ||
        memcmp(item->key, name, item->key_len) != 0)
        return NULL;
    return item->applied ? item : NULL;
}

/* Reads how much of a quota is used. An unused quota has the total 0, so a misspelled
 * name cannot be detected in a request for one key of a quota ("of"). */
static json_t *get_quota(const struct control_view *view, const json_t *json)
{
    const struct verb_spec *verb = &verb_specs[VERB_GET];
    struct control_options options;
    struct msg_response response;
    struct msg_request request;
    char error[VERB_ERROR_SIZE];

    if (!control_options_parse(json, verb, &options, &request, error))
        return control_error(error);
    control_options_warn(view, &options, &request);
    core_read(view->core, &request, &response);
    if (component_for_request(view->core, &request) == &counters_component) {
        const struct item *item = find_item(view, options.given.name.at);

        return item != NULL ? json_counter(view, item)
                            : no_such_counter(view, options.given.name.at);
    }
    return json_pack("{s:s, s:I}", "name", options.given.name.at, "total",
                     (json_int_t)response.total);
}

static bool means_counter(const struct control_view *view, const json_t *json,
                          const char *name)
{
    struct msg_request get = {
        .verb = VERB_GET, .per = PER_LATEST, .name_len = (uint8_t)strlen(name)};

    if (json_object_get(json, "caller") != NULL)
        return false;
    for (enum verb_option o = 0; o < VERB_OPTIONS; o++)
        if (json_object_get(json, verb_options[o].name) != NULL)
            return false;
    memcpy(get.name, name, get.name_len);
    return component_for_request(view->core, &get) == &counters_component;
}

static json_t *do_get(const struct control_view *view, const json_t *json)
{
    const char *name = json_string_value(json_object_get(json, "name"));
    const struct item *item;
    json_t *unavailable;

    if (name == NULL || !name_valid(name, strlen(name)))
        return control_error("expected a counter name: 1 to 64 letters, digits and ._-");
    unavailable = control_begin_read(view);
    if (unavailable != NULL)
        return unavailable;
    item = means_counter(view, json, name) ? find_item(view, name) : NULL;
    return item != NULL ? json_counter(view, item) : get_quota(view, json);
}

/* Reads an optional string member into *text, which is "" if the member is absent.
 * Returns false if it is not a string, or is longer than NAME_MAX_BYTES. */
static bool read_name_member(const json_t *json, const char *member, const char **text)
{
    const json_t *value = json_object_get(json, member);

    *text = value == NULL ? "" : json_string_value(value);
    return *text != NULL && strlen(*text) <= NAME_MAX_BYTES;
}

struct page_query {
    const char *prefix;
    const char *search; /* a substring of the name, ignoring ASCII case */
    size_t limit;
    bool all;      /* include retired counters */
    bool by_total; /* keep only the highest totals among the scanned counters */
};

/* Returns `item` or the first counter after it that the client may read, or NULL. */
static const struct item *skip_unreadable(const struct control_view *view,
                                          const struct item *item)
{
    const char *from;

    while (item != NULL && !token_may_list(view, item->key, item->key_len, &from))
        item = from != NULL ? first_from(view, from, false) : NULL;
    return item;
}

struct page {
    const struct item *item[CONTROL_PAGE_MAX + 1]; /* The last is for a displaced item. */
    size_t count;
};

/* Appends the item, or inserts it by its total. Equal totals keep the order of their names. */
static void page_add(struct page *page, const struct page_query *p,
                     const struct item *item)
{
    size_t low = p->by_total ? 0 : page->count, high = page->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (page->item[middle]->total >= item->total)
            low = middle + 1;
        else
            high = middle;
    }
    memmove(&page->item[low + 1], &page->item[low],
            (page->count - low) * sizeof(const struct item *));
    page->item[low] = item;
    page->count += page->count < p->limit;
}

static bool is_selected(const struct item *item, const struct page_query *p)
{
    return item->applied && (p->all || !item_is_hidden(item)) &&
           (*p->search == '\0' || control_contains(item->key, item->key_len, p->search));
}

static json_t *list_page(const struct control_view *view, const struct item *item,
                         const struct page_query *p)
{
    /* Counters scanned per request, at most: calls are blocked during the scan. */
    enum { SCAN_MAX = 16 * CONTROL_PAGE_MAX };
    json_t *list = json_array(), *response;
    size_t len = strlen(p->prefix), scanned = 0;
    const struct item *last = NULL;
    struct page page = {.count = 0};
    bool more = false;

    for (; (item = skip_unreadable(view, item)) != NULL; item = next(item)) {
        if (item->key_len < len || memcmp(item->key, p->prefix, len) != 0)
            break;
        more = (page.count == p->limit && !p->by_total) || scanned++ == SCAN_MAX;
        if (more)
            break;
        last = item;
        if (is_selected(item, p))
            page_add(&page, p, item);
    }
    for (size_t i = 0; i < page.count; i++)
        if (json_array_append_new(list, json_counter(view, page.item[i])) != 0) {
            json_decref(list);
            return NULL;
        }
    response = json_pack("{s:o, s:b}", "counters", list, "more", more);
    if (response != NULL && more && last != NULL)
        json_object_set_new(response, "last", json_stringn(last->key, last->key_len));
    return response;
}

/* Returns the revisions of the listed counters, by name. */
static json_t *json_revisions(const struct core *core, const json_t *counters)
{
    json_t *revisions = json_object();

    for (size_t i = 0; i < json_array_size(counters); i++) {
        const char *name = json_get_text(json_array_get(counters, i), "name", "");
        const struct id revision =
            core_counter_revision(core, name, (uint8_t)strlen(name));
        char text[ID_HEX + 1];

        id_format(&revision, text);
        json_object_set_new(revisions, name, json_string(text));
    }
    return revisions;
}

static json_t *counters_named(const struct control_view *view, const json_t *names)
{
    json_t *list, *value;
    size_t i;

    if (!json_is_array(names) || json_array_size(names) > CONTROL_NAMES_MAX)
        return control_error("expected at most 500 names");
    list = json_array();
    json_array_foreach(names, i, value)
    {
        const char *name = json_string_value(value);
        const struct item *item = name == NULL ? NULL : find_item(view, name);

        if (item != NULL && skip_unreadable(view, item) == item)
            json_array_append_new(list, json_counter(view, item));
    }
    /* Only HTTP clients can make a conditional correction. */
    return json_pack("{s:o, s:b, s:o*, s:o*}", "counters", list, "more", 0, "revisions",
                     view->token != NULL ? json_revisions(view->core, list) : NULL,
                     "catching_up", core_is_behind(view->core) ? json_true() : NULL);
}

static json_t *do_counters(const struct control_view *view, const json_t *json)
{
    const json_t *names = json_object_get(json, "names");
    const json_t *limit_json = json_object_get(json, "limit");
    json_int_t limit =
        limit_json == NULL ? CONTROL_PAGE_MAX : json_integer_value(limit_json);
    struct page_query p = {.all = json_is_true(json_object_get(json, "all"))};
    const char *after, *sort;
    json_t *unavailable;
    bool exclusive;

    unavailable = control_begin_read(view);
    if (unavailable != NULL)
        return unavailable;
    if (names != NULL && (limit_json != NULL || json_object_get(json, "prefix") != NULL ||
                          json_object_get(json, "after") != NULL ||
                          json_object_get(json, "search") != NULL ||
                          json_object_get(json, "sort") != NULL))
        return control_error(
            "names cannot be combined with prefix, after, limit, search or sort");
    if (names != NULL)
        return counters_named(view, names);
    if (limit < 1 || limit > CONTROL_PAGE_MAX)
        return control_error("expected a limit from 1 to 1000");
    if (!read_name_member(json, "prefix", &p.prefix) ||
        !read_name_member(json, "after", &after))
        return control_error("expected strings of at most 64 bytes as prefix and after");
    if (!read_name_member(json, "search", &p.search))
        return control_error("\"search\": expected a string of at most 64 bytes");
    p.by_total = read_name_member(json, "sort", &sort) && strcmp(sort, "total") == 0;
    if (!p.by_total && json_object_get(json, "sort") != NULL &&
        (sort == NULL || strcmp(sort, "name") != 0))
        return control_error("\"sort\": expected name or total");
    p.limit = (size_t)limit;
    exclusive = strcmp(after, p.prefix) >= 0 && *after != '\0';
    return list_page(view, first_from(view, exclusive ? after : p.prefix, exclusive), &p);
}

static json_t *do_retire(const struct control_view *view, const json_t *json)
{
    const char *name = json_string_value(json_object_get(json, "name"));
    const char *reason;
    const struct item *item;
    struct core_retirement retirement = {.show =
                                             json_is_true(json_object_get(json, "undo"))};
    bool was_hidden;
    enum status status;

    if (name == NULL || !name_valid(name, strlen(name)))
        return control_error("expected a counter name: 1 to 64 letters, digits and ._-");
    if (!read_name_member(json, "reason", &reason) || !tag_valid(reason, strlen(reason)))
        return control_error("expected a reason of at most 64 bytes");
    if (view->about.retire.run == NULL)
        return control_error("the node is not running: nothing was changed");
    if (control_node_is_leaving(view))
        return control_error("nothing was changed: " REFUSAL_REMOVED_TEXT);
    item = find_item(view, name);
    if (item == NULL)
        return no_such_counter(view, name);
    was_hidden = item_is_hidden(item);
    if (view->about.ask.author != NULL)
        retirement.author = *view->about.ask.author;
    retirement.name = name;
    retirement.name_len = (uint8_t)strlen(name);
    retirement.reason = reason;
    retirement.reason_len = (uint8_t)strlen(reason);
    if (view->about.retire.run(view->about.retire.arg, &retirement, &status) != ERR_OK)
        status = STATUS_UNKNOWN;
    if (!status_has_number(status))
        return control_refused(view, status);
    return json_pack("{s:s, s:I, s:b, s:b}", "name", name, "total",
                     (json_int_t)item->total, "retired", item_is_hidden(item), "changed",
                     item_is_hidden(item) != was_hidden);
}

const struct control_request control_get_request = {.name = "get",
                                                    .handler = do_get,
                                                    .group_handler = do_get,
                                                    .verb = &verb_specs[VERB_GET]};
const struct control_request control_counters_request = {
    .name = "counters",
    .handler = do_counters,
    .group_handler = do_counters,
    .members = {"prefix", "after", "limit", "names", "all", "search", "sort"}};
const struct control_request control_retire_request = {
    .name = "retire", .handler = do_retire, .members = {"name", "undo", "reason"}};
