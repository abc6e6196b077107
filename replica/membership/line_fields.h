/* replica/membership/line_fields.h: Reads and writes lines of space-separated fields, the
 * format of the `nodes` and `invitations` files. No I/O. */
#ifndef REPLICA_MEMBERSHIP_LINE_FIELDS_H
#define REPLICA_MEMBERSHIP_LINE_FIELDS_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/byte.h"
#include "common/conf/conf.h"
#include "replica/block/crypto.h"

enum { ROW_WORDS = 12, ROW_WORD_SIZE = CONF_ADDRESS_MAX + 1 };

/* One parsed line. The fields after the first `count` are "". */
struct row {
    char word[ROW_WORDS][ROW_WORD_SIZE];
    size_t count;
};

/* Reads the next non-empty line. Returns false at the end of the text. Also returns
 * false, and sets r->bad, if the line lacks a newline, contains a byte that is not
 * printable ASCII, or has too many fields or one that is too long. */
bool row_read(struct reader *r, struct row *line);
/* Returns true if the line has exactly `count` fields and the first one is `first`. */
bool row_is(const struct row *line, const char *first, size_t count);

/* Parse a field as a decimal number of at most `max`, or as a public key in hex. Both
 * return false if the field is invalid. */
bool row_number(const char *field, uint64_t max, uint64_t *number);
bool row_key(const char *field, struct public_key *key);

/* Appends printf()-formatted text to `w`. */
void row_write(struct writer *w, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Appends a space and the key in hex to `w`. */
void row_write_key(struct writer *w, const struct public_key *key);

#endif
