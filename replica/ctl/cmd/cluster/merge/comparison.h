/* replica/ctl/cmd/cluster/merge/comparison.h: Prints what a machine shares with the cluster that it is about to
 * join. The arguments are inventories (inventory.h), of which the cluster's may hold anything. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_COMPARISON_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_COMPARISON_H
#include "replica/ctl/cmd/cluster/merge/used_prefixes.h"

struct comparison {
    const json_t *own, *cluster;
    const struct site_phones *phones; /* of the machine */
    const struct used_prefixes *used;
    const char *prefix; /* of the merge, or "" */
    const char *site;   /* TALLY_SITE at the machine's last call, or "" */
};

/* Prints the shared names, both sides' prefixes, and the settings that differ. Stores the number of
 * shared phones. */
void comparison_print(const struct comparison *c, size_t *shared_phones);

#endif
