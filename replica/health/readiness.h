/* replica/health/readiness.h: whether a node serves callers and programs now, and if not, why, and what to do. One function decides it for
 * tallyctl status, top and doctor, /healthz, /metrics and its alerts, the page in the browser and systemd's status line. No I/O.
 *
 * The state process publishes the facts about itself once a second (replica/shm/status.h). What it cannot say of itself, that it is
 * away or hangs, is added by those who look. */
#ifndef REPLICA_HEALTH_READINESS_H
#define REPLICA_HEALTH_READINESS_H
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* Each reason and its name in /healthz and tally_not_serving. If several hold, the first one is told. */
#define READINESS_REASONS(X)                                                   \
    X(STOPPING, "stopping") /* the node takes no more calls */                 \
    X(AWAY, "starting")     /* no state process that has recovered */          \
    X(HANGS, "hanging")     /* it runs, and does nothing */                    \
    X(REMOVED, "removed")   /* from its cluster */                             \
    X(FULL, "disk-full")                                                       \
    X(JOINING, "joining")         /* it has to catch up with a peer first */   \
    X(COPIES, "copies")           /* too few nodes are there to hold copies */ \
    X(WORKERS, "no-worker")       /* no worker takes calls */                  \
    X(DESCRIPTORS, "descriptors") /* or memory: no worker can take one more */ \
    X(REFUSED, "refused")         /* `allow` has none of the callers */
#define READINESS_REASON(name, text) READINESS_##name,
enum readiness_reason {
    READINESS_YES,
    READINESS_REASONS(READINESS_REASON) READINESS_REASON_COUNT
};
#undef READINESS_REASON

/* All zero: a node that serves. */
struct readiness_facts {
    bool stopping, away, hangs;
    bool removed, full;
    bool joining, alone; /* alone: no peer is connected */
    bool copies_missing; /* new counts are refused for want of copies */
    uint64_t copies, nodes;
    /* Workers: how many there are to be, how many take calls, have all the calls that they may have, and lack descriptors or
     * memory for one more. All 0: a witness, or a node that does not tell. */
    uint64_t workers, taking, busy, lacking;
    /* The address whose calls are refused while none was ever taken, or "". */
    char refused_from[46];
};

struct readiness {
    enum readiness_reason reason;
    char what[256], todo[256]; /* "" if callers and programs are served */
};

/* What the answer to `status` (replica/control/control.h) says of a node that runs; one of an earlier version says less. */
void readiness_read(const json_t *status, struct readiness_facts *facts);

void readiness_judge(const struct readiness_facts *facts, struct readiness *readiness);

/* As in READINESS_REASONS; "" for READINESS_YES. */
const char *readiness_name(enum readiness_reason reason);

#endif
