/* tests/simulation/models/limits.h: callers who take places and count against quotas, in histories of `sim --limits`, and what they are
 * promised:
 *   - of calls that were told FINAL, never more go on than the limit has places; nor does FINAL pass a quota;
 *   - the places of a dead worker or a silent node become free, and no others;
 *   - when faults have ceased, exactly the free places can be taken, and a quota has what was counted. */
#ifndef SIMULATION_MODELS_LIMITS_H
#define SIMULATION_MODELS_LIMITS_H
#include "tests/simulation/cluster/cluster.h"

/* A node knows a count of a quota by its id for so long: short, so that histories come to sums. */
enum { SIM_QUOTA_IDS_MS = 15 * 1000 };

struct sim_limits;

/* NULL: it is another kind of history. */
struct sim_limits *sim_limits_new(struct cluster *c);
void sim_limits_free(struct sim_limits *l);
/* EVENT_LIMITS: workers name their calls, callers come and go. With a number, callers only come to the node that is 1 less. */
void sim_limits_turn(struct cluster *c, uint64_t number);
/* A process has begun: callers come before it has met its peers. */
void sim_limits_started(const struct member *m);

/* True if one of these callers has asked it. */
static inline bool sim_limits_asked(const struct msg_request *request)
{
    return request->verb == VERB_LIMIT || request->verb == VERB_FREE ||
           (request->verb == VERB_COUNT && request->of.len > 0);
}
/* The answer has reached its worker. */
void sim_limits_answered(struct member *m, const struct msg_request *request,
                         const struct msg_response *response);
/* Faults have ceased, and all nodes are equal: one more step of the last checks. Returns true when they are through. */
bool sim_limits_finish(struct cluster *c);

#endif
