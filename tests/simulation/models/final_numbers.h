/* tests/simulation/models/final_numbers.h: what may be said of the numbers that etcd (etcd_faults.h) gives: none is given twice. */
#ifndef SIMULATION_MODELS_FINAL_NUMBERS_H
#define SIMULATION_MODELS_FINAL_NUMBERS_H
#include <stdbool.h>
#include <stdint.h>

#include "common/request/msg.h"

struct cluster;
struct member;
struct store;
struct numbers;

/* NULL: the history has no etcd. */
struct numbers *numbers_new(struct cluster *c);
void numbers_free(struct numbers *n);

/* The node says a FINAL number in a cluster: a durable note gives it, and nobody else has heard it. */
void numbers_said(const struct member *m, uint32_t counter,
                  const struct msg_request *request, int64_t number);
/* The same for a voter, who may have been counted before, for another counter. */
void numbers_voted(const struct member *m, uint32_t counter, unsigned person,
                   const struct msg_response *response);
/* True if a node waits for people. Then the others may wait for it, and give no FINAL number. */
bool numbers_may_lack(const struct cluster *c);
/* True if every durable count that can have a number has it. */
bool numbers_complete(const struct cluster *c);

#endif
