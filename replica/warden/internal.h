/* replica/warden/internal.h: The warden's state, shared by warden.c, which observes etcd
 * and plans the next step, and actions.c, which executes the step. */
#ifndef REPLICA_WARDEN_INTERNAL_H
#define REPLICA_WARDEN_INTERNAL_H
#include "replica/warden/plan.h"
#include "replica/warden/probe.h"
#include "replica/warden/process.h"

/* The inputs that etcd reads only at startup. A change in either requires a restart. */
struct loaded {
    struct hash roots;
    unsigned program; /* warden_binary.generation */
};

struct warden {
    const struct conf *conf;
    struct reach *reach;
    struct roster roster;
    const struct roster_node *self; /* this node's roster entry; NULL if not live */
    struct members_look look;
    struct program program;
    struct loaded there; /* as they are on disk */

    /* The remaining fields describe this node's etcd member. */
    uint64_t era;
    pid_t pid; /* 0 if the member is not running */
    struct loaded loaded;
    uint64_t start_ms; /* earliest time for the next start */
    unsigned failures; /* consecutive unexpected exits */
    uint8_t voters;    /* last known number of voting members; 0 if unknown */
    bool blocked;      /* the member cannot start; `reason` says why */
    char says[PROGRAM_SAYS_SIZE];
    uint64_t compacted_ms; /* when this node last compacted etcd's history; 0 if never */
    /* Id of the etcd lease with which this node holds the restart lock, which lets only
     * one member restart or leave at a time; 0 if the lock is not held. */
    uint64_t turn;
};

void steps_do(struct warden *w, const struct step *step);
/* Stops this node's etcd member if it is running. A leader first transfers its
 * leadership, so that callers do not have to wait for an election. */
void steps_end_member(struct warden *w);
/* Releases the restart lock, if held, so that the next node can restart its member. */
void steps_end_turn(struct warden *w);
/* Checks whether this node's etcd member could start, and sets w->blocked accordingly. */
void steps_see_way(struct warden *w);
/* Sets w->voters and saves the value in the era's `voters` file. */
void steps_note_voters(struct warden *w, uint8_t voters);
/* Loads w->voters from the era's `voters` file; 0 if the file is missing or invalid. */
void steps_read_voters(struct warden *w);

#endif
