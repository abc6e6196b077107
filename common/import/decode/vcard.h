/* common/import/decode/vcard.h: Converts contacts to CSV with the columns Phone and Name.
 * No I/O. Sources: vCard 2.1, RFC 2426 (3.0) and RFC 6350 (4.0). */
#ifndef COMMON_IMPORT_DECODE_VCARD_H
#define COMMON_IMPORT_DECODE_VCARD_H
#include "common/import/decode/text_buffer.h"

struct vcard_charsets {
    bool ignore;  /* set by the caller: leave the bytes of all names as they are */
    bool unknown; /* result: a name is in a character set that code_page.h lacks */
};

bool vcard_is_file(struct slice text);
/* Writes a row for each TEL property, at the same line number. A name is converted to UTF-8
 * only if it has a known CHARSET. Returns NULL, or a static phrase that follows "the file is". */
const char *vcard_to_csv(struct slice text, struct vcard_charsets *charsets,
                         struct text_buffer *csv);

#endif
