#include "replica/membership/line_fields.h"

#include <errno.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool row_read(struct reader *r, struct row *row)
{
    size_t len = 0;

    memset(row, 0, sizeof *row);
    while (r->left > 0 && !r->bad) {
        const uint8_t byte = read_u8(r);

        if (byte == ' ' || byte == '\t' || byte == '\r' || byte == '\n') {
            row->count += len > 0;
            len = 0;
        } else if (byte < ' ' || byte > '~' || row->count == ROW_WORDS ||
                   len == ROW_WORD_SIZE - 1) {
            r->bad = true;
        } else {
            row->word[row->count][len++] = (char)byte;
        }
        if (byte == '\n' && row->count > 0)
            return true;
    }
    r->bad = r->bad || row->count > 0 || len > 0;
    return false;
}

bool row_is(const struct row *row, const char *first, size_t count)
{
    return row->count == count && strcmp(row->word[0], first) == 0;
}

bool row_number(const char *word, uint64_t max, uint64_t *number)
{
    if (word[0] == '\0' || word[strspn(word, "0123456789")] != '\0')
        return false;
    errno = 0;
    *number = strtoull(word, NULL, 10);
    return errno == 0 && *number <= max;
}

bool row_key(const char *word, struct public_key *key)
{
    return strlen(word) == 2 * sizeof key->byte &&
           sodium_hex2bin(key->byte, sizeof key->byte, word, strlen(word), NULL, NULL,
                          NULL) == 0;
}

void row_write(struct writer *w, const char *format, ...)
{
    char text[4 * ROW_WORD_SIZE];
    va_list args;

    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    write_bytes(w, text, strlen(text));
}

void row_write_key(struct writer *w, const struct public_key *key)
{
    char hex[2 * sizeof key->byte + 1];

    row_write(w, " %s", sodium_bin2hex(hex, sizeof hex, key->byte, sizeof key->byte));
}
