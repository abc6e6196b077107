/* replica/membership/line_fields.h: the lines of the files `nodes` and `invitations`: words with blanks between them. No I/O. */
#ifndef REPLICA_MEMBERSHIP_LINE_FIELDS_H
#define REPLICA_MEMBERSHIP_LINE_FIELDS_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/byte.h"
#include "common/conf/conf.h"
#include "replica/block/crypto.h"

enum { ROW_WORDS = 12, ROW_WORD_SIZE = CONF_ADDRESS_MAX + 1 };

/* Words behind the last one are "". */
struct row {
    char word[ROW_WORDS][ROW_WORD_SIZE];
    size_t count;
};

/* Read the next line that has a word. Returns false at the end of the text. It also does if a line has no line end, a byte that
 * is not printable ASCII, or too many or too long words; r->bad is set then. */
bool row_read(struct reader *r, struct row *row);
/* True if the row begins with this word, and has `count` words in all. */
bool row_is(const struct row *row, const char *first, size_t count);

/* These return false if the word is no such thing. */
bool row_number(const char *word, uint64_t max, uint64_t *number);
bool row_key(const char *word, struct public_key *key);

/* Append text, as printf() makes it. */
void row_write(struct writer *w, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Append a blank and the key. */
void row_write_key(struct writer *w, const struct public_key *key);

#endif
