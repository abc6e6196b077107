/* replica/ctl/cmd/cluster/merge/join_holdings.h: Says what a machine holds before it joins. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_JOIN_HOLDINGS_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_JOIN_HOLDINGS_H
#include "replica/ctl/lib/ctl.h"

/* Returns the request for the first page of `tallyctl phones`. */
static inline json_t *ctl_cluster_phones_request(void)
{
    return json_pack("{s:s, s:s}", "do", "phones", "only", "rules");
}

/* Returns false if the node has never stored anything but the terms of phones. This reads the
 * log, because a node without totals can still hold last month's bill. */
bool ctl_cluster_has_own_data(struct ctl *ctl);
/* Prints what the node holds, and what --merge, --add and --drop do with it. `overlaps` is true if
 * the cluster is known to have part of the node's log. --prefix belongs to a merge, so it omits
 * what the other two options lose. */
void ctl_cluster_explain_options(struct ctl *ctl, const json_t *status, bool overlaps);
/* Names the lists and switches that --add and --drop set aside. */
void ctl_cluster_warn_of_lists(struct ctl *ctl);

#endif
