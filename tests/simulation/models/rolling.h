/* tests/simulation/models/rolling.h: Simulates callers that keep redialing against rolling
 * quotas (`sim --quotas`). While clocks are right and no disk is lost, it checks that:
 *   - The FINAL counts that are requested and answered within one window's length add up to
 *     at most the maximum.
 *   - A node that alone counts a key denies only what does not fit into the window. */
#ifndef SIMULATION_MODELS_ROLLING_H
#define SIMULATION_MODELS_ROLLING_H
#include "tests/simulation/cluster/cluster.h"

struct sim_rolling;

/* Returns NULL unless the history is of `sim --quotas`. Release with free(). */
struct sim_rolling *sim_rolling_new(struct cluster *c);
/* Handles EVENT_ROLLING: callers arrive. */
void sim_rolling_tick(struct cluster *c);
void sim_rolling_on_response(struct member *m, const struct msg_request *request,
                             const struct msg_response *response);

#endif
