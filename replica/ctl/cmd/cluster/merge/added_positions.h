/* replica/ctl/cmd/cluster/merge/added_positions.h: Records which blocks of other clusters' logs
 * `tallyctl cluster join --add` has added to this cluster's totals, so that nodes which
 * share a history add it only once.
 *
 * The record is a set of notes named ADDED_POSITIONS_NOTE: one per stream, whose key is
 * the stream's id and whose value is the number of the last block added. One more note
 * serves as a lock. Every function prints its own errors. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_ADDED_POSITIONS_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_ADDED_POSITIONS_H
#include "common/request/join_notes.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/engine/block/streams.h"

#define ADDED_POSITIONS_LOCK_KEY "lock"

/* Takes the lock for the local node, waiting while another member holds it.
 * The lock survives a crash, and its holder may take it again. */
enum ctl_exit added_positions_lock(struct ctl *ctl);
enum ctl_exit added_positions_unlock(void);

/* `positions` is a JSON object that maps stream ids, in hexadecimal, to block numbers.
 * Reading sets a member for each of `streams` that has a record. Writing records the end
 * of each of `streams` that lies beyond its member. */
enum ctl_exit added_positions_read(const struct streams *streams, json_t *positions);
enum ctl_exit added_positions_write(const struct streams *streams,
                                    const json_t *positions);
/* Sets `positions` to the ends of the streams in the running node's own log. */
enum ctl_exit added_positions_of_node(json_t *positions);
/* Returns a new object with the value of each of these notes by its key, or NULL. */
json_t *added_positions_list(struct ctl *ctl);

/* Sums, per counter, the blocks of `streams` that lie beyond `positions`, from the log of
 * the state directory `dir`. Sets a member of `amounts` for each counter. Fails if the log no
 * longer has all of these blocks. */
enum ctl_exit added_positions_sum_rest(const char *dir, const struct streams *streams,
                                       const json_t *positions, json_t *amounts);

#endif
