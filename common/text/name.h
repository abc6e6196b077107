/* common/text/name.h: counter names, and the other small texts that go into the log. */
#ifndef COMMON_TEXT_NAME_H
#define COMMON_TEXT_NAME_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum {
    NAME_MAX_BYTES = 64, /* of a counter's name, at least 1: letters, digits and ._- */
    TAG_MAX_BYTES = 64,  /* of a tag: any bytes but control bytes; may be empty */
};

/* Neither string needs a NUL behind it. */
bool name_valid(const char *name, size_t len);
bool tag_valid(const char *tag, size_t len);

/* Orders names bytewise, like memcmp(). A prefix sorts before the longer name. */
static inline int name_compare(const char *a, size_t a_len, const char *b, size_t b_len)
{
    int order = memcmp(a, b, a_len < b_len ? a_len : b_len);

    return order != 0 ? order : (int)a_len - (int)b_len;
}

static inline bool is_digit(char c)
{
    return c >= '0' && c <= '9';
}

/* How much of a text to keep if at most `most` bytes of it fit: no UTF-8 character is cut in two. */
size_t text_cut(const char *text, size_t len, size_t most);

/* Make a tag of any text. A long one is cut behind a whole UTF-8 character, and control bytes become blanks. Returns the
 * tag's length. */
uint8_t tag_write(const char *text, size_t len, char tag[TAG_MAX_BYTES]);

#endif
