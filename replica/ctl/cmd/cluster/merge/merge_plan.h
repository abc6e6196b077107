/* replica/ctl/cmd/cluster/merge/merge_plan.h: Chooses what a join does with a former log.
 * No I/O.
 *
 * Totals and deleted notes cannot be split by block, so of all logs that share a history, at most
 * one is merged. That one records a claim under the id of its former cluster. A claim's value is the
 * id of the log, then also "events=N", and finally MERGE_CLAIM_DONE. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_PLAN_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_PLAN_H
#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/id.h"
#include "common/request/join_notes.h"

#define MERGE_CLAIM_DONE "done"
enum { MERGE_CLAIM_KEY_SIZE = sizeof MERGE_CLAIM_PREFIX + ID_HEX };

/* Formats the key of the claim on a cluster's history, and returns `key`. */
const char *merge_claim_key(const char *cluster, char key[MERGE_CLAIM_KEY_SIZE]);
bool merge_is_claim_key(const char *key);

enum merge_plan {
    MERGE_PLAN_MERGE,
    MERGE_PLAN_ADD,  /* Only the counters come along. */
    MERGE_PLAN_DROP, /* The user has called off a merge with --drop. */
    /* A merge is wanted, but the cluster has part of this history already. */
    MERGE_PLAN_OVERLAP,
    MERGE_PLAN_DONE, /* It has all of it, from an earlier merge. */
};

struct merge_facts {
    bool is_to_merge; /* The join was begun with --merge. */
    /* MERGE_PLAN_ADD or MERGE_PLAN_DROP if the current command has that option. */
    enum merge_plan requested;
    const char *log_id;
    const char *former_cluster, *cluster; /* their ids */
    /* These objects have the values of each side's claims, by key. Other members are ignored. */
    const json_t *former_claims, *cluster_claims;
    uint64_t cursor;     /* the number of items that have been carried */
    bool shares_blocks;  /* The cluster has added or replicated blocks of this log. */
    bool has_later_data; /* The log has bills or notes beyond those blocks. */
};

/* Returns the cluster's claim on this history, or "". */
const char *merge_plan_claim(const struct merge_facts *facts);
/* Returns true if an earlier run has carried part of this log, and can be resumed. */
bool merge_plan_has_begun(const struct merge_facts *facts);
enum merge_plan merge_plan_choose(const struct merge_facts *facts);

#endif
