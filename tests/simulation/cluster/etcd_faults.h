/* tests/simulation/cluster/etcd_faults.h: the simulated etcd of a cluster: what happens to it, and what its administrator does. It has three
 * members, and each node asks one of them until that fails, then the next one. Only histories whose plan has `etcd` have one. */
#ifndef SIMULATION_CLUSTER_ETCD_FAULTS_H
#define SIMULATION_CLUSTER_ETCD_FAULTS_H
#include <stdbool.h>
#include <stdint.h>

#include "tests/simulation/schedule.h"

struct cluster;
struct member;
struct store;
struct sim_etcd;

/* NULL: the history has none. */
struct sim_etcd *sim_etcd_new(struct cluster *c);
void sim_etcd_free(struct sim_etcd *e);

/* To look into it. */
struct store *sim_etcd_store(const struct sim_etcd *e);

/* A process starts, or its tally.conf has changed. */
void sim_etcd_configure(struct member *m);
/* Asks if there is anything to ask. Returns when the process wants to ask again, by its own clock. */
uint64_t sim_etcd_ask(struct member *m);
/* A message on the way to etcd or back. */
void sim_etcd_event(struct sim_etcd *e, const struct event *event);
/* Something happens to etcd, or the administrator looks at it. */
void sim_etcd_fault(struct sim_etcd *e);
/* From here on nothing happens to it any more. */
void sim_etcd_calm(struct sim_etcd *e);
/* True if it went back once, so that it does not know what it had done. */
bool sim_etcd_was_lost(const struct sim_etcd *e);

#endif
