/* common/text/name.h: counter names, and the other small texts that go into the log. */
#ifndef COMMON_TEXT_NAME_H
#define COMMON_TEXT_NAME_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
    NAME_MAX_BYTES = 64, /* of a counter's name, at least 1: letters, digits and ._- */
    TAG_MAX_BYTES = 64,  /* of a tag: any bytes but control bytes; may be empty */
};

/* Neither string needs a NUL behind it. */
bool name_valid(const char *name, size_t len);
bool tag_valid(const char *tag, size_t len);

/* How much of a text to keep if at most `most` bytes of it fit: no UTF-8 character is cut in two. */
size_t text_cut(const char *text, size_t len, size_t most);

/* Make a tag of any text. A long one is cut behind a whole UTF-8 character, and control bytes become blanks. Returns the
 * tag's length. */
uint8_t tag_write(const char *text, size_t len, char tag[TAG_MAX_BYTES]);

#endif
