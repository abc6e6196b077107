/* replica/warden/internal.h: what the warden knows. warden.c looks and decides, actions.c does what was decided. */
#ifndef REPLICA_WARDEN_INTERNAL_H
#define REPLICA_WARDEN_INTERNAL_H
#include "replica/warden/plan.h"
#include "replica/warden/probe.h"
#include "replica/warden/process.h"

/* What etcd reads only when it starts. */
struct loaded {
    struct hash roots;
    unsigned program; /* program.found */
};

struct warden {
    const struct conf *conf;
    struct reach *reach;
    struct roster roster;
    const struct roster_node *self; /* NULL: this node is no live node of it */
    struct members_look look;
    struct program program;
    struct loaded there; /* now */

    /* This node's member. */
    uint64_t era;
    pid_t pid; /* 0: it does not run */
    struct loaded loaded;
    uint64_t start_ms; /* it is not started before */
    unsigned failures; /* times in a row that it ended by itself */
    uint8_t voters;    /* as in membership/node_report.h */
    bool blocked;      /* it cannot start, and `says` tells why */
    char says[PROGRAM_SAYS_SIZE];
    uint64_t compacted_ms; /* when it last compacted etcd's history; 0: never */
    /* The lease by which it is this node's turn to restart; 0: it is not. */
    uint64_t turn;
};

void steps_do(struct warden *w, const struct step *step);
/* End the member if it runs. If it leads, another one takes over first, so that callers wait for no election. */
void steps_end_member(struct warden *w);
/* Let the next node have its turn. */
void steps_end_turn(struct warden *w);
/* Look whether the member could start, and set w->blocked. */
void steps_see_way(struct warden *w);
/* Set w->voters, and keep that with the member's data. */
void steps_note_voters(struct warden *w, uint8_t voters);
/* Read it from there. */
void steps_read_voters(struct warden *w);

#endif
