/* tests/simulation/cluster/outage_backlog.h: Checks that a restarted node counts as behind,
 * but serves reads, while it lacks blocks that a connected peer listed in its first HAVE. */
#ifndef TESTS_SIMULATION_CLUSTER_OUTAGE_BACKLOG_H
#define TESTS_SIMULATION_CLUSTER_OUTAGE_BACKLOG_H
#include <stdint.h>

struct member;

/* Call when `m` has accepted the HAVE in m->saying, before m->heard is updated. */
void outage_backlog_on_have(struct member *m, unsigned from);
/* Call after peers_turn(), with the same time. */
void outage_backlog_check(struct member *m, uint64_t now_ms);
/* Forgets all backlogs, and frees their memory. */
void outage_backlog_clear(struct member *m);

#endif
