/* replica/block/op_text.h: what the texts of some ops say. No I/O. */
#ifndef REPLICA_BLOCK_OP_TEXT_H
#define REPLICA_BLOCK_OP_TEXT_H
#include "common/base/byte.h"
#include "common/base/err.h"
#include "replica/block/op.h"

/* What OP_NUMBERED and OP_UNNUMBERED say of a counter: all counts of it that their node had logged up to a block, and that
 * no earlier note is about, have their numbers, or will never get any. */
struct note {
    struct position until; /* that block */
    int64_t last;          /* the last count's number; 0 with OP_UNNUMBERED */
    int64_t
        amount; /* of all these counts together: the first number is last - amount + the first count's amount */
    uint64_t revision; /* of etcd, when it gave the numbers */
};
enum { NOTE_TEXT_MAX = 3 * 10 };

/* As the value and the text of an op, whose id is the stream of note->until. Returns the text's length. */
uint8_t note_write(const struct note *note, char text[NOTE_TEXT_MAX]);
/* ERR_MALFORMED: the text is not the one encoding of a note. */
enum err note_read(const struct id *stream, int64_t value, const char *text,
                   uint8_t text_len, struct note *note);

/* What OP_REPEATED says of a request: the number that it got where it was counted first. */
struct first {
    bool known; /* false: etcd no longer tells */
    int64_t number;
};
enum { FIRST_TEXT_MAX = 10 };
/* As the text of an op. Returns its length. */
uint8_t first_write(const struct first *first, char text[FIRST_TEXT_MAX]);
/* ERR_MALFORMED */
enum err first_read(const char *text, uint8_t text_len, struct first *first);

/* How an op names the stream of a vote, or of a request. */
uint64_t vote_origin(const struct id *stream);

/* What the text of an op says that is about a vote. */
struct vote_text {
    uint64_t origin;    /* of that vote */
    struct first first; /* with OP_OUTVOTED: the number of the vote that holds */
};
enum { VOTE_TEXT_MAX = 8 + FIRST_TEXT_MAX };
/* Returns its length. */
uint8_t vote_text_write(const struct vote_text *vote, char text[VOTE_TEXT_MAX]);
/* ERR_MALFORMED */
enum err vote_text_read(const char *text, uint8_t text_len, struct vote_text *vote);
/* The number that the request got where it was counted first, as OP_REPEATED or OP_OUTVOTED says it. ERR_MALFORMED */
enum err op_first(const struct op *op, struct first *first);

/* As the text of an OP_VOID: of which vote, and the epoch. Returns its length. */
enum { POLL_TEXT_MAX = ID_VOTE_BYTES + 10 };
uint8_t poll_text_write(const uint8_t vote[ID_VOTE_BYTES], uint64_t epoch,
                        char text[POLL_TEXT_MAX]);
/* *voter is one that only tells the vote. ERR_MALFORMED */
enum err poll_text_read(const char *text, uint8_t len, struct id *voter, uint64_t *epoch);

#endif
