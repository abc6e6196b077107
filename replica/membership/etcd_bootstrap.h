/* replica/membership/etcd_bootstrap.h: when the cluster's etcd begins anew, and what the nodes' reports say about firewalls. No I/O.
 *
 * etcd's data is expendable, because the nodes know every number that was said. So there is one repair for all that its members
 * cannot mend among themselves: one node begins an *era*, with an empty etcd of one member. The others join that one.
 * This happens only while all live nodes are heard. A node that is not heard may still give numbers with the old etcd, and only a
 * person can know that it does not: he removes it. */
#ifndef REPLICA_MEMBERSHIP_ETCD_BOOTSTRAP_H
#define REPLICA_MEMBERSHIP_ETCD_BOOTSTRAP_H
#include "replica/membership/membership.h"

enum {
    /* A cause must last so long: reports are a little late. */
    ETCD_BOOTSTRAP_SURE_MS = 3000,
    /* Between two eras of one node, if the last one has not helped. */
    ETCD_BOOTSTRAP_PAUSE_MS = 30000,
    /* If etcd has not worked for so long without a known cause, it begins anew, too. A member with 8 GiB starts in less. */
    ETCD_BOOTSTRAP_IDLE_MS = 10 * 60 * 1000,
};

/* After membership_turn(): begin an era if one is needed, and this node is to do it.
 * Errors: those of found() and save_roster() */
enum err etcd_bootstrap_turn(struct membership *c, uint64_t now_ms);

/* True if all live nodes are heard and use this era's etcd, and a member of it works. FINAL numbers can begin anew then. */
bool etcd_bootstrap_all_use_etcd(const struct membership *c, uint64_t now_ms);

/* True if a firewall seems to be in the way: `to` runs, and `from` says that it does not reach this port there. */
bool etcd_bootstrap_is_closed(const struct membership *c, const struct roster_node *from,
                              const struct roster_node *to, enum roster_port port,
                              uint64_t now_ms);

#endif
