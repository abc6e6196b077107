/* replica/phones/locks.h: Finds the locked phones (common/request/phone_lock.h) in the
 * node's state, and reports changes to the journal. */
#ifndef REPLICA_PHONES_LOCKS_H
#define REPLICA_PHONES_LOCKS_H
#include <jansson.h>

#include "replica/phones/key_scan.h"

/* Continues a scan of PHONE_LOCK_QUOTA for a bounded number of keys, because calls wait
 * meanwhile. Returns an array of {"phone", "name", "period", "bound", "since_ms"}, or NULL if out
 * of memory. Sets *more if the scan has not reached the end. */
json_t *locks_next_page(const struct core *core, struct key_scan *scan, bool *more);

/* Reads one page, and logs each lock that is new to this process or has been lifted. The
 * state process calls this periodically, so it also reports the locks of other nodes.
 * With `hides_phones`, the journal gets no phone's name. */
void locks_monitor(const struct core *core, unsigned country, bool hides_phones);
/* If a write may set or lift a lock, the state process calls locks_publish() before it responds.
 * The lock file then lacks every lifted lock. A new one can be later if a scan has several pages. */
bool locks_may_change(const struct msg_request *write);
void locks_publish(const struct core *core, unsigned country);
/* Returns the number of locks that locks_monitor() knows. */
size_t locks_count(void);

#endif
