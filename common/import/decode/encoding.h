/* common/import/decode/encoding.h: Converts text to UTF-8 with iconv(3). Not thread-safe.
 * The only I/O is glibc's, which loads a module when a converter is first opened. */
#ifndef COMMON_IMPORT_DECODE_ENCODING_H
#define COMMON_IMPORT_DECODE_ENCODING_H
#include "common/import/decode/text_buffer.h"

/* Opens all converters, for a process that is about to enter a sandbox. */
void encoding_open_all(void);
/* Returns true for a name such as "windows-1250", in any case, and for "utf-8". */
bool encoding_is_known(struct slice name);
/* Appends `text`, which is in the known encoding `name`, to *out. Whatever is invalid in that
 * encoding stays invalid in UTF-8. Returns NULL, or a phrase that follows "the file is". */
const char *encoding_convert(struct slice name, struct slice text,
                             struct text_buffer *out);

#endif
