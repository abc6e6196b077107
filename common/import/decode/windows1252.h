/* common/import/decode/windows1252.h: Recognizes Windows-1252, the encoding of Excel's plain
 * "CSV" in Western locales, and converts it to UTF-8. No I/O. utf16.h says why this does
 * not use iconv(3). A NUL must follow each text. */
#ifndef COMMON_IMPORT_DECODE_WINDOWS1252_H
#define COMMON_IMPORT_DECODE_WINDOWS1252_H
#include "common/import/decode/text_buffer.h"

/* Returns true if most of the lines that are not ASCII are invalid as UTF-8, and look like
 * text in the Latin alphabet. */
bool windows1252_is_likely(struct slice text);
/* With `keep_utf8`, lines that are valid UTF-8 are copied, as joined files need it. */
void windows1252_to_utf8(struct slice text, bool keep_utf8, struct text_buffer *out);

#endif
