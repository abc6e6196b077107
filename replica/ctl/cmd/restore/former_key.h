/* replica/ctl/cmd/restore/former_key.h: Finds a node's previous key when a restore gives
 * it a new one. Voter identities are hashed with a secret that only the nodes' keys can
 * decrypt, so without the previous key the node cannot tell who has already voted. */
#ifndef REPLICA_CTL_CMD_RESTORE_FORMER_KEY_H
#define REPLICA_CTL_CMD_RESTORE_FORMER_KEY_H
#include <stdbool.h>

#include "replica/block/crypto.h"

/* Reads node.key in `dir`. Returns true if its public key, in hexadecimal, equals
 * `expected_hex`. An unusable file is logged. The caller must wipe *key. */
bool former_key_find(const char *dir, const char *expected_hex, struct key_pair *key);
/* Warns on standard error about the consequences of losing the previous key, and says
 * what to do. `in_cluster` is true if other nodes may still know the voters. */
void former_key_warn_lost(const char *backup, bool in_cluster);

#endif
