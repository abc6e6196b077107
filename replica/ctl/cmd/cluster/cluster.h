/* replica/ctl/cmd/cluster/cluster.h: Declarations shared by the files of `tallyctl
 * cluster`. cluster.c holds the dispatcher and the short subcommands. */
#ifndef REPLICA_CTL_CMD_CLUSTER_CLUSTER_H
#define REPLICA_CTL_CMD_CLUSTER_CLUSTER_H
#include "replica/ctl/lib/ctl.h"
#include "replica/membership/invitation.h"
#include "replica/membership/join_msg.h"

/* The invite, join and remove subcommands. `status` is the node's response to a "status" request
 * made when the command started. */
enum ctl_exit ctl_cluster_invite(struct ctl *ctl, const json_t *status);
enum ctl_exit ctl_cluster_join(struct ctl *ctl, const json_t *status);
enum ctl_exit ctl_cluster_remove(struct ctl *ctl, const json_t *status);

/* Returns the request for the first page of `tallyctl phones`. */
static inline json_t *ctl_cluster_phones_request(void)
{
    return json_pack("{s:s, s:s}", "do", "phones", "only", "rules");
}

/* ---- host_prerequisites.c: the local machine ---- */

/* Determines the address at which other nodes reach this one. Uses the first of:
 * --address, the roster, peer-listen, the best address of a network interface. Prints an
 * error and returns false if there is no valid address. */
bool ctl_cluster_own_address(const struct ctl *ctl, const json_t *status,
                             char address[ROSTER_ADDRESS_SIZE]);
/* Writes the host part of peer-listen, or "" if the node listens on all addresses. */
void ctl_cluster_listen_host(const json_t *status, char host[ROSTER_ADDRESS_SIZE]);
/* Determines the local address from which to join, and which the cluster then records: that
 * of --address or peer-listen, or "" to let the kernel choose. Prints an error and returns
 * false if the machine lacks that address or the node does not listen on it. */
bool ctl_cluster_source_host(const struct ctl *ctl, const json_t *status,
                             char host[ROSTER_ADDRESS_SIZE]);
/* Installs Debian's etcd package if etcd is needed and missing, asking first if stdin is
 * a terminal. Prints a warning if it does not get installed, unless --no-install was
 * given. */
void ctl_cluster_install_etcd(const struct ctl *ctl);

/* ---- handshake.c: the connection to the inviting node ---- */

/* Connects to the inviting node at `address`, from the local address `from` unless that
 * is "". Stores the numeric remote address in `remote` and the local IP address in
 * `local`. Returns the socket, or prints an error and returns -1. */
int ctl_cluster_connect(const char *address, const char *from,
                        char remote[ROSTER_ADDRESS_SIZE],
                        char local[ROSTER_ADDRESS_SIZE]);
/* Checks that the inviting node accepts connections at its address in the roster. Prints
 * an error and returns false if it does not. */
bool ctl_cluster_check_inviter(const struct roster_node *inviter);
/* Sends an encoded join request over a socket from ctl_cluster_connect(), and waits for
 * the response. Prints an error and returns false if no usable response arrives. */
bool ctl_cluster_request_join(int fd, const struct invitation_token *token,
                              const uint8_t *request, size_t len,
                              struct join_response *response);

/* ---- carry_pre_join_totals.c: counts from before the join ---- */

struct merge_counts {
    uint64_t notes, totals,
        entries;          /* of the whole merge; the entries are those of bills */
    uint64_t differences; /* the notes that this run has named */
};
struct ctl_cluster_totals {
    uint64_t counters;
    int64_t sum; /* sum of the counters' totals; INT64_MAX on overflow */
    /* This run has completed a merge; it has found that the cluster had merged the log. */
    bool has_merged, was_merged;
    struct merge_counts merged;
};
enum ctl_exit ctl_cluster_sum_totals(struct ctl *ctl, struct ctl_cluster_totals *totals);
/* Adds to the cluster's totals those that the node counted before `cluster join --add`,
 * from the logs that the join archived (cluster/join.h), except for what the cluster has
 * already (added_positions.h). After --merge, it also merges them (merge.h). Safe to run
 * again after an interruption. */
enum ctl_exit ctl_cluster_add_totals(struct ctl *ctl, const json_t *status,
                                     struct ctl_cluster_totals *added);

/* ---- history_reach.c ---- */

/* These print from when the local node has history, and where older calls can be billed.
 * With --json, they use stderr. */
void ctl_cluster_print_history_after_join(struct ctl *ctl);
void ctl_cluster_print_history_after_removal(struct ctl *ctl);

/* ---- join_holdings.c ---- */

/* Returns false if the node has never stored anything but the terms of phones. This reads the
 * log, because a node without totals can still hold last month's bill. */
bool ctl_cluster_has_own_data(struct ctl *ctl);
/* Prints what the node holds, and what --merge, --add and --drop do with it. */
void ctl_cluster_explain_options(struct ctl *ctl, const json_t *status);
/* Names the lists and switches that --add and --drop set aside. */
void ctl_cluster_warn_of_lists(struct ctl *ctl);

/* ---- join_warnings.c ---- */

/* Names the node's prepaid credit, locks, allowances and open stays, which --add and --drop
 * do not carry over. */
void ctl_cluster_warn_of_losses(struct ctl *ctl);
/* Warns if the nodes differ in their country or time zone. */
void ctl_cluster_warn_of_settings(const json_t *status);
/* Names the nodes whose reports do not show merged calls. */
void ctl_cluster_warn_of_older_nodes(const json_t *status);

#endif
