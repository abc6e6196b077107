/* replica/engine/block/op_payload.h: Encoding and decoding of the structured data that some ops
 * carry in their `text` field. No I/O. */
#ifndef REPLICA_ENGINE_BLOCK_OP_PAYLOAD_H
#define REPLICA_ENGINE_BLOCK_OP_PAYLOAD_H
#include "common/base/byte.h"
#include "common/base/err.h"
#include "replica/engine/block/op.h"

/* The payload of OP_NUMBERED and OP_UNNUMBERED: a log record that a batch of counts got
 * cluster-wide unique (FINAL) numbers, or never will. The batch is the writing node's
 * counts on one counter since the previous such record, up to log block `until`. */
struct assignment {
    struct position until; /* last log block of the batch of counts */
    /* the number that etcd gave the batch's last count; 0 for OP_UNNUMBERED */
    int64_t last;
    /* Sum of the increments in the batch. The first one's number (the counter's total
     * just after it) is last - amount + its own amount. */
    int64_t amount;
    uint64_t revision; /* etcd revision at which the FINAL numbers were assigned */
};
enum { ASSIGNMENT_TEXT_MAX = 3 * 10 };

/* Encodes *assignment (a record of the numbers that etcd gave to counts) as an op's text
 * and returns the length. The caller must store until.stream in the op's id, and `last`
 * in its value. */
uint8_t assignment_write(const struct assignment *assignment,
                         char text[ASSIGNMENT_TEXT_MAX]);
/* Decodes an assignment (a record of the numbers that etcd gave to counts) from an op's
 * id, value and text. Returns ERR_MALFORMED unless the text is a canonical encoding. */
enum err assignment_read(const struct id *stream, int64_t value, const char *text,
                         uint8_t text_len, struct assignment *assignment);

/* Records that the count with the op's id was denied, because its FINAL number was above its max.
 * It is an OP_UNNUMBERED that covers no block, so a release that does not know it ignores it. */
struct denial {
    uint64_t counted_ms; /* the time of the count's block */
    int64_t amount;
};
/* Encodes *denial as an op's text and returns the length. */
uint8_t denial_write(const struct denial *denial, char text[ASSIGNMENT_TEXT_MAX]);
/* Returns false if the op is no denial. */
bool denial_read(const struct op *op, struct denial *denial);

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

/* Returns the first 8 bytes of the id of a stream (one process run's chain of log
 * blocks). Ops use this short form, the origin, to say where a vote or request was
 * counted. */
uint64_t vote_origin(const struct id *stream);

/* The payload of OP_VOTED and OP_OUTVOTED. */
struct vote_text {
    /* short id, from vote_origin(), of the chain of log blocks that contains the vote */
    uint64_t origin;
    /* OP_OUTVOTED only: the number given to the same voter's vote that was counted
     * first */
    struct first_number first;
};
enum { VOTE_TEXT_MAX = 8 + FIRST_NUMBER_TEXT_MAX };
/* Encodes *vote as an op's text and returns the length. */
uint8_t vote_text_write(const struct vote_text *vote, char text[VOTE_TEXT_MAX]);
/* Decodes the text of an OP_VOTED or OP_OUTVOTED. Errors: ERR_MALFORMED */
enum err vote_text_read(const char *text, uint8_t text_len, struct vote_text *vote);
/* Extracts from an OP_REPEATED or OP_OUTVOTED the number that the request got on the node
 * that counted it first. Errors: ERR_MALFORMED */
enum err op_first_number(const struct op *op, struct first_number *first);

/* Maximum size of an OP_VOID's text: the bytes of a voter's id that identify the named
 * vote, and a varint of at most 10 bytes. */
enum { VOID_TEXT_MAX = ID_VOTE_BYTES + 10 };

/* Encodes the text of an OP_VOID, which identifies a named vote and a period of numbering
 * by etcd (`epoch`), and returns the length. */
uint8_t void_text_write(const uint8_t vote[ID_VOTE_BYTES], uint64_t epoch,
                        char text[VOID_TEXT_MAX]);
/* Decodes the text of an OP_VOID. In *voter only the bytes that identify the vote are
 * set; the rest are zero. Errors: ERR_MALFORMED */
enum err void_text_read(const char *text, uint8_t len, struct id *voter, uint64_t *epoch);

#endif
