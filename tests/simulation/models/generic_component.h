/* tests/simulation/models/generic_component.h: callers for components that have no model in the simulator, in histories of `sim --notes`. They ask
 * each verb of such a component, with the options that its row offers. What is checked of all state then holds for it, too: a node's
 * state is what its blocks say, after crashes and checkpoints and in whichever order they came. */
#ifndef SIMULATION_MODELS_GENERIC_COMPONENT_H
#define SIMULATION_MODELS_GENERIC_COMPONENT_H
#include "tests/simulation/cluster/cluster.h"

/* True if the simulator has no model of the component with this number, or of the one with this verb. */
static inline bool sim_further_component(uint8_t number)
{
    return number > COMPONENT_NOTES;
}
bool sim_further_verb(uint8_t verb);

/* Somebody asks each of them something. Without such a component it draws no number. */
void sim_further_call(struct cluster *c, struct rng *rng);
void sim_further_answered(struct member *m, const struct msg_request *request,
                          const struct msg_response *response);

#endif
