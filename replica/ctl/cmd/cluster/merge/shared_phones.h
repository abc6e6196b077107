/* replica/ctl/cmd/cluster/merge/shared_phones.h: Finds the phones that a former log and the cluster
 * both have, after the join. The comparison before it (merge_precheck.h) may be an hour old, or absent.
 *
 * Unless it is forced, a merge must not add events to a phone whose stay the cluster already bills.
 * The calls that this node has taken since the join are those of its own phones, and do not count. */
#ifndef REPLICA_CTL_CMD_CLUSTER_MERGE_SHARED_PHONES_H
#define REPLICA_CTL_CMD_CLUSTER_MERGE_SHARED_PHONES_H
#include "replica/ctl/cmd/cluster/merge/merge_rename.h"
#include "replica/ctl/cmd/cluster/merge/used_prefixes.h"

/* The cluster's latest check-out begins the open stay, so it must follow the calls of both sites. */
#define SHARED_ROOMS_RULE                                                               \
    "A room that has had its own guests at each site is billed wrongly, unless it is\n" \
    "checked out before the merge, first at this site and then in the cluster.\n"

/* Prints each shared phone, and stores their number. Adds this node's events since the join to
 * `later`, and the prefixes of the other nodes' phones to `used` if the merge has or needs one.
 * Without --force, it first waits for the cluster's history. It prints its own errors. */
enum ctl_exit shared_phones_find(struct ctl *ctl, const struct merge_rename *former,
                                 struct site_phones *later, struct used_prefixes *used,
                                 size_t *count);

#endif
