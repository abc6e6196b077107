/* common/import/decode/utf16.h: Converts UTF-16 to UTF-8. No I/O. iconv(3) would need a
 * gconv module of the running glibc, which the portable build cannot find. */
#ifndef COMMON_IMPORT_DECODE_UTF16_H
#define COMMON_IMPORT_DECODE_UTF16_H
#include <stddef.h>

/* Converts text for which lenient_is_utf16() is true, and drops its byte order mark.
 * Returns a buffer of *utf8_len bytes that the caller frees, or NULL if the text is
 * truncated, has an unpaired surrogate, or does not fit in memory. */
char *utf16_to_utf8(const char *text, size_t len, size_t *utf8_len);

#endif
