#include "replica/ctl/lib/client/paged_entry_listing.h"

#include <string.h>

#include "common/base/oom.h"
#include "common/text/name.h"

json_t *listing_request(const char *component, const char *name, const json_t *previous)
{
    return json_pack("{s:s, s:s*, s:s*}", "do", component, "name", name, "after",
                     previous != NULL ? json_get_text(previous, "last", NULL) : NULL);
}

/* Repeats `request` for each page, and frees it. Patterns are matched here rather than in
 * the state process, which callers are waiting for. */
static enum ctl_exit read_pages(struct ctl *ctl, json_t *request, const char *pattern,
                                listing_fn *fn, void *arg)
{
    enum ctl_exit code = CTL_OK;
    bool more = true;

    while (code == CTL_OK && more) {
        const json_t *item;
        json_auto_t *page = NULL;
        size_t i;

        code = ctl_request(ctl, json_incref(request), &page);
        json_array_foreach(json_object_get(page, json_get_text(request, "do", "")), i,
                           item)
        {
            more = more && (!ctl_name_matches(pattern, item) || fn(arg, item));
        }
        more = more && json_get_true(page, "more");
        oom_check(!more ||
                  json_object_set(request, "after", json_object_get(page, "last")) == 0);
    }
    json_decref(request);
    return code;
}

bool listing_append(void *array, const json_t *item)
{
    oom_check(json_array_append(array, (json_t *)item) == 0);
    return true;
}

enum ctl_exit listing_each(struct ctl *ctl, const char *component, const char *name,
                           listing_fn *fn, void *arg)
{
    return read_pages(ctl, listing_request(component, name, NULL), NULL, fn, arg);
}

enum ctl_exit listing_each_of(struct ctl *ctl, json_t *request, listing_fn *fn, void *arg)
{
    return read_pages(ctl, request, NULL, fn, arg);
}

enum ctl_exit listing_match(struct ctl *ctl, const char *component, const char *pattern,
                            listing_fn *fn, void *arg)
{
    if (!ctl_is_pattern(pattern))
        return listing_each(ctl, component, pattern, fn, arg);
    return read_pages(ctl, listing_request(component, NULL, NULL), pattern, fn, arg);
}

enum ctl_exit listing_match_counters(struct ctl *ctl, const char *pattern, bool all,
                                     listing_fn *fn, void *arg)
{
    const char *prefix = pattern != NULL ? pattern : "";
    const size_t len = strcspn(prefix, "*?[\\");

    if (len > 0 && !name_valid(prefix, len))
        return CTL_OK; /* No name can match. */
    return read_pages(ctl,
                      json_pack("{s:s, s:s%, s:b}", "do", "counters", "prefix", prefix,
                                len, "all", all),
                      pattern, fn, arg);
}
