/* replica/billing/call_search.h: Finds the call that has a key in the log, with all its legs. Errors
 * go to the host. */
#ifndef REPLICA_BILLING_CALL_SEARCH_H
#define REPLICA_BILLING_CALL_SEARCH_H
#include "replica/history/call_corrections.h"
#include "replica/history/reader/report_query.h"

/* The part of the log around a call. */
struct call_search {
    struct history_host host;
    const struct history_node *node;
    struct call_key key;
};

struct found_call {
    bool exists;     /* as a count, an estimate or an added call */
    bool is_counted; /* as a count or an estimate */
    bool is_estimate, is_running;
    /* As it was counted or added. The length is 0 if it is unknown. */
    uint64_t start_ms;
    uint32_t seconds;
    struct call_note stored; /* has the revision 0 if there is none */
    /* The stored note, or a new one with the changes that the call has inherited. It has all legs. */
    struct call_note note;
};

/* Both return false if the log cannot be read. */

/* `is_by_id` says that the key was made from Asterisk's id, and may have another time than the count. */
bool call_search_find(const struct call_search *search, bool is_by_id,
                      struct found_call *found);
/* Passes the corrected events of all quotas to `fn`, for at least a day on either side of the call.
 * `fn` returns false if out of memory. */
bool call_search_read(const struct call_search *search, event_fn *fn, void *arg);

#endif
