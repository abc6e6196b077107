/* replica/control/counters.c: "get", "counters" and "retire": totals, and which counters lists show. */
#include <string.h>

#include "common/base/clock.h"
#include "common/text/name.h"
#include "common/text/nearest.h"
#include "replica/control/options.h"
#include "replica/control/request.h"

/* The first item that is not below name; past: nor equal to it. */
static const struct item *first_from(const struct control_view *view, const char *name,
                                     bool past)
{
    return core_counter_from(view->core, name, strlen(name), past);
}

static const struct item *next(const struct item *item)
{
    return counters_next(item);
}

static json_t *json_counter(const struct item *item)
{
    json_t *counter = json_pack("{s:s%, s:o}", "name", item->key, (size_t)item->key_len,
                                "total", json_integer(item->total));

    if (counter != NULL && item_hidden(item))
        json_object_set_new(counter, "retired", json_true());
    return counter;
}

static json_t *no_such_counter(const struct control_view *view, const char *name)
{
    const struct item *item = first_from(view, "", false);
    struct nearest near = nearest_to(name);
    char known[NAME_MAX_BYTES + 1], best[NAME_MAX_BYTES + 1];

    /* Looking at all of a million names would keep callers waiting. */
    for (size_t i = 0; item != NULL && i < CONTROL_PAGE_MAX; i++, item = next(item)) {
        const char *before = near.best;

        if (!item->applied)
            continue;
        memcpy(known, item->key, item->key_len);
        known[item->key_len] = '\0';
        nearest_try(&near, known);
        if (near.best != before)
            near.best = memcpy(best, known, sizeof best);
    }
    if (near.best == NULL)
        return json_pack(
            "{s:o}", "error",
            json_sprintf("nothing was ever counted under the name %s", name));
    return json_pack("{s:o}", "error",
                     json_sprintf("nothing was ever counted under the name %s: did you "
                                  "mean %s?",
                                  name, near.best));
}

/* NULL: nothing was ever counted under that name. */
static const struct item *find_item(const struct control_view *view, const char *name)
{
    const struct item *item = first_from(view, name, false);

    if (item == NULL || item->key_len != strlen(name) ||
        memcmp(item->key, name, item->key_len) != 0)
        return NULL;
    return item->applied ? item : NULL;
}

/* A quota that nobody has counted has the total 0, so a wrong name is no mistake that could be told. */
static json_t *get_quota(const struct control_view *view, const json_t *request)
{
    const struct verb_row *verb = &verb_rows[VERB_GET];
    struct control_given given;
    struct msg_response response;
    struct msg_request ask;
    char error[VERB_ERROR_SIZE];

    if (!control_given_read(request, verb, &given, error) ||
        !verb_read(verb, IN_REQUEST, &given.given, &ask, error))
        return control_error(error);
    core_set_wall(view->core, clock_wall_ms());
    core_read(view->core, &ask, &response);
    if (response.total == 0 && ask.of.len == 0)
        return no_such_counter(view, given.given.name.at);
    return json_pack("{s:s, s:I}", "name", given.given.name.at, "total",
                     (json_int_t)response.total);
}

static json_t *do_get(const struct control_view *view, const json_t *request)
{
    const char *name = json_string_value(json_object_get(request, "name"));
    const struct item *item;

    if (name == NULL || !name_valid(name, strlen(name)))
        return control_error(
            "expected a counter's name: 1 to 64 letters, digits and ._-");
    item = json_object_get(request, "of") == NULL ? find_item(view, name) : NULL;
    return item != NULL ? json_counter(item) : get_quota(view, request);
}

/* Whether a member of the request is a text that fits a name; "" where it is not there. */
static bool text_of(const json_t *request, const char *member, const char **text)
{
    const json_t *value = json_object_get(request, member);

    *text = value == NULL ? "" : json_string_value(value);
    return *text != NULL && strlen(*text) <= NAME_MAX_BYTES;
}

struct page {
    const char *prefix;
    size_t limit;
    bool all; /* those that are retired, too */
};

static json_t *page(const struct item *item, const struct page *p)
{
    enum { LOOKED_AT = 16 * CONTROL_PAGE_MAX }; /* most: callers wait meanwhile */
    json_t *list = json_array(), *reply;
    size_t len = strlen(p->prefix), looked_at = 0;
    const struct item *last = NULL;
    bool more = false;

    for (; item != NULL; item = next(item)) {
        if (item->key_len < len || memcmp(item->key, p->prefix, len) != 0)
            break;
        more = json_array_size(list) == p->limit || looked_at++ == LOOKED_AT;
        if (more)
            break;
        last = item;
        if (!item->applied || (item_hidden(item) && !p->all))
            continue;
        if (json_array_append_new(list, json_counter(item)) != 0) {
            json_decref(list);
            return NULL;
        }
    }
    reply = json_pack("{s:o, s:b}", "counters", list, "more", more);
    if (reply != NULL && more)
        json_object_set_new(reply, "last", json_stringn(last->key, last->key_len));
    return reply;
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

        if (item != NULL)
            json_array_append_new(list, json_counter(item));
    }
    return json_pack("{s:o, s:b}", "counters", list, "more", 0);
}

static json_t *do_counters(const struct control_view *view, const json_t *request)
{
    const json_t *names = json_object_get(request, "names");
    const json_t *wanted = json_object_get(request, "limit");
    json_int_t limit = wanted == NULL ? CONTROL_PAGE_MAX : json_integer_value(wanted);
    struct page p = {.all = json_is_true(json_object_get(request, "all"))};
    const char *after;
    bool past;

    if (names != NULL)
        return counters_named(view, names);
    if (limit < 1 || limit > CONTROL_PAGE_MAX)
        return control_error("expected a limit from 1 to 1000");
    if (!text_of(request, "prefix", &p.prefix) || !text_of(request, "after", &after))
        return control_error("expected texts of at most 64 bytes as prefix and after");
    p.limit = (size_t)limit;
    past = strcmp(after, p.prefix) >= 0 && *after != '\0';
    return page(first_from(view, past ? after : p.prefix, past), &p);
}

static json_t *do_retire(const struct control_view *view, const json_t *request)
{
    const char *name = json_string_value(json_object_get(request, "name"));
    const char *reason;
    const struct item *item;
    struct core_retirement wanted = {.show =
                                         json_is_true(json_object_get(request, "undo"))};
    bool before;
    enum status status;

    if (name == NULL || !name_valid(name, strlen(name)))
        return control_error(
            "expected a counter's name: 1 to 64 letters, digits and ._-");
    if (!text_of(request, "reason", &reason) || !tag_valid(reason, strlen(reason)))
        return control_error("expected a reason of at most 64 bytes");
    if (view->about.retire.run == NULL)
        return control_error("the node is not running: its files are left as they are");
    item = find_item(view, name);
    if (item == NULL)
        return no_such_counter(view, name);
    before = item_hidden(item);
    wanted.name = name;
    wanted.name_len = (uint8_t)strlen(name);
    wanted.reason = reason;
    wanted.reason_len = (uint8_t)strlen(reason);
    if (view->about.retire.run(view->about.retire.arg, &wanted, &status) != ERR_OK)
        status = STATUS_UNKNOWN;
    if (!status_has_number(status))
        return control_refused(view, status);
    return json_pack("{s:s, s:I, s:b, s:b}", "name", name, "total",
                     (json_int_t)item->total, "retired", item_hidden(item), "changed",
                     item_hidden(item) != before);
}

const struct control_request control_get_request = {
    .name = "get", .answer = do_get, .for_group = do_get, .verb = &verb_rows[VERB_GET]};
const struct control_request control_counters_request = {
    .name = "counters",
    .answer = do_counters,
    .for_group = do_counters,
    .members = {"prefix", "after", "limit", "names", "all"}};
const struct control_request control_retire_request = {
    .name = "retire", .answer = do_retire, .members = {"name", "undo", "reason"}};
