/* common/import/decode/code_page.h: The single-byte character sets that a file may name.
 * No I/O. utf16.h says why this does not use iconv(3). */
#ifndef COMMON_IMPORT_DECODE_CODE_PAGE_H
#define COMMON_IMPORT_DECODE_CODE_PAGE_H
#include <stdint.h>

#include "common/text/slice.h"

struct code_page {
    const char *name; /* as registered with IANA */
    /* The code points of the bytes from 0x80. An unassigned byte below 0xa0 is a control
     * character, as in Windows. Any other is U+FFFD. */
    uint16_t high[128];
};

extern const struct code_page *const code_page_windows1252;

/* Returns NULL if the name is unknown. As in browsers, ISO-8859-1 is Windows-1252. */
const struct code_page *code_page_find(struct slice name);
uint32_t code_page_decode(const struct code_page *page, char byte);

#endif
