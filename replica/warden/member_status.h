/* replica/warden/member_status.h: what one member of etcd says of itself and of the others. No I/O.
 * Source: etcd's api/etcdserverpb/rpc.proto, StatusResponse and MemberListResponse. Its JSON gateway writes 64-bit numbers as
 * texts, and leaves out what is zero, false or empty. */
#ifndef REPLICA_WARDEN_MEMBER_STATUS_H
#define REPLICA_WARDEN_MEMBER_STATUS_H
#include <jansson.h>

#include "replica/membership/roster.h"

enum { MEMBER_STATUS_MEMBERS_MAX = 16, MEMBER_NAME_SIZE = 17 };

struct member {
    uint64_t id;
    char name[MEMBER_NAME_SIZE]; /* "" until it has started */
    char url[ROSTER_URL_SIZE];   /* at which the other members reach it */
    bool learner;                /* it has no vote yet */
};

/* All zero: it does not answer. */
struct member_status {
    uint64_t id;
    uint64_t leader;          /* 0: it knows none */
    uint64_t revision, bytes; /* of its database, without free pages */
    bool learner;
    bool full;    /* a member's database has reached its quota */
    size_t count; /* 0: not told, as by a learner */
    struct member members[MEMBER_STATUS_MEMBERS_MAX];
};

/* Either answer may be NULL. */
void member_status_read(const json_t *status, const json_t *members,
                        struct member_status *sight);
/* A number of an answer; 0 if it is none. */
uint64_t member_status_number(const json_t *object, const char *name);
/* 304 for "3.4.23"; 0 if the text does not begin with a version. */
uint16_t member_status_version(const char *text);

/* What a node calls its member: the start of its key. */
void member_status_name_of(const struct public_key *node, char name[MEMBER_NAME_SIZE]);
/* True if this is the node's member. A machine that replaces another may have the same address, so a name counts more. */
bool member_status_is_of(const struct member *member, const struct roster_node *node);
/* Returns the node's member, or NULL. */
const struct member *member_status_find(const struct member_status *sight,
                                        const struct roster_node *node);
unsigned member_status_voters(const struct member_status *sight);

#endif
