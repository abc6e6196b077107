/* replica/core/votes/store.h: what is held of votes: the voters, and the secrets that hide them. Votes themselves are ops of their
 * counters. */
#ifndef REPLICA_CORE_VOTES_STORE_H
#define REPLICA_CORE_VOTES_STORE_H
#include "replica/block/component.h"
#include "replica/core/votes/closed_votes.h"
#include "replica/core/votes/secrets.h"
#include "replica/core/votes/voters.h"

extern const struct store voting_store;
enum err voting_check(const struct op *op);

struct voting {
    struct voters *voters;
    struct secrets secrets;
    struct polls polls;
    /* Room for secrets and polls, encoded as they were when a snapshot began. */
    uint8_t *encoded;
    size_t encoded_len; /* 0: the snapshot has them */
    /* The secrets that this node can open, and of how many copies that was found: voter_hash.c. */
    struct secret own[SECRETS_MAX];
    size_t own_count, copies_seen;
};
/* To be called after each change of secrets and polls. False without memory. */
bool voting_make_room(struct voting *v);

/* An OP_SECRET, from a block of this node. False without memory. */
bool voting_take_secret(struct voting *v, const struct op *op,
                        const struct public_key *from);

#endif
