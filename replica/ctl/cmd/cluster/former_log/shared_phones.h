/* replica/ctl/cmd/cluster/former_log/shared_phones.h: Finds the phones that a former log and the cluster both
 * have.
 *
 * Unless it is forced, a merge must not add events to a phone whose stay the cluster already bills.
 * Stays are billed from the log, which outlasts the totals, while a lock or a credit can outlast
 * the log. So a side has a phone if its state or its billed events name that phone. The calls that
 * this node has taken since the join are those of its own phones, and do not count. */
#ifndef REPLICA_CTL_CMD_CLUSTER_FORMER_LOG_SHARED_PHONES_H
#define REPLICA_CTL_CMD_CLUSTER_FORMER_LOG_SHARED_PHONES_H
#include "replica/ctl/cmd/cluster/former_log/former_log.h"

/* Prints each shared phone, and stores their number. Without --force, it first waits for the
 * cluster's history. `status` is that of the running node. It prints its own errors. */
enum ctl_exit shared_phones_find(struct ctl *ctl, const json_t *status,
                                 struct former_log *log, size_t *count);

#endif
