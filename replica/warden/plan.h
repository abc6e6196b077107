/* replica/warden/plan.h: what the warden does next with its node's member of etcd. No I/O.
 *
 * A node adds its own member, as a learner, once it can start it. etcd takes one learner at a time, and so orders joins. The node
 * whose member leads does the rest: it gives a learner its vote, and removes members. A member is removed only when its node is, or
 * when three others have taken over. Each turn is one step, and is decided anew from what etcd says.
 *
 * etcd reads the root certificates only at its start (etcd-io/etcd#11555). A member is *stale* once they or the program have
 * changed. Stale members restart one at a time. */
#ifndef REPLICA_WARDEN_PLAN_H
#define REPLICA_WARDEN_PLAN_H
#include "replica/warden/member_status.h"

enum {
    PLAN_FAILURES =
        3, /* ends in a row, after which a member's data is taken for damaged */
    /* A stale member waits so long for a leader, and so long for another member to come back. */
    PLAN_LEADERLESS_MS = 3000,
    PLAN_PATIENCE_MS = 10000,
    /* A learner keeps all others out. It is removed if it cannot be reached for so long, or has not caught up in so long. */
    PLAN_LEARNER_AWAY_MS = 20000,
    PLAN_LEARNER_MS = 15 * 60 * 1000,
    /* etcd keeps a day of history, in which a repeated id finds its first number. Once it has PLAN_LARGE_BYTES, it keeps only so many
     * changes: an hour's at 100 calls a second. The ids themselves stay for a day. */
    PLAN_HISTORY = 360000,
    PLAN_COMPACT_MS = 10 * 60 * 1000, /* between two times */
};
#define PLAN_LARGE_BYTES (UINT64_C(1) << 30)

struct plan_view {
    const struct roster *roster;
    const struct roster_node *self; /* a live node of it */
    bool runs, has_data;
    bool founds; /* it may begin this era */
    bool
        blocked; /* it cannot start: the machine may be a copy, and the member another's */
    bool stale;  /* since stale_ms */
    bool lower;  /* it has lower revisions than another member (etcd/revision_skew.h) */
    bool all_work;  /* all other members with a vote answer, and know a leader */
    bool ways_open; /* this node reaches the leader's port for members */
    unsigned failures;
    uint64_t stale_ms, learner_ms, learner_away_ms; /* how long each has lasted */
    uint64_t compacted_ms; /* since STEP_COMPACT was done here last */
    /* What the leader says, with its list of members; NULL: none answers. */
    const struct member_status *leader;
    bool leads; /* that is this node's member */
};

struct step {
    enum {
        STEP_REST,
        STEP_FOUND,  /* start as the only member of a new etcd */
        STEP_ADD,    /* become a learner of the leader's etcd */
        STEP_JOIN,   /* start as that learner */
        STEP_RESUME, /* start with the data that is there */
        STEP_RESTART,
        STEP_WIPE,    /* end the member, and delete its data */
        STEP_LEAVE,   /* remove `member`, which is this node's, and then wipe */
        STEP_REMOVE,  /* `member` */
        STEP_PROMOTE, /* `member` */
        STEP_COMPACT, /* forget all but the last PLAN_HISTORY changes */
    } kind;
    uint64_t member;
    bool in_turn;    /* only while no other node does such a step */
    const char *why; /* for the log; static */
};

struct step plan_next(const struct plan_view *view);

#endif
