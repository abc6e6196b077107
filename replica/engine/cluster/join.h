/* replica/engine/cluster/join.h: Switches a node that has been admitted to a cluster over to
 * that cluster. The working directory must be the state directory.
 *
 * The node may have to begin a new log and switch to a new key, which cannot be done
 * while it serves counts. So the state process *stages* the join by writing one file, and
 * exits. The next state process performs the steps instead of serving, and exits as well.
 * Every step is idempotent, so after a crash the steps are simply repeated. */
#ifndef REPLICA_ENGINE_CLUSTER_JOIN_H
#define REPLICA_ENGINE_CLUSTER_JOIN_H
#include "replica/engine/membership/roster.h"

/* File with the new key that a cloned or removed node switches to when it joins. */
#define CLUSTER_JOIN_NEXT_KEY      "node.key.next"
/* A *former log* is the node's log from before a join. Its directory is named "old", "old2" and
 * so on, and `tallyctl -d` can read it. This file exists there until its totals have been added
 * to the cluster's. */
#define CLUSTER_JOIN_MARKER        "to-add"
/* Marker file beside it, if notes, quotas and bills are to come along too. A merged directory is
 * renamed to CLUSTER_JOIN_MERGED_PREFIX and an id. */
#define CLUSTER_JOIN_MERGE_MARKER  "to-merge"
#define CLUSTER_JOIN_MERGED_PREFIX "merged-"
/* The command that completes an unfinished merge. */
#define CLUSTER_JOIN_MERGE_COMMAND "tallyctl cluster join --merge"
/* Marker file, present from a join that keeps the log under a new key until a new epoch
 * has opened. etcd has not numbered the counts that only this node had, and FINAL numbers
 * must continue above them. */
#define CLUSTER_JOIN_RENUMBER      "renumber"
enum {
    CLUSTER_JOIN_MARKER_TEXT_MAX = 512,
    CLUSTER_JOIN_DIR_SIZE = 16,
    CLUSTER_JOIN_MARKER_SIZE = CLUSTER_JOIN_DIR_SIZE + 32
};
/* Finds the next former log after the one numbered *number, which starts at 0.
 * Returns false if there is none. */
bool cluster_join_next_former_log(unsigned *number, char dir[CLUSTER_JOIN_DIR_SIZE]);
/* Looks for a former log whose counter totals have yet to be added to the
 * cluster's. If there is one, returns true with its directory in `dir`, and in `marker`
 * the path of the file that flags it as pending. */
bool cluster_join_find_marker(char dir[CLUSTER_JOIN_DIR_SIZE],
                              char marker[CLUSTER_JOIN_MARKER_SIZE]);
/* Returns true if the merge of this former log is unfinished. */
bool cluster_join_is_to_merge(const char *dir);
/* Returns true if an unfinished merge has yet to bring this node's earlier calls. */
bool cluster_join_awaits_bills(void);

/* What happens to the node's log when it joins. All modes but KEEP make it a former log. ADD
 * also marks its totals for adding to the cluster's, and MERGE all its data. */
enum cluster_join_mode {
    /* The log already belongs to this cluster. If the node takes a new key, it relays the
     * blocks signed by the old one, and replication delivers those that peers lack. */
    CLUSTER_JOIN_KEEP,
    CLUSTER_JOIN_DROP,
    CLUSTER_JOIN_ADD,
    CLUSTER_JOIN_MERGE,
    CLUSTER_JOIN_MODES
};

/* Stages a join by saving the cluster's roster in a file named after `mode`. `self` is
 * the key that the node joins with: its current key, or the one in CLUSTER_JOIN_NEXT_KEY.
 * `marker` is the initial text of CLUSTER_JOIN_MARKER, which only tallyctl interprets.
 * Errors: those of state_dir_put() */
enum err cluster_join_stage(const struct roster *roster, const struct public_key *self,
                            enum cluster_join_mode mode, const char *marker);
bool cluster_join_is_staged(void);
bool cluster_join_stages_merge(void);
/* Recreates the log directory if a crash during a join left the node without one. Call
 * before opening the log. */
void cluster_join_repair_log_dir(void);
/* Completes the join that cluster_join_stage() saved on disk, if there is one. The log
 * must be closed. `has_blocks` is true if the log holds any block.
 * Errors: ERR_IO, ERR_FULL, ERR_MALFORMED; all logged */
enum err cluster_join_finish(bool has_blocks);

#endif
