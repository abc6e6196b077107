/* common/import/decode/document.h: Decodes the bytes of a file to text in UTF-8. No I/O. */
#ifndef COMMON_IMPORT_DECODE_DOCUMENT_H
#define COMMON_IMPORT_DECODE_DOCUMENT_H
#include <stddef.h>

struct document {
    char *text;
    size_t len;
};

/* Takes ownership of `bytes`, which come from malloc(). Returns NULL, or a phrase that
 * follows "the file is". Call document_free() in either case. */
const char *document_open(struct document *document, char *bytes, size_t len);
void document_free(struct document *document);

#endif
