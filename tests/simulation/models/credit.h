/* tests/simulation/models/credit.h: Simulates prepaid accounts (`sim --quotas`). A payment
 * job tops them up and repeats its payments, and callers spend the credit at all nodes at
 * once with max=0. Unless a disk is lost, it checks that:
 *   - The FINAL counts of an account never exceed its payments.
 *   - Each payment is credited once, however late and at whichever node it is repeated.
 *   - A payment changes its account's revision at each node that it reaches, and a call does not.
 *   - An account with a soft maximum shows that maximum, and none of its counts is denied. */
#ifndef SIMULATION_MODELS_CREDIT_H
#define SIMULATION_MODELS_CREDIT_H
#include "tests/simulation/cluster/cluster.h"

struct sim_credit;

/* Returns NULL unless the history is of `sim --quotas`. Release with free(). */
struct sim_credit *sim_credit_new(struct cluster *c);
/* Handles EVENT_CREDIT: a payment is made or repeated, or callers arrive. */
void sim_credit_tick(struct cluster *c);
void sim_credit_on_response(struct member *m, const struct msg_request *request,
                            const struct msg_response *response);
/* Waits until all counts are merged, then checks the balances and returns true. Call after
 * the fault phase, while all nodes have the same state. */
bool sim_credit_finish(struct cluster *c);

#endif
