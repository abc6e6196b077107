/* tests/simulation/models/final_number_deadlines.h: Checks the timeouts of callers that wait for FINAL
 * numbers. Each caller may choose its own timeout. No response may take longer than that
 * plus the time lost to the disk, and one caller's timeout must not affect another
 * caller. */
#ifndef SIMULATION_MODELS_FINAL_NUMBER_DEADLINES_H
#define SIMULATION_MODELS_FINAL_NUMBER_DEADLINES_H
#include <stdbool.h>

#include "common/request/msg.h"
#include "tests/simulation/cluster/cluster.h"

/* Randomly sets the request's timeout, and whether it then fails or accepts a provisional
 * number. */
void sim_deadlines_draw(struct cluster *c, struct msg_request *request);
/* Returns true if the request gets UNKNOWN on timeout, rather than a PROVISIONAL
 * number. */
bool sim_deadlines_fails_on_timeout(const struct member *m,
                                    const struct msg_request *request);

/* Record when the state process accepts a request, and check that its response arrives in
 * time. */
void sim_deadlines_on_request(const struct member *m, struct ask *pending);
void sim_deadlines_on_response(const struct member *m, const struct ask *pending,
                               const struct msg_response *response);

/* Probes a cluster that has converged after the fault phase: callers with long timeouts
 * must all get FINAL numbers, even alongside callers with very short ones.
 * sim_deadlines_schedule_probes() schedules several EVENT_TRIALs, and
 * sim_deadlines_probe() handles one. */
void sim_deadlines_schedule_probes(struct cluster *c, uint64_t in_ms);
void sim_deadlines_probe(struct cluster *c);

#endif
