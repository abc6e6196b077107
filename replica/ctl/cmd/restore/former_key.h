/* replica/ctl/cmd/restore/former_key.h: the key that a node had before it gets a new one. Voters are hidden by a secret that only nodes' keys
 * open, so without that key the node does not know who has voted. */
#ifndef REPLICA_CTL_CMD_RESTORE_FORMER_KEY_H
#define REPLICA_CTL_CMD_RESTORE_FORMER_KEY_H
#include <stdbool.h>

#include "replica/block/crypto.h"

/* Read node.key in this folder. Returns true if its public half is `wanted`, in hexadecimal. A file that cannot be used is
 * logged. The caller wipes *key. */
bool former_find(const char *folder, const char *wanted, struct key_pair *key);
/* Write to standard error what it means that the key was not found, and what to do. in_cluster: other nodes may know the
 * voters. */
void former_complain(const char *backup, bool in_cluster);

#endif
