/* tests/simulation/models/limits.h: Simulates callers that acquire slots of limits
 * (`sim --limits`), and checks these guarantees:
 *   - Active calls that got FINAL never outnumber a limit's slots.
 *   - The slots of a dead worker or a silent node are released, and no others.
 *   - Neither a full disk nor a reboot keeps or brings back the slots of ended calls.
 *   - A lone node decides as if its requests ran one after another.
 *   - A node's count of today's denials starts at 0 at midnight, and misses none.
 *   - After the fault phase, exactly the free slots can be acquired. */
#ifndef SIMULATION_MODELS_LIMITS_H
#define SIMULATION_MODELS_LIMITS_H
#include "tests/simulation/cluster/cluster.h"
#include "tests/simulation/models/quotas.h"

/* How long a node remembers the request id of a quota count. It is short, so that counts
 * get merged into sums within one history. */
enum { SIM_QUOTA_IDS_MS = 15 * 1000 };

struct sim_limits;

/* Returns NULL unless the history is of `sim --limits`. */
struct sim_limits *sim_limits_new(struct cluster *c);
void sim_limits_free(struct sim_limits *l);
/* Handles EVENT_LIMITS. If `number` is 0, runs one tick: workers renew leases, and
 * callers arrive and hang up. Otherwise it is SIM_WATCHERS_EVENT, or only sends new callers
 * to node `number` - 1. */
void sim_limits_event(struct cluster *c, uint64_t number);
/* Call when a state process starts. Schedules callers that arrive before it has contacted
 * its peers. */
void sim_limits_on_start(const struct member *m);

/* Returns true if the request came from a caller of this model or of that of quotas. */
static inline bool sim_limits_owns_request(const struct msg_request *request)
{
    return request->verb == VERB_LIMIT || request->verb == VERB_FREE ||
           sim_quotas_owns_request(request);
}
/* Call just before a node gets a request of any model. */
void sim_limits_on_request(const struct member *m, const struct msg_request *request);
/* Checks a response that has reached its worker, and updates the state of the call. */
void sim_limits_on_response(struct member *m, const struct msg_request *request,
                            const struct msg_response *response);
/* Runs the next stage of the final checks. Call after the fault phase, while all nodes
 * have the same state. Returns true when all stages are done. */
bool sim_limits_finish(struct cluster *c);

#endif
