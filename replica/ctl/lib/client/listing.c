#include "replica/ctl/lib/client/listing.h"

json_t *listing_request(const char *component, const char *name, const json_t *before)
{
    return json_pack("{s:s, s:s*, s:s*}", "do", component, "name", name, "after",
                     before != NULL ? json_get_text(before, "last", NULL) : NULL);
}

enum ctl_exit listing_each(struct ctl *ctl, const char *component, const char *name,
                           listing_fn *fn, void *arg)
{
    json_t *page = NULL, *before;
    enum ctl_exit code = CTL_FINE;
    const json_t *item;
    bool more = true, wanted = true;
    size_t i;

    while (code == CTL_FINE && more) {
        before = page;
        code = ctl_request(ctl, listing_request(component, name, before), &page);
        json_decref(before);
        if (code != CTL_FINE)
            return code;
        json_array_foreach(json_object_get(page, component), i, item)
        {
            wanted = wanted && fn(arg, item);
        }
        more = wanted && json_get_true(page, "more");
    }
    json_decref(page);
    return code;
}
