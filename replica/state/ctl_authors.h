/* replica/state/ctl_authors.h: The authors of the connections that tallyctl makes to the workers'
 * socket. Its HELLO has a claim (common/request/author.h), and a worker's has none. */
#ifndef REPLICA_STATE_CTL_AUTHORS_H
#define REPLICA_STATE_CTL_AUTHORS_H
#include "common/request/author.h"
#include "replica/state/doors.h"

/* A list, which is NULL if it is empty. */
struct ctl_author;

/* Adds a connection, and removes those that have ended. Errors: ERR_MEMORY. */
enum err ctl_authors_add(struct ctl_author **list, struct door *listener,
                         uint64_t connection, const struct author_claim *claim);
/* Returns NULL for a worker. The result is valid until the list changes. */
const struct author *ctl_authors_find(const struct ctl_author *list, uint64_t connection);

#endif
