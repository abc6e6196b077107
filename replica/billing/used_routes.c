#include "replica/billing/used_routes.h"

#include <stdio.h>
#include <string.h>

#include "common/base/minmax.h"
#include "replica/history/reader/event_query.h"

enum { NAMED_MAX = 12 };

struct search {
    const struct price *price;
    struct stay_viewer viewer;
    char other[NAMED_MAX][PRICE_ROUTE_SIZE];
    size_t others;
    bool has_more;
};

static void add_other(struct search *search, struct slice route)
{
    for (size_t i = 0; i < search->others; i++)
        if (slice_equals(route, search->other[i]))
            return;
    if (search->others == NAMED_MAX)
        search->has_more = true;
    else if (price_parse_route(route, search->other[search->others]))
        search->others++;
}

static bool is_selected(const struct search *search, const struct event *event)
{
    char quota[NAME_MAX_BYTES + 1], site[SITE_PREFIX_SIZE];

    snprintf(quota, sizeof quota, "%.*s", (int)event->name.len, event->name.bytes);
    (void)site_prefix_of_name((struct slice){event->of.bytes, event->of.len}, site);
    return event->change == EVENT_COUNT && stay_viewer_sees(search->viewer, quota) &&
           (*search->price->site == '\0' || strcmp(site, search->price->site) == 0);
}

/* Stops at a call on the route. */
static bool check_event(void *arg, const struct event *event)
{
    struct search *search = arg;
    struct call_details details;

    if (!is_selected(search, event) ||
        !call_details_parse(event->text.bytes, event->text.len, &details) ||
        details.route.len == 0)
        return true;
    if (slice_equals(details.route, search->price->route))
        return false;
    add_other(search, details.route);
    return true;
}

static json_t *warning_json(const struct search *search)
{
    const struct price *price = search->price;
    char names[NAMED_MAX * (PRICE_ROUTE_SIZE + 2)] = "";
    size_t len = 0;

    for (size_t i = 0; i < search->others; i++)
        len += (size_t)snprintf(names + len, sizeof names - len, "%s%s",
                                i > 0 ? ", " : "", search->other[i]);
    return json_sprintf("no call has used the route %s%s%s in the last %d days%s%s%s",
                        price->route, *price->site != '\0' ? " at the site " : "",
                        price->site, RECENT_CALLS_DAYS,
                        len > 0 ? ". Calls have used " : "", names,
                        search->has_more ? " and others" : "");
}

enum err used_routes_check(struct history_options options,
                           const struct history_node *node, struct stay_viewer viewer,
                           const struct price *price, json_t **warning)
{
    struct search search = {.price = price, .viewer = viewer};
    struct event_query query = {.options = options,
                                .kinds = 1U << EVENT_QUOTA,
                                .ignores_withdrawals = true,
                                .fn = check_event,
                                .arg = &search};
    enum err err;

    *warning = NULL;
    if (price_route_is_standard(price->route))
        return ERR_OK;
    query.options.host.muted = HISTORY_PROBLEM_ANY;
    query.options.use_fetched = true;
    query.options.filter = (struct history_filter){
        .has_since = true,
        .since_ms = node->now_ms - min_u64(node->now_ms, RECENT_CALLS_MS)};
    err = event_query_open(&query);
    if (err == ERR_OK)
        err = event_query_read(&query, &node->range);
    if (err == ERR_OK && !query.stopped && (*warning = warning_json(&search)) == NULL)
        err = ERR_MEMORY;
    event_query_close(&query);
    return err;
}
