/* common/base/id.h: 128-bit ids (requests, streams, clusters) and where in a log something stands. */
#ifndef COMMON_BASE_ID_H
#define COMMON_BASE_ID_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ID_BYTES = 16, ID_HEX = 2 * ID_BYTES };

struct id {
    uint8_t byte[ID_BYTES];
};

/* A place in the log: block `number` of `stream`, counted from 1. All zero: before any block. */
struct position {
    struct id stream;
    uint64_t number;
};

bool id_equal(const struct id *a, const struct id *b);
bool id_is_zero(const struct id *id);

/* The id of a count whose asker names it by a text, as id= of a call does: BLAKE2b-128 of the counter name's length in one
 * byte, that name, and the text. The length keeps "ab" with the text "c" apart from "a" with "bc". */
struct id id_of_text(const char *counter, uint8_t counter_len, const char *text,
                     size_t len);

/* Who votes: the start of id_of_text(vote, key), and in the last ID_VOTE_BYTES the start of id_of_text(vote, ""), so that all
 * voters of one vote can be found. */
enum { ID_VOTE_BYTES = 6 };
struct id id_of_voter(const char *vote, uint8_t vote_len, const char *key, size_t len);

/* A correction is a count like any other, and only its id tells it apart: the second half is the SipHash-2-4 of the first half, under the
 * key "tally correction". Mark an id so; and look at one. */
void id_mark_correction(struct id *id);
bool id_is_correction(const struct id *id);

/* Lower-case hexadecimal and a NUL: ID_HEX + 1 bytes into out. */
void id_format(const struct id *id, char out[ID_HEX + 1]);

#endif
