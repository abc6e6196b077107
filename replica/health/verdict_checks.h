/* replica/health/verdict_checks.h: The groups of checks that make up a verdict (verdict.h), and the list
 * to which they add their problems. `status` and `peers` are the node's responses. No I/O. */
#ifndef REPLICA_HEALTH_VERDICT_CHECKS_H
#define REPLICA_HEALTH_VERDICT_CHECKS_H
#include "replica/health/verdict.h"

#define MIB (UINT64_C(1) << 20)

struct verdict {
    enum verdict_word severity;
    json_t *not_ok, *attention; /* JSON arrays of the problems found, by severity */
    bool has_roster;            /* the cluster is managed by tallyctl cluster */
};

/* Adds a problem. The formatted text is the description, a newline, then the remedy. */
void verdict_add(struct verdict *v, enum verdict_word severity, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

void verdict_check_local(struct verdict *v, const json_t *status,
                         const struct verdict_around *around);
/* Runs only the local checks of the capacity for notes and quotas. */
void verdict_check_keys(struct verdict *v, const json_t *status);
void verdict_check_replication(struct verdict *v, const json_t *status);
void verdict_check_peers(struct verdict *v, const json_t *status, const json_t *peers,
                         const struct verdict_around *around);
void verdict_check_peer_clock(struct verdict *v, const json_t *peer, const char *name);

#endif
