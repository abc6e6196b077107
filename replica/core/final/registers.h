/* replica/core/final/registers.h: the keys and values in etcd that give a counter's numbers. No I/O.
 *
 * Each node has a register for each counter: the sum of the amounts that it has claimed in the present epoch. Nobody else
 * writes it, so nodes never get into each other's way. The counter's start is one key more. Start and registers together are
 * the counter's total, since etcd puts all transactions into one order. So the claim that raises the total from T - amount
 * to T has the numbers above T - amount, up to T.
 *
 *   PREFIX/NAME/epoch             the open epoch
 *   PREFIX/NAME/members           which members etcd consists of (etcd_members.h)
 *   PREFIX/NAME/here/KEY          the node was here: it writes this with each claim, and every few seconds
 *   PREFIX/NAME/n/COUNTER NUL     the counter's start
 *   PREFIX/NAME/n/COUNTER NUL KEY a node's register; KEY: the first REGISTER_NODE_BYTES of its public key
 *   PREFIX/NAME/id/ID             the request ID was counted, for a day or longer; or the voter ID, until his vote is forgotten
 *   PREFIX/NAME/forgot/KEY        for which forgotten votes the node has removed the voters; deleted by a claim that may bring others
 *
 * NAME is the cluster's in etcd, 8 hexadecimal digits, so that several clusters may use one etcd. No counter's name holds a NUL, so no counter's keys begin with another's. */
#ifndef REPLICA_CORE_FINAL_REGISTERS_H
#define REPLICA_CORE_FINAL_REGISTERS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/byte.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/text/name.h"
#include "replica/block/crypto.h"
#include "replica/core/kv.h"

enum {
    REGISTER_PREFIX_MAX = 64, /* bytes of PREFIX, which the administrator chooses */
    REGISTER_NODE_BYTES = 16,
    REGISTER_NAME_HEX = 8,
    REGISTER_KEY_MAX = REGISTER_PREFIX_MAX + 1 + REGISTER_NAME_HEX + sizeof "/epoch" +
                       NAME_MAX_BYTES + 1 + REGISTER_NODE_BYTES,
    REGISTER_ID_KEY_MAX =
        REGISTER_PREFIX_MAX + 1 + REGISTER_NAME_HEX + sizeof "/id/" + ID_BYTES,
    REGISTER_ID_VALUE_MAX = 1 + ID_BYTES + 10 + 10 + 1 + NAME_MAX_BYTES + 10,
    REGISTER_VALUE_MAX = 1 + 10 + 10 + 10 + ID_BYTES + 10 + HASH_BYTES,
};

/* Where a cluster's keys begin. */
struct registers_place {
    char text[REGISTER_PREFIX_MAX + 1 + REGISTER_NAME_HEX + 1]; /* "PREFIX/NAME" */
};
/* prefix: at most REGISTER_PREFIX_MAX bytes, without a slash at its end. */
struct registers_place registers_place(const char *prefix, uint32_t name);

/* Each writes a key into w. node NULL: the counter's start, with which the keys of all its registers begin. */
void registers_epoch_key(const struct registers_place *place, struct writer *w);
void registers_members_key(const struct registers_place *place, struct writer *w);
void registers_here_key(const struct registers_place *place,
                        const struct public_key *node, struct writer *w);
void registers_key(const struct registers_place *place, const char *counter,
                   uint8_t counter_len, const struct public_key *node, struct writer *w);

/* A node's last claim, and what it has claimed so far. */
struct reg {
    uint64_t epoch;
    int64_t sum;    /* all that the node has claimed in this epoch */
    int64_t amount; /* of its last claim, which is part of that */
    struct position
        until; /* the last block that the claim covered, of the node's own history */
    struct hash hash; /* of that block: a copied machine has another one in its place */
};
void registers_put(const struct reg *reg, struct writer *w);
/* ERR_MALFORMED */
enum err registers_get(const struct kv_bytes *value, struct reg *reg);

/* A counter's start, and the epoch. */
struct reg_start {
    uint64_t epoch;
    int64_t start;
};
void registers_put_start(const struct reg_start *start, struct writer *w);
enum err registers_get_start(const struct kv_bytes *value, struct reg_start *start);

/* Where a request was counted that may have reached several nodes. The claim that counted it wrote that, so the key's
 * revision is the claim's, and the counter's total of then, less `behind`, is the request's number. */
struct reg_id {
    struct position place; /* of the block with the count */
    int64_t behind;        /* what the same claim counted after it */
    /* The counter that it was counted on. Empty if an older version wrote this. */
    uint8_t name_len;
    char name[NAME_MAX_BYTES];
    int64_t amount; /* of a request; 0: not known, or a voter's */
};
/* request NULL: the bytes with which the keys of all ids begin. */
void registers_id_key(const struct registers_place *place, const struct id *request,
                      struct writer *w);
/* The id in such a key. ERR_MALFORMED */
enum err registers_id_of(const struct kv_bytes *key, struct id *request);
void registers_forgot_key(const struct registers_place *place,
                          const struct public_key *node, struct writer *w);
void registers_put_id(const struct reg_id *id, struct writer *w);
enum err registers_get_id(const struct kv_bytes *value, struct reg_id *id);

/* What all keys of a counter say together, as one KV_GET_ALL found them. */
struct registers_sum {
    bool started; /* there is a start */
    struct reg_start
        start; /* with the epoch in which the total counts: registers of others add nothing */
    uint64_t start_version; /* how often it was put; 0: there is no start */
    int64_t total;
    uint64_t newest;       /* revision of the last change of any of the keys */
    uint64_t newest_other; /* and of any but this node's own */
    bool known;            /* this node has a register */
    struct reg own;
    uint64_t own_changed; /* revision; 0: it has none */
    uint64_t own_version; /* how often it was put */
};
/* node: whose register is `own`. ERR_MALFORMED: a key or value that no node of this cluster writes. */
enum err registers_sum(const struct kv_result *found, const struct public_key *node,
                       struct registers_sum *sum);

#endif
