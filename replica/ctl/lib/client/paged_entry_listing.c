#include "replica/ctl/lib/client/paged_entry_listing.h"

json_t *listing_request(const char *component, const char *name, const json_t *previous)
{
    return json_pack("{s:s, s:s*, s:s*}", "do", component, "name", name, "after",
                     previous != NULL ? json_get_text(previous, "last", NULL) : NULL);
}

enum ctl_exit listing_each(struct ctl *ctl, const char *component, const char *name,
                           listing_fn *fn, void *arg)
{
    json_t *page = NULL, *previous;
    enum ctl_exit code = CTL_OK;
    const json_t *item;
    bool more = true, keep_going = true;
    size_t i;

    while (code == CTL_OK && more) {
        previous = page;
        code = ctl_request(ctl, listing_request(component, name, previous), &page);
        json_decref(previous);
        if (code != CTL_OK)
            return code;
        json_array_foreach(json_object_get(page, component), i, item)
        {
            keep_going = keep_going && fn(arg, item);
        }
        more = keep_going && json_get_true(page, "more");
    }
    json_decref(page);
    return code;
}
