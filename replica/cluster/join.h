/* replica/cluster/join.h: how a node that was admitted enters its cluster. The working directory is the state directory.
 *
 * It may have to set its log aside, and to take a new key. No process can do that while it counts. So the state process notes the
 * entry in one file, and ends. The next one does the steps before it serves, and ends, too. Each step can be done again, so a
 * crash in between changes nothing. */
#ifndef REPLICA_CLUSTER_JOIN_H
#define REPLICA_CLUSTER_JOIN_H
#include "replica/membership/roster.h"

/* The key that a copied or removed node is about to take. */
#define ENTRY_NEXT_KEY "node.key.next"
/* The folder of what was set aside is "old", or "old2" and so on: tallyctl reads it with -d. While it has this file, its totals
 * are still to be added to the cluster's. */
#define ENTRY_TO_ADD   "to-add"
enum { ENTRY_ASIDE_SIZE = 16, ENTRY_MARK_SIZE = ENTRY_ASIDE_SIZE + 32 };
/* Returns true if there is such a folder, with its name and the file's path. */
bool entry_find_to_add(char folder[ENTRY_ASIDE_SIZE], char mark[ENTRY_MARK_SIZE]);

/* What becomes of the node's log. */
enum entry_way {
    ENTRY_KEEP, /* it is this cluster's */
    ENTRY_DROP,
    ENTRY_ADD,
    ENTRY_WAYS
};

/* self: the node's key, or the next one.
 * Errors: as state_dir_put() */
enum err entry_note(const struct roster *roster, const struct public_key *self,
                    enum entry_way way);
bool entry_is_noted(void);
/* Before the log is opened: a crash may have left the node without that folder. */
void entry_mend(void);
/* Do what was noted. The log must be closed. holds: it has any block.
 * Errors: ERR_IO, ERR_FULL, ERR_MALFORMED: logged */
enum err entry_finish(bool holds);

#endif
