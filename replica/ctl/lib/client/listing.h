/* replica/ctl/lib/client/listing.h: all keys of a component, page by page. `component` is its name, such as "notes". */
#ifndef REPLICA_CTL_LIB_CLIENT_LISTING_H
#define REPLICA_CTL_LIB_CLIENT_LISTING_H
#include "replica/ctl/lib/ctl.h"

/* Returns false to end the list. */
typedef bool listing_fn(void *arg, const json_t *item);

/* Request a page: behind the page before, or the first one if that is NULL. name: only keys of this name; NULL: all. */
json_t *listing_request(const char *component, const char *name, const json_t *before);

/* Give each key to fn.
 * Errors: as ctl_request() */
enum ctl_exit listing_each(struct ctl *ctl, const char *component, const char *name,
                           listing_fn *fn, void *arg);

#endif
