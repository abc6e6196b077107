#include "replica/ctl/lib/client/name_search.h"

#include <string.h>

#include "replica/ctl/lib/ctl.h"

enum { TIMEOUT_MS = 1000 };

/* Searches every array of a response. */
static bool page_has_match(json_t *page, const char *pattern)
{
    const char *member;
    json_t *items;

    json_object_foreach(page, member, items)
    {
        for (size_t i = 0; i < json_array_size(items); i++)
            if (ctl_name_matches(pattern, json_array_get(items, i)))
                return true;
    }
    return false;
}

/* Repeats `request` for each page until a name matches, and frees it. */
static bool listing_has_match(struct ctl_node *node, json_t *request, const char *pattern)
{
    bool found = false, more = true;
    json_t *page;

    while (!found && more &&
           ctl_node_try_request(node, json_incref(request), TIMEOUT_MS, &page) ==
               ERR_OK) {
        found = page_has_match(page, pattern);
        more = json_get_true(page, "more") &&
               json_object_set(request, "after", json_object_get(page, "last")) == 0;
        json_decref(page);
    }
    json_decref(request);
    return found;
}

static json_t *counters_request(const char *pattern)
{
    return json_pack("{s:s, s:s%, s:b}", "do", "counters", "prefix", pattern,
                     strcspn(pattern, "*?[\\"), "all", true);
}

bool name_search_finds(struct ctl_node *node, const char *pattern)
{
    return node->running &&
           (listing_has_match(node, counters_request(pattern), pattern) ||
            listing_has_match(node, ctl_plain_request("usage"), pattern) ||
            listing_has_match(node, ctl_plain_request("lists"), pattern));
}
