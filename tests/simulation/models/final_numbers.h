/* tests/simulation/models/final_numbers.h: Checks the FINAL numbers that a cluster gets
 * from etcd (sim_etcd.h): no number may be issued twice. */
#ifndef SIMULATION_MODELS_FINAL_NUMBERS_H
#define SIMULATION_MODELS_FINAL_NUMBERS_H
#include <stdbool.h>
#include <stdint.h>

#include "common/request/msg.h"

struct cluster;
struct lost_races;
struct member;
struct store;
struct numbers;

/* Returns NULL if the history has no etcd. */
struct numbers *sim_final_numbers_new(struct cluster *c);
void sim_final_numbers_free(struct numbers *n);

/* Checks a FINAL (cluster-wide unique) number that a node returns to a caller: a durable
 * log record must have issued it, and no other caller may have received it. */
void sim_final_numbers_check(const struct member *m, uint32_t counter,
                             const struct msg_request *request, int64_t number);
/* Checks the FINAL number returned to a voter, who may already have been counted for a
 * different counter. */
void sim_final_numbers_check_vote(const struct member *m, uint32_t counter,
                                  unsigned person, const struct msg_response *response);
/* The history must have etcd. */
struct lost_races *sim_final_numbers_lost_races(const struct cluster *c);
/* Returns true if some node is stuck until an operator intervenes. The other nodes may
 * then be waiting for it, and issue no FINAL numbers. */
bool sim_final_numbers_may_stall(const struct cluster *c);
/* Returns true if every durable count that can get a FINAL number has one. */
bool sim_final_numbers_complete(const struct cluster *c);

#endif
