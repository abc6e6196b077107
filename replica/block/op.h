/* replica/block/op.h: the operations that blocks consist of. */
#ifndef REPLICA_BLOCK_OP_H
#define REPLICA_BLOCK_OP_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/id.h"

/* What an operation does. Numbers in the log: never given out twice. */
enum op_kind {
    OP_ADD = 1, /* counter: add `value`, of at most +-2^31; text: a tag or a reason */
    /* counter: leave it out of lists as long as its total is what it was before this op; or show it again. value: of
     * such ops on this counter the how manieth this one's node saw, from 1; text: a reason. The total stays. */
    OP_RETIRE = 2,
    OP_SHOW = 3,
    /* counter, in an epoch only: a note (numbering.h). id: the stream of its place; value: the last number; text: the rest */
    OP_NUMBERED = 4,
    OP_UNNUMBERED = 5,
    /* counter, in an epoch only: as OP_ADD, by a request that may have reached another node, too */
    OP_ADD_SHARED = 6,
    /* counter, in an epoch only: the request `id` was counted elsewhere first. value: what it added to the total here, which is
     * taken back; 0 if it is the same count, of which a copy of this machine has told etcd. text: its number (first_read()) */
    OP_REPEATED = 7,
    /* counter: as OP_ADD, for a voter who is counted once (voters.h). id: his */
    OP_VOTE = 8,
    /* counter, in an epoch only: the vote of this node's own by the voter `id` does not hold, since another one was counted
     * first. value: what it had counted, or 0 as with OP_REPEATED. The total changes as voters.h says. text: vote_text_read() */
    OP_OUTVOTED = 9,
    /* counter, in an epoch only: the voter `id` got a number from etcd. value: that number; text: vote_text_read() */
    OP_VOTED = 10,
    /* voting: a secret (secrets.h) for the node whose public key stands for a name. id: the secret's; text: its box */
    OP_SECRET = 11,
    /* voting: close the vote that stands for a name (votes/closed_votes.h), value 0; or forget its voters, 1. Behind the second stands in the same
     * block, with the same id, what double votes had added to each counter: */
    OP_CLOSE = 12,
    /* counter: value: that amount; text: poll_text_read() */
    OP_VOID = 13,
    /* limits and notes: put an entry, drop one, or put one that takes the place of certain others only (entries.h). id: its request's, or its
     * call's. Of the first and the last, value: when it ends, or 0; before: its rank; text: the entry's. Of a drop, value and
     * text: the block that put the entry, as its number and its stream. */
    OP_PUT = 14,
    OP_DROP = 15,
    OP_CLAIM = 16,
};

/* One operation. Strings point into the block. */
struct op {
    uint8_t component;
    uint8_t kind;
    uint8_t key_len, text_len;
    const char *key; /* what it works on: a counter's name */
    const char *text;
    struct id id; /* of the request that asked for it */
    int64_t value;
    int64_t before; /* the total before this op, as the block's node saw it */
    uint64_t epoch; /* of the block; 0: none */
    uint8_t format; /* of the block */
};
/* Whether it is a count. */
static inline bool op_counts(const struct op *op)
{
    return op->kind == OP_ADD || op->kind == OP_ADD_SHARED || op->kind == OP_VOTE;
}
/* Whether it is about a voter, whom its id names. */
static inline bool op_votes(const struct op *op)
{
    return op->kind == OP_VOTE || op->kind == OP_OUTVOTED || op->kind == OP_VOTED;
}
enum { FORMAT_VOTES = 4, FORMAT_ENTRIES = 5 };
/* A node tells its peers how much it can read. Each of these includes those before it. */
enum {
    READS_VOTES = FORMAT_VOTES,
    /* Voters by other spellings (common/request/voter.h), known requests in checkpoints (tables/shared_requests.h), amounts in etcd (final/registers.h). */
    READS_SPELLINGS = 5,
    READS_ENTRIES = 6, /* entries/entries.h */
    READS_LIMITS = 7,  /* entries/limit_index.h */
};
/* The format that a block needs for it; 0: any will do. */
static inline uint8_t op_format(const struct op *op)
{
    return op->kind >= OP_PUT ? FORMAT_ENTRIES : op->kind >= OP_VOTE ? FORMAT_VOTES : 0;
}
/* What it adds to the total. */
static inline int64_t op_amount(const struct op *op)
{
    return op_counts(op) ? op->value : op->kind == OP_REPEATED ? -op->value : 0;
}

#endif
