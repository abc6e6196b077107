/* replica/etcd_warden/plan_limits.h: The warden's deadlines and thresholds.
 * health/verdict_nodes.c states the deadlines to the operator. */
#ifndef REPLICA_ETCD_WARDEN_PLAN_LIMITS_H
#define REPLICA_ETCD_WARDEN_PLAN_LIMITS_H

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
    /* Once this node's member has missed all probes for PLAN_SILENT_MS, it gets *patient*
     * ones, with a timeout of PLAN_PATIENT_MS. etcd allows a request 5 s plus two election
     * timeouts. */
    PLAN_SILENT_MS = 10000,
    PLAN_PATIENT_MS = 10000,
    /* A member that has stopped responding is restarted after this long. The time doubles
     * with each such restart while the member is slow, at most PLAN_DOUBLINGS times. */
    PLAN_HUNG_MS = 20000,
    PLAN_DOUBLINGS = 3,
    /* A member is *slow* for this long after it needed a patient probe or such a restart. */
    PLAN_SLOW_MS = 10 * 60 * 1000,
    /* A voter that does not follow the leader is replaced after PLAN_STUCK_MS, plus the
     * time to load the database. */
    PLAN_STUCK_MS = 30000,
    PLAN_LOAD_BYTES_PER_MS = 16 * 1024,
    PLAN_SMALL_BYTES = 128 << 20, /* A database of this size loads within 8 s. */
    /* A learner blocks all other joins, so it is removed after being unreachable for
     * PLAN_LEARNER_UNREACHABLE_MS, or if it has not caught up in time. The first attempt
     * is short: a learner may never catch up with a leader that has returned to a snapshot
     * of its memory. Later attempts get PLAN_LEARNER_MS, in case the line is slow. */
    PLAN_LEARNER_UNREACHABLE_MS = 20000,
    PLAN_LEARNER_FIRST_MS = 60000,
    /* A voter that accepts none of the leader's writes for this long is replaced too. */
    PLAN_LEARNER_MS = 15 * 60 * 1000,
    /* If a learner has not started after this long, voters that lag are removed. */
    PLAN_LEARNER_START_MS = 6000,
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
    /* While etcd is idle, such a follower is not behind at all. It may also learn of one
     * commit before it blocks on its disk. So a voter counts towards the quorum for a
     * removal only if it has advanced twice within this time. */
    PLAN_ACCEPTING_MS = 10000,
    /* A member is removed for not being healthy only after this long, which outlasts an
     * election. */
    PLAN_FAILING_MS = 5000,
    /* The leader is *remote* if the round trip to it exceeds twice that to another voter
     * by PLAN_REMOTE_US. A voter takes over once that has held for PLAN_REMOTE_MS. */
    PLAN_REMOTE_US = 10000,
    PLAN_REMOTE_MS = 5000,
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

#endif
