/* replica/membership/roster.h: the list of a cluster's nodes, of which each node has a copy. No I/O.
 *
 * Any node may add or remove a node, and sends its whole list to the others. Lists that are merged come to the same result in any
 * order, however often each one arrives. A removed node stays in the list for ever, since its key vouches for what it counted.
 * replica/FORMAT.md has the text. */
#ifndef REPLICA_MEMBERSHIP_ROSTER_H
#define REPLICA_MEMBERSHIP_ROSTER_H
#include "common/base/err.h"
#include "common/base/id.h"
#include "replica/membership/line_fields.h"

#define ROSTER_FILE CONF_NODES_FILE /* in the state directory */

enum {
    ROSTER_MAX = CONF_MEMBERS_MAX, /* nodes, the removed ones included */
    ROSTER_LIVE_MAX = CONF_PEERS_MAX,
    ROSTER_MEMBERS = 3, /* of etcd */
    ROSTER_NAME_SIZE = CONF_PEER_NAME_MAX + 1,
    ROSTER_ADDRESS_SIZE = CONF_ADDRESS_MAX + 1,
    ROSTER_TEXT_MAX = (ROSTER_MAX + 1) * 320, /* bytes */
    ROSTER_PORT = 4574, /* for peers, unless peer-listen has another */
};

/* A node's ports, counted from the one for peers. */
enum roster_port { PORT_PEERS = 0, PORT_ETCD_CLIENTS = 2, PORT_ETCD_MEMBERS = 3 };

struct roster_node {
    struct public_key key;
    struct public_key inviter; /* its own key if it began the cluster */
    uint32_t order; /* 1 for those that began the cluster; later nodes have more */
    char name[ROSTER_NAME_SIZE];
    char address[ROSTER_ADDRESS_SIZE]; /* "host:port", for peers */
    bool removed;
};

/* All zero: the node is in no cluster. */
struct roster {
    /* One life of the cluster's etcd; 0: it has not begun. The greater one wins. */
    uint64_t era;
    size_t count;
    struct roster_node node[ROSTER_MAX]; /* by order, then by key */
};

bool roster_same_key(const struct public_key *a, const struct public_key *b);
/* Returns NULL if no node has this key. */
const struct roster_node *roster_find(const struct roster *roster,
                                      const struct public_key *key);
/* True if a node has this key and is not removed. */
bool roster_is_live(const struct roster *roster, const struct public_key *key);
size_t roster_live_count(const struct roster *roster);

/* Add a node, or merge it with the entry of its key. If the list is full, the last node falls out. */
void roster_put(struct roster *roster, const struct roster_node *node);
/* Returns true if `roster` has changed. */
bool roster_merge(struct roster *roster, const struct roster *other);

/* The name by which people know a node of this list. Two nodes can get one name if they join at two others at the same moment.
 * The later one then has the start of its key behind that name. */
void roster_name(const struct roster *roster, const struct roster_node *node,
                 char name[ROSTER_NAME_SIZE]);
/* The nodes that are to run a member of etcd: the first three machines, or the first one if there are fewer. Returns how many. */
size_t roster_members(const struct roster *roster,
                      const struct roster_node *members[ROSTER_MEMBERS]);
bool roster_is_member(const struct roster *roster, const struct public_key *key);
/* The id that the cluster gets if no node has counted yet. It does not change when nodes join. */
struct id roster_cluster_id(const struct roster *roster);

/* True for "host:port" with room for etcd's ports behind that port. */
bool roster_address_valid(const char *address);
/* The host of such an address, without the brackets of IPv6. */
void roster_host(const char *address, char host[ROSTER_ADDRESS_SIZE]);
unsigned roster_port(const char *address, enum roster_port port);
/* The other way. Returns false if that is no valid address. */
bool roster_address(const char *host, unsigned port, char address[ROSTER_ADDRESS_SIZE]);
/* "https://192.0.2.1:4576" */
enum { ROSTER_URL_SIZE = ROSTER_ADDRESS_SIZE + 16 };
void roster_url(const char *address, enum roster_port port, char url[ROSTER_URL_SIZE]);

/* self: the node whose file it is; NULL for a list that is sent. */
void roster_write(const struct roster *roster, const struct public_key *self,
                  struct writer *w);
/* self: NULL if it does not matter; all zero if the text names none.
 * Errors: ERR_MALFORMED, ERR_VERSION */
enum err roster_read(const void *text, size_t len, struct roster *roster,
                     struct public_key *self);

/* A node as the last words of a row. The reader returns false if they are none. */
enum { ROSTER_NODE_WORDS = 5 };
void roster_write_node(const struct roster_node *node, struct writer *w);
bool roster_read_node(const struct row *row, struct roster_node *node);

#endif
