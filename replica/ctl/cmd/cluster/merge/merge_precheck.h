/* replica/ctl/cmd/cluster/merge/merge_precheck.h: Compares a machine's data with the cluster's before it joins, and
 * decides whether a merge may begin. It changes nothing, and prints its own errors. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_PRECHECK_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_PRECHECK_H
#include "replica/ctl/cmd/cluster/merge/join_marker.h"
#include "replica/ctl/lib/ctl.h"
#include "replica/engine/membership/invitation.h"

struct merge_precheck {
    struct ctl *ctl;
    const json_t *status;    /* of the local node */
    const json_t *inventory; /* of the inviting node, or NULL if it has none */
    const json_t *prefixes;  /* its current ones, or NULL if it sent none */
    const struct invitation_token *token;
    bool needs_option; /* The options of the join are explained first. */
};

/* Prints the comparison and any obstacle to a merge. Returns true, and sets *options, if there
 * is no obstacle or --force overrides it. */
bool merge_precheck_run(const struct merge_precheck *check,
                        struct merge_options *options);

#endif
