/* replica/membership/node_report.h: what a node tells the others about its member of etcd, and about ports that it cannot reach. No I/O.
 *   LINK_NODES  u16 length of the report, the report, and the list of nodes (roster.h). Later versions may lengthen the report.
 *   report      u8 state, u8 final, u64 era, u16 version, u16 needs, u8 voters, u8 count; for each knock: hint [8], u8 silent, u8 refused */
#ifndef REPLICA_MEMBERSHIP_NODE_REPORT_H
#define REPLICA_MEMBERSHIP_NODE_REPORT_H
#include "replica/membership/roster.h"

/* Each state, and its word in tallyctl cluster and in JSON. Numbers are never given out twice. */
#define MEMBER_STATES(X)                                                            \
    X(UNKNOWN, "unknown") /* the node has not looked yet */                         \
    X(OTHER, "other")     /* [etcd] of its tally.conf names an etcd */              \
    X(NONE, "none")       /* it is not to run a member */                           \
    X(MISSING, "missing") /* etcd is not installed */                               \
    X(BLOCKED, "blocked") /* a port is taken, or the disk is full */                \
    X(WAITS, "waits")     /* until the others take it in */                         \
    X(STARTS, "starts")   /* it runs, and knows no leader */                        \
    X(LEARNS, "learns")   /* it copies the data, and has no vote yet */             \
    X(WORKS, "works")                                                               \
    X(RESTARTS, "restarts") /* it works, and is about to restart (warden/plan.h) */ \
    X(FULL, "full")         /* its database has reached its quota */                \
    X(FAILS, "fails")       /* it ends again and again */
#define MEMBER_STATE(name, word) ETCD_##name,
enum etcd_state { MEMBER_STATES(MEMBER_STATE) ETCD_STATES };
#undef MEMBER_STATE

enum {
    REPORT_HINT_BYTES = 8,
    REPORT_MAX = 2 + 16 + ROSTER_LIVE_MAX * (REPORT_HINT_BYTES + 2), /* bytes */
    NODES_MESSAGE_MAX = REPORT_MAX + ROSTER_TEXT_MAX,
};

/* Ports of another node that could not be reached, as bits 1 << enum roster_port. */
struct knock {
    uint8_t hint[REPORT_HINT_BYTES]; /* the start of that node's key */
    uint8_t silent;                  /* nothing came back */
    uint8_t refused;                 /* nothing listens there, or a firewall says so */
};

struct report {
    enum etcd_state state;
    bool final;       /* its callers hear FINAL numbers */
    uint64_t era;     /* that the rest is about */
    uint16_t version; /* of the program etcd: 304 for 3.4.23; 0: it is not installed */
    uint16_t needs;   /* the least version that can become a member; 0: not known */
    /* How many members had a vote when this one last knew; 0: it has no vote, or no data. */
    uint8_t voters;
    uint8_t knock_count;
    struct knock knocks[ROSTER_LIVE_MAX];
};

/* Static. */
const char *report_state_name(enum etcd_state state);

/* Note that a port of this node was not reached. */
void report_note(struct report *report, const struct public_key *node,
                 enum roster_port port, bool refused);
/* What was noted about this node; all zero if nothing was. */
struct knock report_knock(const struct report *report, const struct public_key *node);

/* roster: NULL for the report alone. */
void report_write(const struct report *report, const struct roster *roster,
                  struct writer *w);
/* Errors: ERR_MALFORMED, ERR_VERSION */
enum err report_read(const uint8_t *bytes, size_t len, struct report *report,
                     struct roster *roster);

#endif
