/* tests/simulation/models/generic_component_requests.h: Generates requests, in `sim --notes`, for
 * components that have no model of their own in the simulator. It uses each of a
 * component's verbs, with the options that its verb_spec accepts. The general checks then
 * cover that component too: a node's state must follow from its blocks, across crashes
 * and checkpoints, in whatever order the blocks arrived. */
#ifndef SIMULATION_MODELS_GENERIC_COMPONENT_REQUESTS_H
#define SIMULATION_MODELS_GENERIC_COMPONENT_REQUESTS_H
#include "tests/simulation/cluster/cluster.h"

/* Return true if the component with this number, or with this verb, has no model of its
 * own in the simulator. */
static inline bool sim_generic_covers_component(uint8_t number)
{
    return number > COMPONENT_NOTES;
}
bool sim_generic_covers_verb(uint8_t verb);

/* Sends one random request to each component without a model. Consumes no random numbers
 * if there is no such component. */
void sim_generic_call(struct cluster *c, struct rng *rng);
void sim_generic_on_response(struct member *m, const struct msg_request *request,
                             const struct msg_response *response);

#endif
