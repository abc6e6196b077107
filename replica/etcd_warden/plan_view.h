/* replica/etcd_warden/plan_view.h: Turns successive status reports of etcd's members into
 * the facts that plan.h decides on: who leads, who keeps up, and how long each condition
 * has lasted. No I/O. */
#ifndef REPLICA_ETCD_WARDEN_PLAN_VIEW_H
#define REPLICA_ETCD_WARDEN_PLAN_VIEW_H
#include <assert.h>

#include "replica/etcd_warden/member_status.h"

/* Conditions whose duration matters. */
enum plan_timer {
    TIMER_STALE,
    TIMER_LEADERLESS, /* the member runs, and neither it nor another knows a leader */
    TIMER_SILENT,     /* the member runs, but does not respond */
    TIMER_HUNG,       /* the member has responded since it started, but no longer does */
    TIMER_STUCK,      /* the member runs, but does not follow the reachable leader */
    TIMER_REMOVED,    /* this node was removed from the cluster */
    TIMER_LEARNER,    /* this node's member leads, and etcd has a learner */
    TIMER_LEARNER_UNREACHABLE,
    TIMER_REMOTE_LEADER, /* another voter is much closer to this node than the leader */
    PLAN_TIMERS
};

/* How the member of one node keeps up with the leader. A value of 0 means unknown or not
 * applicable. */
struct plan_progress {
    uint64_t commit_index;
    uint64_t moved_after_ms;   /* the observation before the index last changed */
    uint64_t behind_since_ms;  /* it differs from the leader's, and has not changed */
    uint64_t failing_since_ms; /* the member is not healthy */
};

/* What plan_observe() remembers between calls. */
struct plan_history {
    uint64_t since_ms[PLAN_TIMERS]; /* when each condition became true; 0 while false */
    bool responded;
    uint64_t slow_until_ms; /* see PLAN_SLOW_MS; 0 if the member is not slow */
    unsigned hung_restarts; /* restarts for not responding, since it became slow */
    uint64_t learner;       /* id of the learner that the timers refer to; 0 if none */
    bool had_slow_learner;  /* an earlier learner stayed for PLAN_LEARNER_FIRST_MS */
    /* The member started on data that may be an old image, and has yet to lead without a
     * learner from that data. */
    bool resumed;
    /* The member's commit index, and how long it has led without advancing it. That time
     * adds up over elections. */
    uint64_t commit_index, without_commit_ms;
    struct plan_progress progress[ROSTER_MAX]; /* by roster index */
    uint64_t observed_ms;                      /* time of the last call */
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
    bool patient;       /* this node's member got a patient probe */
    bool data_unusable; /* the installed etcd must not be started on the member's data */
    /* The member's revisions are lower than another member's (etcd/revision_skew.h). */
    bool revision_lags;
    /* Sets of nodes, with one bit per roster index. Only wanted voters are included. */
    uint64_t unreachable; /* this node cannot connect to their etcd peer port */
    uint64_t idle;        /* their client port refuses connections: etcd is not running */
    /* Round-trip time to each other wanted voter, by roster index; 0 if unknown. */
    uint32_t rtt_us[ROSTER_MAX];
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
    unsigned healthy;   /* they name the leader, and have not lagged for PLAN_BEHIND_MS */
    unsigned lagging;   /* they respond, but are not healthy for PLAN_FAILING_MS */
    unsigned accepting; /* they have just accepted the leader's writes */
    /* They are healthy, or of live nodes that do not respond but are not `unreachable`. */
    unsigned maybe_healthy;
    unsigned given_up;  /* of removed nodes, and not healthy for PLAN_FAILING_MS */
    bool any_behind;    /* some follower is behind without progress */
    uint64_t behind_ms; /* how long this node's member has been behind without progress */
    uint64_t elapsed_ms[PLAN_TIMERS];
    uint64_t backoff_ms; /* extends the deadlines for a member that does not respond */
    uint64_t learner_timeout_ms;
    bool learner_inherited; /* the learner may predate the start of this sole voter */
    /* How long this node's member has led several voters without a commit; 0 if it does
     * not lead. */
    uint64_t without_commit_ms;
};
static_assert(ROSTER_MAX <= 64, "a set of nodes fits into 64 bits");

/* Completes the view from the status of each node's member, by roster index. May also set
 * v->stale. `status` must outlive the view. */
void plan_observe(struct plan_view *v, const struct member_status *status,
                  struct plan_history *history, uint64_t now_ms);
/* Returns true if the next probe of this node's running member has to be patient. */
bool plan_needs_patience(const struct plan_history *history, uint64_t now_ms);
/* Returns true if this node's member may take minutes to regain a quorum, so that an outage
 * is no reason yet to bootstrap etcd again. */
bool plan_is_slow(const struct plan_history *history);
/* Returns true if this node's member has to reject all peers (see plan.h). */
bool plan_must_isolate(const struct plan_view *v);
/* Returns etcd's learner if this node's member is the leader; otherwise NULL. */
const struct member *plan_own_learner(const struct plan_view *v);
/* Returns true if this node's member is the leader of several voters. */
bool plan_leads_others(const struct plan_view *v);
/* Returns true if this node's member leads but cannot commit. Only a new etcd cluster is
 * a safe repair: after an election, voters with diverged logs could serve different data. */
bool plan_is_stalled(const struct plan_view *v);

#endif
