/* replica/etcd_warden/internal.h: The state of the warden, the process that runs this
 * node's etcd member. Shared by warden.c, which observes etcd and plans the next step,
 * and actions.c, which executes the step. */
#ifndef REPLICA_ETCD_WARDEN_INTERNAL_H
#define REPLICA_ETCD_WARDEN_INTERNAL_H
#include "replica/etcd_warden/plan.h"
#include "replica/etcd_warden/probe.h"
#include "replica/etcd_warden/process.h"

/* The inputs that etcd reads only at startup: the root certificates and its binary. A
 * change in either requires a restart. */
struct startup_inputs {
    struct hash roots;
    /* copy of a counter that is incremented whenever the etcd binary may have changed */
    unsigned binary_generation;
};

struct warden {
    const struct conf *conf;
    struct warden_requests *requests;
    struct roster roster;
    /* This node's entry in the roster. NULL if absent, or removed and without a running
     * member. */
    const struct roster_node *self;
    struct warden_probe probe;
    uint64_t successor; /* plan_successor() for that probe */
    struct warden_binary binary;
    /* the root certificates and etcd binary as they are on disk now */
    struct startup_inputs current;

    /* The remaining fields describe this node's etcd member. `era` identifies its etcd
     * cluster, and grows whenever a new one is bootstrapped. */
    uint64_t era;
    pid_t pid; /* 0 if the member is not running */
    struct startup_inputs loaded;
    bool isolated;        /* the running member rejects all peers */
    uint64_t quota_bytes; /* the running member's database quota */
    struct plan_history history;
    uint64_t next_start_ms; /* earliest time for the next start */
    unsigned failures;      /* consecutive unexpected exits */
    uint8_t voters;         /* last known number of voting members; 0 if unknown */
    uint32_t release;       /* the etcd release that last ran on the data; 0 if unknown */
    bool blocked;           /* the member cannot start; `reason` says why */
    char reason[WARDEN_REASON_SIZE];
    /* When this node last compacted etcd's history, and last defragmented its member; 0
     * if never. */
    uint64_t compacted_ms, defragmented_ms;
    /* Id of the etcd lease with which this node holds the restart lock, which lets only
     * one member restart or leave at a time; 0 if the lock is not held. */
    uint64_t restart_lease;
};

void warden_execute_step(struct warden *w, const struct step *step);
/* Stops this node's etcd member if it is running. A leader first transfers its
 * leadership, so that callers do not have to wait for an election. */
void warden_stop_member(struct warden *w);
/* Releases the restart lock, if held, so that the next node can restart its member. */
void warden_release_restart_lock(struct warden *w);
/* Checks whether this node's etcd member could start, and sets w->blocked accordingly. */
void warden_check_startable(struct warden *w);
/* Sets w->voters, the number of voting etcd members, and saves it in the `voters` file of
 * the current etcd cluster's directory (etcd/ERA). */
void warden_update_voters(struct warden *w, uint8_t voters);
/* Sets w->release, and saves it in the file `release` in the same directory. */
void warden_save_release(struct warden *w, uint32_t release);
/* Loads w->voters and w->release. Each is 0 if its file is missing or invalid. */
void warden_load_data_info(struct warden *w);
/* Returns the size of the member's database file, or 0 if there is none. */
uint64_t warden_database_bytes(const struct warden *w);

#endif
