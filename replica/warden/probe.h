/* replica/warden/probe.h: what the warden finds out about the members of etcd, and about the ways to them. */
#ifndef REPLICA_WARDEN_PROBE_H
#define REPLICA_WARDEN_PROBE_H
#include "replica/membership/node_report.h"
#include "replica/warden/member_status.h"
#include "replica/warden/requests.h"

/* Good as long as the list is the same. */
struct members_look {
    struct member_status
        of[ROSTER_MAX];               /* each node's member, by its place in the list */
    const struct roster_node *leader; /* whose member leads and told its list; or NULL */
};

/* Ask the members of all live nodes. */
void look_at_members(struct reach *reach, const struct roster *roster,
                     struct members_look *look);
/* True if all members with a vote answer, and know a leader; that of `self` need not. There must be a leader. */
bool look_all_work(const struct members_look *look, const struct roster *roster,
                   const struct roster_node *self);

/* Try the ports that this node needs at the nodes that are to be members. Those that fail are noted in *report. */
void look_at_ports(struct reach *reach, const struct roster *roster,
                   const struct roster_node *self, struct report *report);
/* The least version of etcd that can join the member of this node; 0 if it does not tell. */
uint16_t look_at_version(struct reach *reach, const struct roster_node *node);
/* True if the member of `self` surely has lower revisions than another one. */
bool look_is_lower(struct reach *reach, const struct members_look *look,
                   const struct roster *roster, const struct roster_node *self);

/* Ask one member, and return its answer or NULL. body: NULL for a GET. */
json_t *look_ask(struct reach *reach, const struct roster_node *node, const char *path,
                 const char *body);

#endif
