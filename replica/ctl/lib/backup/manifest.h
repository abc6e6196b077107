/* replica/ctl/lib/backup/manifest.h: what a backup says of itself. A backup is a folder that holds
 *     FORMAT     "tally backup 1", one line of JSON, and its hash in hexadecimal: the manifest
 *     log/       segments and checkpoints, as in a state directory (replica/FORMAT.md)
 *     log/N.old  retained history, if it was included (backup_history.h)
 *     log/gaps   the gaps in the node's history, if it has any (backup_gaps.h)
 *     nodes      the list of nodes, if the node has one (replica/engine/membership/roster.h);
 *                the manifest's "nodes_hash" covers it
 *     node.key   only where it was asked for
 * so every command that reads a node's files reads it, too, and tallyd refuses to run
 * in it. */
#ifndef REPLICA_CTL_LIB_BACKUP_MANIFEST_H
#define REPLICA_CTL_LIB_BACKUP_MANIFEST_H
#include "replica/ctl/lib/manifest_file.h"
#include "replica/engine/log/wal.h"

/* "end": the place in the log where it ends. */
enum err manifest_end(const json_t *manifest, struct wal_mark *end);

#endif
