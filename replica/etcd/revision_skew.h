/* replica/etcd/revision_skew.h: finds members of etcd that number their revisions differently from the others.
 *
 * All members apply one log of changes, and count revisions as they go. A member that died while it compacted its history may come
 * back with a lower revision, and from then on gives each change a lower one than the others do (etcd-io/etcd#17780, mended in
 * etcd 3.4.32 and 3.5.14). Keys, values and versions stay the same. But nobody can compare that member's revisions with those of
 * the others. So a node does not ask it while it can ask another one.
 *
 * Each member says how far it has applied the log, and its revision. Where a member does not say so, as to a user who may not
 * ask, nothing is found. */
#ifndef REPLICA_ETCD_REVISION_SKEW_H
#define REPLICA_ETCD_REVISION_SKEW_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/etcd/http.h"

/* What a member has said. */
struct sight {
    uint64_t cluster;
    uint64_t index; /* it had applied the log up to this entry */
    /* Its revision at that entry is none below `low`, and none above `high`. */
    uint64_t low, high;
};

/* Returns true if a's member surely has lower revisions than b's. Each entry of the log raises the revision by one at most. */
bool sight_is_lower(const struct sight *a, const struct sight *b);

/* Returns true if both members surely have the same revisions. Without writes between the sights, one of both functions is true,
 * unless the first member is the higher one. */
bool sight_is_same(const struct sight *a, const struct sight *b);

struct members_config {
    struct web *web;
    const char *const *endpoints; /* they are known by their place in this list */
    size_t count;
    char *const *token; /* the user's latest one; NULL there: none */
    /* A member was looked at, or did not answer. It may call all functions here but members_free(). */
    void (*seen)(void *arg);
    void *arg;
};

struct members;

/* All that the config points to has to live longer. NULL without memory. */
struct members *members_new(const struct members_config *config);

/* After web_free(), since that breaks off what is under way. */
void members_free(struct members *m);

/* Look at all members now. With one endpoint there is nothing to compare. */
void members_look(struct members *m);

/* True while a look is under way at a member that answered the last time, or was never looked at. */
bool members_are_awaited(const struct members *m);

/* True if this member has lower revisions than another one. */
bool members_is_lower(const struct members *m, size_t endpoint);

/* Returns the endpoint to ask after this one has failed: the next one whose member is not known to have lower revisions. It is the
 * same one if there is no other. */
size_t members_next(const struct members *m, size_t endpoint);

/* Returns this endpoint. If its member has lower revisions, and one that has not was just seen at work, it returns that one. */
size_t members_better(const struct members *m, size_t endpoint);

/* Returns a sentence that names the members with lower revisions, and the cure; "" if there are none. It is good until the loop runs
 * again. */
const char *members_text(const struct members *m);

#endif
