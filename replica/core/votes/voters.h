/* replica/core/votes/voters.h: the voters. A count that was asked for with once=KEY names its voter, and of all counts with
 * the same one only one holds, at whatever nodes they were made. Which one, does not depend on the order in which the
 * blocks arrive. No I/O, no clock. */
#ifndef REPLICA_CORE_VOTES_VOTERS_H
#define REPLICA_CORE_VOTES_VOTERS_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/byte.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "replica/block/component.h"
#include "replica/block/crypto.h"
#include "replica/block/op_text.h"

/* One count of a voter. */
struct vote {
    struct id voter; /* a keyed hash, so its bits are as good as random */
    uint64_t
        origin; /* vote_origin() of the stream with the count; it has one of this voter at most */
    const char *
        key; /* the counter's name. NULL: the count is not here yet, only something about it */
    uint8_t key_len;
    int64_t number;    /* that was said, or is to be said */
    uint64_t stamp_ms; /* of its block */
    int64_t value;     /* what it added to the total, at most +-2^31 */
    uint64_t epoch;    /* in which it was counted; 0: none */
    bool final;        /* the number is etcd's */
    bool out;          /* it does not hold: etcd knows an earlier one */
};
/* What a change does to totals, beside what the counts themselves add. */
struct vote_change {
    struct vote less,
        more; /* these no longer hold, or hold again; key NULL: there is none */
};

struct voters;

/* hash: of the core's crypto. NULL without memory. */
struct voters *voters_new(void (*hash)(struct hash *, const void *, size_t));
void voters_free(struct voters *v);
/* Free about so many votes of what is only good for voters_free() from now on. True: none is left. */
bool voters_clear(struct voters *v, size_t votes);
size_t voters_count(const struct voters *v); /* votes, also those that do not hold */

/* The vote that holds; its key is good as long as v. If that is not here yet, one that does not hold, with the number of the one that
 * does, as far as it is known. False: he has not voted. */
bool voters_find(const struct voters *v, const struct id *voter, struct vote *vote);
/* Whether he has voted, though none of his votes may hold as far as this node knows. */
bool voters_has(const struct voters *v, const struct id *voter);
/* A vote was counted. False without memory. The keys in *change are good as long as v and the vote. */
bool voters_add(struct voters *v, const struct vote *vote, struct vote_change *change);
/* The vote from there does not hold, since etcd knows an earlier one, which got that number. False without memory. */
bool voters_out(struct voters *v, const struct id *voter, uint64_t origin,
                const struct first *first, struct vote_change *change);
/* The vote from there got this number from etcd. False without memory. */
bool voters_number(struct voters *v, const struct id *voter, uint64_t origin,
                   int64_t number, struct vote_change *change);

/* Forget all voters whose ids end with these ID_VOTE_BYTES. Before that, tell of each vote that did not hold. look: only tell. False
 * without memory. */
typedef bool voters_void_fn(void *arg, const struct vote *vote); /* False: no memory. */
bool voters_forget(struct voters *v, const uint8_t vote[ID_VOTE_BYTES], bool look,
                   voters_void_fn *fn, void *arg);

/* The same wherever the same is held. */
void voters_digest(const struct voters *v, struct hash *digest);

/* In the order of voters. */
size_t voters_encoded_max(const struct voters *v);
void voters_encode(const struct voters *v, struct writer *w);
/* In pieces, as of the moment when it began, whatever changes meanwhile; one at a time. Of step(), true: it is through. */
void voters_snapshot_begin(struct voters *v);
bool voters_snapshot_step(struct voters *v, struct writer *w, size_t votes);
/* Into an empty one. Of step(), ERR_AGAIN: there is more. ERR_MALFORMED, ERR_MEMORY. */
enum err voters_decode_begin(struct voters *v, struct reader *r);
enum err voters_decode_step(struct voters *v, struct reader *r, size_t votes);

#endif
