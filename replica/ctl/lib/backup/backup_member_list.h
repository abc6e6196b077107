/* replica/ctl/lib/backup/backup_member_list.h: Copies the roster (the cluster's member list) into a
 * backup, and back out on restore. */
#ifndef REPLICA_CTL_LIB_BACKUP_BACKUP_MEMBER_LIST_H
#define REPLICA_CTL_LIB_BACKUP_BACKUP_MEMBER_LIST_H
#include "replica/block/crypto.h"
#include "replica/ctl/lib/place.h"

/* Copies the roster file from `dir` to `to`; does nothing if `dir` has none. `key` is the
 * public key of the node that will use the copy, or NULL if unchanged. If it is a new
 * key, it replaces the backed-up node's key in the roster.
 * Errors: as place_put(); ERR_MALFORMED if the roster is unreadable, printed to standard
 *         error */
enum err backup_copy_roster(const char *dir, const struct public_key *key,
                            const struct place *to);

#endif
