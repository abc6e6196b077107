/* tests/simulation/models/watchers.h: Simulates Asterisks whose calls hold watched slots
 * (`sim --limits`). Their connections run the worker's real state machine. Channel names
 * are reused, masquerades hide channels, responses are garbled, watchers stall, compete
 * and get lost, and Asterisks are killed. It checks these guarantees:
 *   - A live, watched call keeps its slot, and those that got FINAL never exceed the limit.
 *   - An ended call loses its slot in the watcher's next round, or when Asterisk dies, and
 *     never causes the refusal of a call from the same Asterisk.
 *   - A call is left to a watcher only if there is one, and only one call opens it.
 *   - A watcher gets only its own Asterisk's holders, and none once it has been replaced. */
#ifndef SIMULATION_MODELS_WATCHERS_H
#define SIMULATION_MODELS_WATCHERS_H
#include "tests/simulation/cluster/cluster.h"

/* The number of an EVENT_LIMITS for sim_watchers_tick(). */
enum { SIM_WATCHERS_EVENT = 1000 };

struct sim_watchers;

struct sim_watchers *sim_watchers_new(struct cluster *c);
void sim_watchers_free(struct sim_watchers *s);
/* Runs the connections that are due, and schedules the next tick if there is more to do. */
void sim_watchers_tick(struct sim_watchers *s);
/* Returns false if the request did not come from this model. */
bool sim_watchers_on_response(struct sim_watchers *s, const struct msg_request *request,
                              const struct msg_response *response);
/* The node has just started after a reboot, which has killed the Asterisks on its machine. */
void sim_watchers_reboot(struct sim_watchers *s, unsigned node);
/* Call when all calls have ended longer ago than a lease lasts. */
void sim_watchers_check_drained(const struct sim_watchers *s);

#endif
