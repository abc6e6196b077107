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
#include "replica/etcd_warden/plan_limits.h"
#include "replica/etcd_warden/plan_view.h"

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
    bool hung;          /* the step restarts a member that has stopped responding */
    bool isolate;       /* if the step starts the member, it must reject all peers */
    bool test_write;    /* first send the leader a write that changes nothing */
    const char *reason; /* reason for the log; a static string */
};

/* Resets the history. Call whenever `step` has started the member. */
void plan_member_started(struct plan_history *history, const struct step *step);
struct step plan_next(const struct plan_view *v);
/* Returns the id of a healthy voter, preferably the nearest wanted one, that can take
 * over from this node's member as the leader.
 * Returns 0 if there is none, or if another member leads. */
uint64_t plan_successor(const struct plan_view *v);
/* Returns true if there is a leader and every voter follows it, not counting this node's
 * own member. */
bool plan_others_healthy(const struct plan_view *v);

#endif
