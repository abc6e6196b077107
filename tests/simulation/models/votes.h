/* tests/simulation/models/votes.h: the voters of a cluster, as its blocks say it, and which of several votes of one person holds
 * where only some of these blocks are held. A vote's tag names the person, since the log has only a keyed hash. */
#ifndef SIMULATION_MODELS_VOTES_H
#define SIMULATION_MODELS_VOTES_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/text/name.h"
#include "replica/block/component.h"
#include "tests/simulation/idmap.h"

#define VOTE_NAME "final"
enum { PERSONS = 400, BALLOT_COUNTERS = 16, BALLOT_SECRETS = 8 };

struct archive;
struct archived;
struct held;

/* A block that says of a vote that etcd has numbered it, or that it does not hold. */
struct verdict {
    struct verdict *before;
    const struct archived *block;
    bool out;
};

struct ballot {
    struct id voter;
    const struct archived *block;
    struct ballot *before;    /* of the same person */
    struct ballot *same;      /* the one before it under the same id; NULL: none */
    bool last;                /* under this id */
    struct verdict *verdicts; /* NULL: none */
    int64_t value, number;
    uint64_t stamp_ms, origin;
    uint32_t counter;
};

/* The vote is closed; or forgotten, too, and so much is taken off the counters. */
struct ending {
    struct ending *before;
    const struct archived *block;
    struct id id;
    bool forgets;
    int64_t voids[BALLOT_COUNTERS];
};

/* What ballots_void() found for one set of blocks. */
struct voids {
    uint64_t version; /* of the set */
    int64_t of[BALLOT_COUNTERS];
};

/* Zero-initialised: nobody has. */
struct ballots {
    struct ending *endings;
    struct ballot *last[PERSONS]; /* NULL: none */
    struct idmap persons;         /* from the ids of voters */
    struct voids *voids;          /* NULL: there are no ballots */
    size_t count;
    /* That hide persons; ids of more than BALLOT_SECRETS are not kept. */
    struct id secrets[BALLOT_SECRETS];
    size_t secret_count;
};

void ballots_clear(struct ballots *b);
/* The tag of a person's vote, and back; PERSONS: it is none. */
uint8_t ballots_tag(unsigned person, char tag[TAG_MAX_BYTES]);
unsigned ballots_person(const char *tag, size_t len);
/* An op about votes, in a block that nobody wrote before, by a node that had seen these. */
struct ballots_op {
    const struct op *op;
    const struct archived *block;
    const struct archive *archive;
    const struct held *seen;
    uint32_t counter; /* of the op's key; with OP_CLOSE of no meaning */
};
/* A block has a copy of this secret. */
void ballots_hide(struct ballots *b, const struct id *secret);
void ballots_add(struct ballots *b, const struct ballots_op *op, const struct id *stream,
                 uint64_t stamp_ms);
/* An OP_VOTED or OP_OUTVOTED. */
void ballots_judge(struct ballots *b, const struct ballots_op *op);
/* An OP_CLOSE, or an OP_VOID behind it. */
void ballots_end(struct ballots *b, const struct ballots_op *op);
/* True if a block that is held closes the vote. */
bool ballots_over(const struct ballots *b, const struct archive *a,
                  const struct held *held);
/* True if a block that is held forgets who has voted; held NULL: any block. */
bool ballots_forgotten(const struct ballots *b, const struct archive *a,
                       const struct held *held);
/* What votes that do not hold have added to a counter, as far as they are held. */
int64_t ballots_void(const struct ballots *b, const struct archive *a,
                     const struct held *held, uint32_t counter);
/* True if the person has votes under several ids: then he may hear the numbers of several. */
bool ballots_hidden_twice(const struct ballots *b, unsigned person);
/* True if a block that is held gave the person this number. */
bool ballots_gave(const struct ballots *b, const struct archive *a,
                  const struct held *held, unsigned person, int64_t number);

#endif
