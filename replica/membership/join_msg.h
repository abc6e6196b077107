/* replica/membership/join_msg.h: what a machine that wants to join says, and the answer. They travel over a link (link/link.h)
 * between the invitation's key and the inviting node's. Integers are little-endian, and a text is a u8 length and its bytes.
 *   LINK_JOIN    key [32], cluster [16], u16 port, name, reached, signature [64]
 *   LINK_ANSWER  u8 verdict, u64 time, name, address; with ADMISSION_GRANTED, the list of nodes (roster.h) */
#ifndef REPLICA_MEMBERSHIP_JOIN_MSG_H
#define REPLICA_MEMBERSHIP_JOIN_MSG_H
#include "replica/membership/roster.h"

enum {
    APPLICATION_MAX = 320,                 /* bytes */
    ADMISSION_MAX = 192 + ROSTER_TEXT_MAX, /* bytes */
};

struct application {
    struct public_key key;
    struct id cluster; /* of which it brings counts; all zero: it brings none */
    uint16_t port;     /* at which it will listen for peers */
    char name[ROSTER_NAME_SIZE];
    char reached[ROSTER_ADDRESS_SIZE]; /* where it has reached the inviting node */
};

/* The signature proves that the machine has its key. It is good for this invitation alone. */
void application_write(const struct application *a, const struct crypto *crypto,
                       const struct key_pair *key, const struct public_key *invitation,
                       struct writer *w);
/* Errors: ERR_MALFORMED; ERR_REFUSED: the signature does not fit */
enum err application_read(const uint8_t *bytes, size_t len, const struct crypto *crypto,
                          const struct public_key *invitation, struct application *a);

/* Numbers are never given out twice. Only ADMISSION_GRANTED uses the invitation up. */
enum admission_verdict {
    ADMISSION_GRANTED = 1,
    ADMISSION_USED = 2, /* by the node that `name` and `address` tell, at `time_s` */
    ADMISSION_ENDED = 3,
    ADMISSION_COPY = 4,    /* the node `name` has this key */
    ADMISSION_REMOVED = 5, /* the node `name` had it */
    ADMISSION_FOREIGN = 6, /* it has counted in another cluster, or alone */
    ADMISSION_ADDRESS = 7, /* the node `name` has this `address` */
    ADMISSION_FULL = 8,    /* the list has no room */
    ADMISSION_FAILED = 9,  /* the inviting node cannot write to its disk */
};

struct admission {
    enum admission_verdict verdict;
    uint64_t time_s; /* wall clock */
    char name[ROSTER_NAME_SIZE], address[ROSTER_ADDRESS_SIZE];
    struct roster roster; /* with the new node in it */
};

void admission_write(const struct admission *a, struct writer *w);
/* Errors: ERR_MALFORMED, ERR_VERSION */
enum err admission_read(const uint8_t *bytes, size_t len, struct admission *a);

#endif
