/* replica/ctl/cmd/cluster/merge/merge_prices.h: Decides which prices a merge carries, and whether any call's charge
 * would change. Every function prints its own errors.
 *
 * A joining side's price for all sites would change the cluster's bills. It therefore becomes the own
 * price of each site of that side, and stays behind if the side has no prefix. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_PRICES_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_MERGE_PRICES_H
#include "replica/ctl/cmd/cluster/merge/merge_rename.h"
#include "replica/ctl/cmd/cluster/merge/used_prefixes.h"

/* Returns a new array of the notes to carry, each {"of", "value"}, or NULL after an error. `prefix` is
 * that of the merge, or "". */
json_t *merge_prices_to_carry(struct former_log *log, const char *prefix);

struct merge_prices_check {
    struct former_log *log;
    const struct merge_rename *rename;
    const struct used_prefixes *used;
    const json_t *cluster_prices; /* its notes, or NULL if they are unknown */
    bool is_forced; /* Changes are then reported as warnings, without advice. */
};

/* Says which charges of either side the merge would change, and sets *changes if there are any. Returns
 * false after an error. */
bool merge_prices_compare(const struct merge_prices_check *check, bool *changes);

#endif
