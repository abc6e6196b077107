/* tests/simulation/models/deadlines.h: callers who wait for FINAL numbers, each as long as he likes. Nobody waits longer than that, and
 * what the disk takes; and how long one of them waits changes nothing for the others. */
#ifndef SIMULATION_MODELS_DEADLINES_H
#define SIMULATION_MODELS_DEADLINES_H
#include <stdbool.h>

#include "common/request/msg.h"
#include "tests/simulation/cluster/cluster.h"

/* How long the caller waits, and what he wants to hear then. */
void patience_draw(struct cluster *c, struct msg_request *request);
/* True if he hears UNKNOWN rather than a PROVISIONAL number. */
bool patience_late_fails(const struct member *m, const struct msg_request *request);

/* The process takes his question; and answers it. */
void patience_taken(const struct member *m, struct ask *ask);
void patience_answered(const struct member *m, const struct ask *ask,
                       const struct msg_response *response);

/* No more faults, and all nodes are equal: callers who hardly wait ask beside others who do, who all have to hear FINAL numbers.
 * EVENT_TRIAL is one moment of that. */
void patience_begin(struct cluster *c, uint64_t in_ms);
void patience_try(struct cluster *c);

#endif
