/* replica/etcd_warden/plan.h: Decides what the warden does next with its node's etcd member.
 * No I/O.
 *
 * etcd's voters converge on the *wanted* set, roster_etcd_members(). Each node adds its
 * own member to etcd, as a learner, once it is able to start it. etcd accepts only one
 * learner at a time, which serialises joins. The node whose member is the leader does the
 * rest: it promotes learners and removes members, but never a voter that the quorum
 * depends on. The member of a removed node keeps running until etcd has dropped it. Each
 * iteration of the warden's loop takes one step, chosen from the state that etcd reports
 * at that time.
 *
 * etcd reads the root certificates only at startup (etcd-io/etcd#11555). A running member
 * is *stale* once the certificates or the etcd binary have changed. Stale members restart
 * one at a time, under a lock in etcd. Only that restart revokes a removed node's access,
 * so it has a deadline that does not depend on etcd.
 *
 * A sole voter has a quorum by itself, so on an old disk image it continues a Raft log
 * that the real cluster has continued differently. Contact between the two crashes or
 * corrupts members. A sole voter is therefore *isolated*: it rejects all peers until the
 * cluster evidently grows from it. For the same reason it never promotes a learner that it
 * finds in its data at startup. */
#ifndef REPLICA_ETCD_WARDEN_PLAN_H
#define REPLICA_ETCD_WARDEN_PLAN_H
#include <assert.h>

#include "replica/etcd_warden/member_status.h"

/* health/verdict_nodes.c and tallyd(8) state these deadlines to the operator. */
enum {
    /* After this many consecutive unexpected exits, a member's data is considered
     * corrupt. */
    PLAN_FAILURES = 3,
    /* How long a stale member delays its restart while there is no leader, and while
     * another voter is down. */
    PLAN_LEADERLESS_MS = 3000,
    PLAN_DEGRADED_MS = 10000,
    /* A stale member restarts unconditionally after PLAN_RESTART_MS, plus PLAN_STAGGER_MS
     * for each wanted voter ahead of it. */
    PLAN_RESTART_MS = 25000,
    PLAN_STAGGER_MS = 5000,
    /* The member of a removed node stops after this long, even if etcd still lists it. */
    PLAN_LEAVE_MS = 60000,
    /* A member that has stopped responding is restarted after this long. */
    PLAN_HUNG_MS = 20000,
    /* A voter that does not follow the leader is replaced after PLAN_STUCK_MS, plus the
     * time to load the database. */
    PLAN_STUCK_MS = 30000,
    PLAN_LOAD_BYTES_PER_MS = 16 * 1024,
    /* A learner blocks all other joins, so it is removed after being unreachable for
     * PLAN_LEARNER_UNREACHABLE_MS, or if it has not caught up in time. The first attempt
     * is short: a learner may never catch up with a leader that has returned to a snapshot
     * of its memory. Later attempts get PLAN_LEARNER_MS, in case the line is slow. */
    PLAN_LEARNER_UNREACHABLE_MS = 20000,
    PLAN_LEARNER_FIRST_MS = 60000,
    PLAN_LEARNER_MS = 15 * 60 * 1000,
    /* Voters whose Raft logs have diverged keep a leader, but it commits nothing. So a
     * leader of several voters is sent a test write after PLAN_TEST_WRITE_MS without a
     * commit, and is *stalled* after PLAN_STALLED_MS. An interval between observations
     * counts for at most PLAN_OBSERVATION_MS, because the machine may have been paused. */
    PLAN_TEST_WRITE_MS = 60000,
    PLAN_STALLED_MS = 90000,
    PLAN_OBSERVATION_MS = 15000,
    /* A follower with a hung disk or a diverged log still names the leader. It is not
     * healthy once it has been behind for this long without progress. */
    PLAN_BEHIND_MS = 3000,
    /* etcd keeps one day of history, from which a retried request recovers the counter
     * value that it first got. Once the database reaches PLAN_LARGE_BYTES or half its
     * quota, the history is compacted to this many revisions: one hour at 100 calls a
     * second, or less with a small quota. The request ids are still kept for a day. */
    PLAN_HISTORY = 360000,
    PLAN_LARGE_BYTES = 1 << 30,
    PLAN_COMPACT_MS = 10 * 60 * 1000, /* minimum interval between compactions */
    /* The database file never shrinks by itself. It is defragmented once it is more than
     * half empty, and the free pages amount to this much or to a quarter of the quota. */
    PLAN_DEFRAGMENT_BYTES = 64 << 20,
    PLAN_DEFRAGMENT_MS = 60 * 60 * 1000, /* minimum interval between attempts */
};

/* Conditions whose duration matters. */
enum plan_timer {
    TIMER_STALE,
    TIMER_LEADERLESS, /* the member runs, and neither it nor another knows a leader */
    TIMER_HUNG,       /* the member has responded since it started, but no longer does */
    TIMER_STUCK,      /* the member runs, but does not follow the reachable leader */
    TIMER_REMOVED,    /* this node was removed from the cluster */
    TIMER_LEARNER,    /* this node's member leads, and etcd has a learner */
    TIMER_LEARNER_UNREACHABLE,
    PLAN_TIMERS
};

/* What plan_observe() remembers between calls. */
struct plan_history {
    uint64_t since_ms[PLAN_TIMERS]; /* when each condition became true; 0 while false */
    bool responded;
    uint64_t learner;      /* id of the learner that the timers refer to; 0 if none */
    bool had_slow_learner; /* an earlier learner stayed for PLAN_LEARNER_FIRST_MS */
    /* The member started on data that may be an old image, and has yet to lead without a
     * learner from that data. */
    bool resumed;
    /* The member's commit index, and how long it has led without advancing it. That time
     * adds up over elections. */
    uint64_t commit_index, without_commit_ms;
    /* By roster index: each member's last commit index (0 if unknown), and since when it has differed
     * from the leader's without changing; 0 if it has not. */
    struct {
        uint64_t commit_index, behind_since_ms;
    } progress[ROSTER_MAX];
    uint64_t observed_ms; /* time of the last call */
};

struct plan_view {
    const struct roster *roster;
    const struct roster_node *self; /* this node's entry in the roster */
    bool running, has_data;
    /* this node was chosen to bootstrap the current etcd cluster as its first member */
    bool is_founder;
    /* The member cannot start. This machine may be a clone, with the real member running
     * elsewhere, so no step is taken. */
    bool blocked;
    bool stale;         /* certificates or binary changed since the member started */
    bool isolated;      /* the running member rejects all peers */
    bool data_unusable; /* the installed etcd must not be started on the member's data */
    /* The member's revisions are lower than another member's (etcd/revision_skew.h). */
    bool revision_lags;
    /* Sets of nodes, with one bit per roster index. Only wanted voters are included. */
    uint64_t unreachable; /* this node cannot connect to their etcd peer port */
    uint64_t idle;        /* their client port refuses connections: etcd is not running */
    unsigned failures;
    unsigned voters; /* number of voters according to the member's data; 0 if unknown */
    uint64_t quota_bytes, free_bytes; /* the member's quota, and the free disk space */
    uint64_t since_compaction_ms, since_defragment_ms; /* time since the last such step */

    /* plan_observe() sets the remaining members. */
    const struct member_status *own;
    /* The leader's status, including its member list; NULL if no leader responds. */
    const struct member_status *leader;
    bool is_leader;        /* this node's member is the leader */
    bool leader_reachable; /* this node can connect to the leader's etcd peer port */
    /* Sets of members, with one bit per index in the leader's list. */
    unsigned following; /* they respond and name the leader */
    unsigned healthy;   /* of those, the ones that have not lagged for PLAN_BEHIND_MS */
    unsigned accepting; /* of those, the ones that evidently accept the leader's writes */
    uint64_t behind_ms; /* how long this node's member has been behind without progress */
    uint64_t elapsed_ms[PLAN_TIMERS];
    uint64_t learner_timeout_ms;
    bool learner_inherited; /* the learner may predate the start of this sole voter */
    /* How long this node's member has led several voters without a commit; 0 if it does
     * not lead. */
    uint64_t without_commit_ms;
};
static_assert(ROSTER_MAX <= 64, "a set of nodes fits into 64 bits");

struct step {
    enum {
        STEP_NONE,
        STEP_BOOTSTRAP, /* start as the only member of a new etcd cluster */
        STEP_ADD,       /* ask the leader to add this node's member as a learner */
        STEP_JOIN,      /* start the member that STEP_ADD added */
        STEP_RESUME,    /* start the member with its existing data */
        STEP_RESTART,
        STEP_WIPE,     /* stop the member and delete its data */
        STEP_LEAVE,    /* remove this node's own `member` from etcd, then wipe it */
        STEP_REMOVE,   /* remove `member` from etcd */
        STEP_PROMOTE,  /* promote the learner `member` to a voter */
        STEP_TRANSFER, /* transfer the leadership to `member` */
        STEP_COMPACT,  /* discard the history before `revision` */
        STEP_DEFRAGMENT,
    } kind;
    uint64_t member, revision;
    /* How the step uses the cluster-wide restart lock. */
    enum {
        LOCK_NONE,
        LOCK_REQUIRED, /* skip the step if another node holds the lock */
        LOCK_FORCED,   /* take the lock from its holder, and run even if that fails */
    } lock;
    bool isolate;       /* if the step starts the member, it must reject all peers */
    bool test_write;    /* before the step, propose a log entry that changes nothing */
    const char *reason; /* reason for the log; a static string */
};

/* Resets the history. Call whenever `step` has started the member. */
void plan_member_started(struct plan_history *history, const struct step *step);
/* Completes the view from the status of each node's member, by roster index. May also set
 * v->stale. `status` must outlive the view. */
void plan_observe(struct plan_view *v, const struct member_status *status,
                  struct plan_history *history, uint64_t now_ms);
struct step plan_next(const struct plan_view *v);
/* Returns true if this node's member is the leader of several voters. */
bool plan_leads_others(const struct plan_view *v);
/* Returns true if this node's member leads but cannot commit. Only a new etcd cluster is
 * a safe repair: after an election, voters with diverged logs could serve different data. */
bool plan_is_stalled(const struct plan_view *v);
/* Returns the id of a healthy voter, preferably a wanted one, that can take over from this
 * node's member as the leader. Returns 0 if there is none, or if another member leads. */
uint64_t plan_successor(const struct plan_view *v);
/* Returns true if there is a leader and every voter follows it, not counting this node's
 * own member. */
bool plan_others_healthy(const struct plan_view *v);

#endif
