/* tests/simulation/models/quotas.h: Simulates callers that count against a few hot quota
 * keys, and an administrator who resets some (`sim --limits`). It checks these guarantees:
 *   - FINAL counts never exceed a quota, whatever the clocks say.
 *   - A node that alone counts a key denies only what does not fit, and reports no total above max.
 *   - After the fault phase, each total matches what was counted in its period since the
 *     last reset, and takes one record for each node.
 *   - A period ends at one time for all of its counts. */
#ifndef SIMULATION_MODELS_QUOTAS_H
#define SIMULATION_MODELS_QUOTAS_H
#include "tests/simulation/cluster/cluster.h"

struct sim_quotas;

/* Returns NULL unless the history is of `sim --limits`. Release with free(). */
struct sim_quotas *sim_quotas_new(struct cluster *c);
/* Handles EVENT_QUOTAS: callers arrive, retry, or a key is reset. */
void sim_quotas_tick(struct cluster *c);

/* Returns true if the request came from this model, or from one of `sim --quotas`. */
static inline bool sim_quotas_owns_request(const struct msg_request *request)
{
    return request->verb == VERB_COUNT ? request->of.len > 0 : request->per == PER_ANY;
}
void sim_quotas_on_response(struct member *m, const struct msg_request *request,
                            const struct msg_response *response);
/* Runs the next stage of the final checks. Call after the fault phase, while all nodes
 * have the same state. Returns true when all stages are done. */
bool sim_quotas_finish(struct cluster *c);

/* ---- shared with the models of `sim --quotas` ---- */

/* Returns a random node that takes calls. */
unsigned sim_quotas_draw_node(const struct cluster *c, struct rng *rng);
void sim_quotas_send(struct cluster *c, unsigned node, const struct msg_request *request);
bool sim_quotas_lost_a_disk(const struct cluster *c);

#endif
