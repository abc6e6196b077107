/* replica/etcd_warden/plan.h: Decides what the warden does next with its node's etcd member.
 * No I/O.
 *
 * Each node adds its own member to etcd, as a learner, once it is able to start it. etcd
 * accepts only one learner at a time, which serialises joins. The node whose member is
 * the leader does the rest: it promotes learners and removes members. It removes a voter
 * only if the voter's node was removed or three other voters have taken over. Each
 * iteration of the warden's loop takes one step, chosen from the state that etcd reports
 * at that time.
 *
 * etcd reads the root certificates only at startup (etcd-io/etcd#11555). A running member
 * is *stale* once the certificates or the etcd binary have changed. Stale members restart
 * one at a time. */
#ifndef REPLICA_ETCD_WARDEN_PLAN_H
#define REPLICA_ETCD_WARDEN_PLAN_H
#include "replica/etcd_warden/member_status.h"

enum {
    /* After this many consecutive unexpected exits, a member's data is considered
     * corrupt. */
    PLAN_FAILURES = 3,
    /* How long an etcd member delays a restart for new certificates or a new binary:
     * while there is no leader, and while another voter is down, respectively. */
    PLAN_LEADERLESS_MS = 3000,
    PLAN_DEGRADED_MS = 10000,
    /* A learner blocks all other joins, so it is removed after being unreachable for
     * PLAN_LEARNER_UNREACHABLE_MS, or if it has not caught up within PLAN_LEARNER_MS. */
    PLAN_LEARNER_UNREACHABLE_MS = 20000,
    PLAN_LEARNER_MS = 15 * 60 * 1000,
    /* etcd keeps one day of history, from which a retried request recovers the counter
     * value that it first got. Once the database reaches PLAN_LARGE_BYTES, the history is
     * compacted to this many revisions: one hour at 100 calls a second. The request ids
     * themselves are still kept for a day. */
    PLAN_HISTORY = 360000,
    PLAN_COMPACT_MS = 10 * 60 * 1000, /* minimum interval between compactions */
};
#define PLAN_LARGE_BYTES (UINT64_C(1) << 30)

struct plan_view {
    const struct roster *roster;
    /* this node's entry in the cluster's node list; must not be marked as removed */
    const struct roster_node *self;
    bool running, has_data;
    /* this node was chosen to bootstrap the current etcd cluster as its first member */
    bool is_founder;
    /* The member cannot start. This machine may be a clone, with the real member running
     * elsewhere, so no step is taken. */
    bool blocked;
    bool stale; /* certificates or binary changed since the member started */
    /* The member's revisions are lower than another member's (etcd/revision_skew.h). */
    bool revision_lags;
    bool others_healthy;   /* all other voters respond and know a leader */
    bool leader_reachable; /* this node can connect to the leader's etcd peer port */
    unsigned failures;
    /* How long this node's etcd member has needed a restart for new certificates or a new
     * binary, how long etcd has had a learner, and how long that learner has been
     * unreachable. */
    uint64_t stale_ms, learner_ms, learner_unreachable_ms;
    uint64_t since_compaction_ms; /* time since this node's last STEP_COMPACT */
    /* The leader's status, including its member list; NULL if no leader responds. */
    const struct member_status *leader;
    bool is_leader; /* this node's member is the leader */
};

struct step {
    enum {
        STEP_NONE,
        STEP_BOOTSTRAP, /* start as the only member of a new etcd cluster */
        STEP_ADD,       /* ask the leader to add this node's member as a learner */
        STEP_JOIN,      /* start the member that STEP_ADD added */
        STEP_RESUME,    /* start the member with its existing data */
        STEP_RESTART,
        STEP_WIPE,    /* stop the member and delete its data */
        STEP_LEAVE,   /* remove this node's own `member` from etcd, then wipe it */
        STEP_REMOVE,  /* remove `member` from etcd */
        STEP_PROMOTE, /* promote the learner `member` to a voter */
        STEP_COMPACT, /* discard all but the last PLAN_HISTORY revisions */
    } kind;
    uint64_t member;
    bool needs_lock;    /* run only while holding the cluster-wide restart lock */
    const char *reason; /* reason for the log; a static string */
};

struct step plan_next(const struct plan_view *v);

#endif
