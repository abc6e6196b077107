/* replica/core/votes/secrets.h: the secrets with which voters' keys are hashed, so that a stolen log is no list of callers. The log
 * has a copy for each node, which only that node can open. There is one secret, unless clusters came together, or all keys were
 * lost; then each is tried, and new voters get the one with the smallest id. No I/O. */
#ifndef REPLICA_CORE_VOTES_SECRETS_H
#define REPLICA_CORE_VOTES_SECRETS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/byte.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "replica/block/crypto.h"
#include "replica/tables/digest.h"

enum {
    SECRET_BYTES = 16,
    SECRET_BOX_BYTES = SECRET_BYTES + BOX_OVERHEAD,
    SECRETS_MAX = 4, /* that a node tries */
};

struct secret {
    struct id id; /* of its bytes */
    uint8_t byte[SECRET_BYTES];
};
/* bytes: good for nothing else, and known to nobody. */
struct secret secret_of(const struct crypto *crypto, const uint8_t byte[SECRET_BYTES]);

/* A secret in a box from one node to another, or to itself. */
struct secret_copy {
    struct public_key to, from;
    struct id id;
    uint8_t box[SECRET_BOX_BYTES];
};
/* False: the receiver's key is none. */
bool secret_seal(const struct crypto *crypto, const struct secret *secret,
                 const struct key_pair *from, const struct public_key *to,
                 uint8_t box[SECRET_BOX_BYTES]);
/* False: it is not for this node, or not what it says. */
bool secret_open(const struct crypto *crypto, const struct secret_copy *copy,
                 const struct key_pair *own, struct secret *secret);

/* In the order of receivers and ids. Zero-initialised is empty. */
struct secrets {
    struct secret_copy *list;
    size_t count, size;
};
void secrets_clear(struct secrets *s);
/* Of two copies of one secret for one node, the one from the smaller key is kept. False without memory. */
bool secrets_add(struct secrets *s, const struct secret_copy *copy);
const struct secret_copy *secrets_find(const struct secrets *s,
                                       const struct public_key *to, const struct id *id);

size_t secrets_encoded_max(const struct secrets *s);
void secrets_encode(const struct secrets *s, struct writer *w);
/* ERR_MALFORMED, ERR_MEMORY */
enum err secrets_decode(struct secrets *s, struct reader *r);

#endif
