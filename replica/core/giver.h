/* replica/core/giver.h: who gives new counts their numbers. A node is in one of these states at a time. giver.c has a row
 * for each: what callers are told, whether they wait, what people are told, and what leads to another state. No I/O. */
#ifndef REPLICA_CORE_GIVER_H
#define REPLICA_CORE_GIVER_H
#include <stdbool.h>

#include "common/request/msg.h"

enum giver {
    GIVER_SELF,    /* this node: it has never had a peer, so its order is the only one */
    GIVER_EACH,    /* each node for itself: there is no etcd */
    GIVER_UPGRADE, /* the same, until all members run a version that knows epochs */

    /* There is an etcd. What it said of the present epoch (final/internal.h) makes the difference. */
    GIVER_BEGINS, /* nobody yet: the epoch was never open, as far as this node knows */
    GIVER_LOOKS,  /* nobody yet: it was open, and etcd has to say that it still is */
    GIVER_ETCD,   /* etcd */
    GIVER_AWAY,   /* nobody for now: etcd has not answered for some time */

    /* Nobody, until another epoch begins, which people have to ask for. */
    GIVER_LOST,    /* etcd no longer has the epoch */
    GIVER_OLDER,   /* etcd lacks what it has told before: it is an old copy */
    GIVER_STRANGE, /* it holds what no node of this cluster writes */
    GIVER_COUNT
};

/* What leads from one of the states with an etcd to another. */
enum giver_event {
    HEARD_EPOCH,   /* another epoch begins */
    HEARD_NUMBER,  /* the log has a number of this epoch, so the epoch was open */
    HEARD_OPEN,    /* etcd has the epoch */
    HEARD_LATER,   /* etcd has a later one, which this node has yet to enter */
    HEARD_NOTHING, /* etcd has failed for longer than callers wait */
    HEARD_LOST,    /* as the states with these names */
    HEARD_OLDER,
    HEARD_STRANGE,
    HEARD_COUNT
};

struct giver_row {
    const char *name; /* for programs: a word, which stays the same in all versions */
    /* What a caller's number is unless it gets a better one. */
    enum status told;
    /* True if callers wait for a FINAL number, each for as long as that caller may. */
    bool waits;
    /* True if etcd is to give the numbers: a caller who takes only FINAL ones gets no other then. */
    bool etcd;
    /* True if only people can lead out of it. */
    bool doubts;
    /* For people, if numbers are PROVISIONAL though etcd is to give them: why, and what to do. "": there is nothing to say. */
    const char *why, *cure;
    enum giver next[HEARD_COUNT];
};

/* Static. */
const struct giver_row *giver_row(enum giver giver);
/* The row of that name; NULL: this version knows none. */
const struct giver_row *giver_find(const char *name);

#endif
