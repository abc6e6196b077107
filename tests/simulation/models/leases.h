/* tests/simulation/models/leases.h: Simulates guarded calls that share caps (`sim --leases`). Calls
 * start at all nodes, some at the same instant. A guard's request may be delayed, a guard may
 * move to another node, and a call may vanish without a count.
 *
 * Unless a clock is wrong, no lease outlives its last renewal by more than its TTL. Unless a clock
 * stands still, none stays stored.
 * One history in four has no faults, and also checks that:
 *   - Every node sees exactly the running calls, with their units and their order.
 *   - No call is seen both as a lease and as a count.
 *   - An account is billed at most its cap, plus one unit for each call that was cut off, or
 *     was allowed only its first unit.
 *   - A call is logged about once a minute. */
#ifndef SIMULATION_MODELS_LEASES_H
#define SIMULATION_MODELS_LEASES_H
#include "tests/simulation/cluster/cluster.h"

struct sim_leases;

/* Removes the faults from the plan of one history in four. */
void sim_leases_plan(struct cluster *c);
/* Returns NULL unless the history is of `sim --leases`. Release with free(). */
struct sim_leases *sim_leases_new(struct cluster *c);
/* Handles EVENT_LEASES: calls start and end, and their guards ask. */
void sim_leases_tick(struct cluster *c);
/* Returns true once all leases are gone. Call after the fault phase, while all nodes have the
 * same state. */
bool sim_leases_finish(struct cluster *c);

#endif
