/* replica/block/op_payload.h: Encoding and decoding of the structured data that some ops
 * carry in their `text` field. No I/O. */
#ifndef REPLICA_BLOCK_OP_PAYLOAD_H
#define REPLICA_BLOCK_OP_PAYLOAD_H
#include "common/base/byte.h"
#include "common/base/err.h"
#include "replica/block/op.h"

/* The payload of OP_NUMBERED and OP_UNNUMBERED. It covers the writing node's counts on
 * one counter, from the previous assignment up to block `until`. These counts have
 * received their FINAL numbers (OP_NUMBERED) or never will (OP_UNNUMBERED). */
struct assignment {
    struct position until; /* last block whose counts the assignment covers */
    int64_t last;          /* FINAL number of the last count; 0 for OP_UNNUMBERED */
    /* Sum of the counts covered. The first count's number is last - amount + its own
     * amount. */
    int64_t amount;
    uint64_t revision; /* etcd revision at which the FINAL numbers were assigned */
};
enum { ASSIGNMENT_TEXT_MAX = 3 * 10 };

/* Encodes an assignment as an op's text and returns the length. The caller must store
 * until.stream in the op's id, and `last` in its value. */
uint8_t assignment_write(const struct assignment *assignment,
                         char text[ASSIGNMENT_TEXT_MAX]);
/* Decodes an assignment from an op's id, value and text. Returns ERR_MALFORMED unless the
 * text is a canonical encoding. */
enum err assignment_read(const struct id *stream, int64_t value, const char *text,
                         uint8_t text_len, struct assignment *assignment);

/* The payload of OP_REPEATED: the number that a request got on the node that counted it
 * first. */
struct first_number {
    bool known; /* false if etcd no longer has the request's original number */
    int64_t number;
};
enum { FIRST_NUMBER_TEXT_MAX = 10 };
/* Encodes *first as an op's text and returns the length, which is 0 for an unknown
 * number. */
uint8_t first_number_write(const struct first_number *first,
                           char text[FIRST_NUMBER_TEXT_MAX]);
/* Decodes the text of an OP_REPEATED. Errors: ERR_MALFORMED */
enum err first_number_read(const char *text, uint8_t text_len,
                           struct first_number *first);

/* Returns a stream's origin: the first 8 bytes of its id. Ops use this short form to
 * identify the stream in which a vote or request was counted. */
uint64_t vote_origin(const struct id *stream);

/* The payload of OP_VOTED and OP_OUTVOTED. */
struct vote_text {
    uint64_t origin;           /* vote_origin() of the stream that contains the vote */
    struct first_number first; /* OP_OUTVOTED only: number of the winning vote */
};
enum { VOTE_TEXT_MAX = 8 + FIRST_NUMBER_TEXT_MAX };
/* Encodes *vote as an op's text and returns the length. */
uint8_t vote_text_write(const struct vote_text *vote, char text[VOTE_TEXT_MAX]);
/* Decodes the text of an OP_VOTED or OP_OUTVOTED. Errors: ERR_MALFORMED */
enum err vote_text_read(const char *text, uint8_t text_len, struct vote_text *vote);
/* Extracts from an OP_REPEATED or OP_OUTVOTED the number that the request got on the node
 * that counted it first. Errors: ERR_MALFORMED */
enum err op_first_number(const struct op *op, struct first_number *first);

/* A vote's id suffix and a varint of at most 10 bytes. */
enum { VOID_TEXT_MAX = ID_VOTE_BYTES + 10 };

/* Encodes the text of an OP_VOID, which identifies a vote and an epoch, and returns the
 * length. */
uint8_t void_text_write(const uint8_t vote[ID_VOTE_BYTES], uint64_t epoch,
                        char text[VOID_TEXT_MAX]);
/* Decodes the text of an OP_VOID. In *voter only the bytes that identify the vote are
 * set; the rest are zero. Errors: ERR_MALFORMED */
enum err void_text_read(const char *text, uint8_t len, struct id *voter, uint64_t *epoch);

#endif
