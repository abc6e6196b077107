/* replica/ctl/cmd/cluster/merge/added_positions.h: Records which blocks of other clusters' logs
 * `tallyctl cluster join --add` has added to this cluster's totals, so that nodes which
 * share a history add it only once.
 *
 * The record is a set of notes named ADDED_POSITIONS_NOTE: one per stream, whose key is
 * the stream's id and whose value is the number of the last block added. While further blocks are
 * being added, "adding=" and the id of their former log follow. One more note serves as a lock.
 * Every function prints its own errors. */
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

/* Positions are JSON objects that map stream ids, in hexadecimal, to block numbers. */

/* Sets `positions` to the ends of `streams`. */
void added_positions_of_streams(const struct streams *streams, json_t *positions);
/* Sets `positions` to the records of the node that `ctl` reads, such as a former log. */
enum ctl_exit added_positions_of_records(struct ctl *ctl, json_t *positions);
/* Raises `positions` to the cluster's records, for the streams in which `wanted` is ahead. Sets
 * *is_contested if another log than `log_id` has begun to add such blocks, and has not finished. */
enum ctl_exit added_positions_read(json_t *wanted, const char *log_id, json_t *positions,
                                   bool *is_contested);
/* For the same streams, these record that `log_id` is about to add blocks, and that it has. */
enum ctl_exit added_positions_begin(json_t *wanted, const char *log_id,
                                    const json_t *positions);
enum ctl_exit added_positions_commit(json_t *wanted, const json_t *positions);
/* Returns true if this key of ADDED_POSITIONS_NOTE is a stream's id. */
bool added_positions_is_stream(struct msg_text key);
/* Sets `positions` to the ends of the streams in the running node's own log. */
enum ctl_exit added_positions_of_node(json_t *positions);
/* Returns a new object with the value of each of these notes by its key, or NULL. */
json_t *added_positions_list(struct ctl *ctl);

/* Sums, per counter, the blocks of `streams` that lie beyond `positions`, from the log of
 * the state directory `dir`. Sets a member of `amounts` for each counter, and one of `records` for
 * each stream whose record those blocks write. Fails if the log no longer has all of these blocks. */
enum ctl_exit added_positions_sum_rest(const char *dir, const struct streams *streams,
                                       const json_t *positions, json_t *amounts,
                                       json_t *records);

#endif
