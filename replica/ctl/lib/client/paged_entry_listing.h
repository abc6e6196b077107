/* replica/ctl/lib/client/paged_entry_listing.h: Fetches from the node, page by page, all entries that
 * one of its features (a component) stores. `component` is the feature's name, such as
 * "notes". */
#ifndef REPLICA_CTL_LIB_CLIENT_PAGED_ENTRY_LISTING_H
#define REPLICA_CTL_LIB_CLIENT_PAGED_ENTRY_LISTING_H
#include "replica/ctl/lib/ctl.h"

/* Called for each entry. Returns false to stop the listing. */
typedef bool listing_fn(void *arg, const json_t *item);
/* A listing_fn that collects the entries in a JSON array. */
bool listing_append(void *array, const json_t *item);

/* Builds the request for the page after `previous`, or for the first page if that is
 * NULL. Only entries called `name` are listed, or all if it is NULL. */
json_t *listing_request(const char *component, const char *name, const json_t *previous);

/* Calls fn for each entry called `name`, or for every entry if `name` is NULL.
 * Errors: as ctl_request() */
enum ctl_exit listing_each(struct ctl *ctl, const char *component, const char *name,
                           listing_fn *fn, void *arg);

/* Like listing_each(), for any request whose "do" also names the list. It frees the request. */
enum ctl_exit listing_each_of(struct ctl *ctl, json_t *request, listing_fn *fn,
                              void *arg);
/* Like listing_each(), but `pattern` may also be a shell glob. */
enum ctl_exit listing_match(struct ctl *ctl, const char *component, const char *pattern,
                            listing_fn *fn, void *arg);
/* Like listing_match(), for counters. Retired ones are included only if `all` is true. */
enum ctl_exit listing_match_counters(struct ctl *ctl, const char *pattern, bool all,
                                     listing_fn *fn, void *arg);

#endif
