/* replica/ctl/lib/backup/nodes.h: the list of nodes goes into a backup, and comes back with it. */
#ifndef REPLICA_CTL_LIB_BACKUP_NODES_H
#define REPLICA_CTL_LIB_BACKUP_NODES_H
#include "replica/block/crypto.h"
#include "replica/ctl/lib/place.h"

/* Copy the list of this folder, if it has one. key: of the node that is to have it; NULL: the same node. If that is another key,
 * the node takes the place of the one that was backed up.
 * Errors: as place_put(); ERR_MALFORMED, written to standard error */
enum err backup_copy_nodes(const char *folder, const struct public_key *key,
                           const struct place *to);

#endif
