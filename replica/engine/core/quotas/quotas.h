/* replica/engine/core/quotas/quotas.h: Quotas, which cap the sum of the counts in a period.
 * They are stored in the map of the limits component, which passes their requests to
 * these functions.
 *
 * A node writes first and checks afterwards. It logs a record for the count, ranked above
 * every record it has seen, and waits until all nodes agree (core/peer_rules.h). It then
 * holds all lower-ranking records, and denies the count if those leave no room for it.
 * The record also remembers the request id. When that expires, the node merges the record
 * into its one sum for the key and period. */
#ifndef REPLICA_ENGINE_CORE_QUOTAS_QUOTAS_H
#define REPLICA_ENGINE_CORE_QUOTAS_QUOTAS_H
#include "common/request/carry_msg.h"
#include "replica/engine/core/core.h"
#include "replica/engine/core/quotas/quota_index.h"

/* Returns true if the request, which the limits component received, is for a quota. */
static inline bool quotas_handle(const struct msg_request *request)
{
    return request->verb == VERB_COUNT || request->verb == VERB_GET ||
           request->verb == VERB_FORGET || request->verb == VERB_CARRY ||
           request->verb == VERB_CHARGE;
}

/* ---- the quotas' part of struct component ---- */

bool quotas_intercept(const struct core *core, const struct msg_request *request);
bool quotas_has_key(const struct core *core, const struct msg_request *request,
                    bool legacy_only);
void quotas_read(const struct core *core, const struct msg_request *request,
                 struct msg_response *response);
enum core_verdict quotas_submit(struct core *core, const struct msg_request *request,
                                uint64_t completion_id, size_t space,
                                struct msg_response *response);
void quotas_settle(const struct core *core, const struct msg_request *request,
                   struct msg_response *response);
void quotas_gather(struct core *core, size_t space);
uint64_t quotas_due(const struct core *core);
/* Lists one item for each key and period. Call it only if the map's first key after `key`
 * is a quota's. */
bool quotas_next(const struct core *core, const char *key, uint8_t key_len,
                 struct listed_key *item);

/* ---- statistics ---- */

/* Writes the statistics of up to `size` names that have, or have not, refused a request
 * after since_ms. Returns their number. */
size_t quotas_stats(const struct core *core, bool refused, uint64_t since_ms,
                    struct core_limit *limits, size_t size);
/* Returns the number of keys that have a total, over all names. */
size_t quotas_key_count(const struct core *core);
/* Returns the name with the most keys, or "" if there is none, and sets *count to their number. */
const char *quotas_largest_name(const struct core *core, size_t *count);

#endif
