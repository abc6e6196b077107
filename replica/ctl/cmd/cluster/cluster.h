/* replica/ctl/cmd/cluster/cluster.h: the parts of tallyctl cluster. cluster.c has the command, and those of its words that are short. */
#ifndef REPLICA_CTL_CMD_CLUSTER_CLUSTER_H
#define REPLICA_CTL_CMD_CLUSTER_CLUSTER_H
#include "replica/ctl/lib/ctl.h"
#include "replica/membership/invitation.h"
#include "replica/membership/join_msg.h"

/* status: the node's answer to that request, when the command began. */
enum ctl_exit cluster_invite(struct ctl *ctl, const json_t *status);
enum ctl_exit cluster_join(struct ctl *ctl, const json_t *status);

/* ---- local_host.c: this machine ---- */

/* Where other nodes reach this one: as --address, the list of nodes or peer-listen says, or else the machine's first address.
 * Returns false if there is none, and writes so. */
bool cluster_own_address(const struct ctl *ctl, const json_t *status,
                         char address[ROSTER_ADDRESS_SIZE]);
/* The host of peer-listen; "" if the node listens on all addresses. */
void cluster_bound_host(const json_t *status, char host[ROSTER_ADDRESS_SIZE]);
/* Install Debian's etcd if it is missing and needed, after a question on a terminal. If that is not done, it writes so. */
void cluster_install_etcd(const struct ctl *ctl);

/* ---- handshake.c: the inviting node ---- */

/* Connect to it, from this host unless that is "". reached: its address in numbers. own: this machine's host on that way.
 * Returns the socket, or -1 after writing why there is none. */
int cluster_connect(const char *address, const char *from,
                    char reached[ROSTER_ADDRESS_SIZE], char own[ROSTER_ADDRESS_SIZE]);
/* Send an application over a new connection, and wait for the answer. Returns false if none comes, and writes so. */
bool cluster_apply(int fd, const struct invitation_word *word, const uint8_t *application,
                   size_t len, struct admission *admission);

/* ---- carry_totals.c: what a node has counted before it joins ---- */

struct cluster_totals {
    uint64_t counters;
    int64_t sum; /* of their totals, or INT64_MAX */
};
enum ctl_exit cluster_sum_totals(struct ctl *ctl, struct cluster_totals *totals);
/* Add the totals of each folder that was set aside for that (cluster/join.h). It may be repeated after a break. */
enum ctl_exit cluster_add_totals(const json_t *status, struct cluster_totals *added);

#endif
