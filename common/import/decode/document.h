/* common/import/decode/document.h: Decodes the bytes of a file to text in UTF-8. A workbook
 * or a vCard file becomes CSV. No I/O. */
#ifndef COMMON_IMPORT_DECODE_DOCUMENT_H
#define COMMON_IMPORT_DECODE_DOCUMENT_H
#include "common/import/decode/xlsx.h"

struct document {
    char *text;
    size_t len;
    struct xlsx_sheets sheets; /* has none unless the file is a workbook */
    bool assumed_encoding;     /* the text was taken for Windows-1252 */
};

/* Takes ownership of `bytes`, which come from malloc(). `sheet` and `encoding` are the
 * user's choices, or NULL. Returns NULL, or a phrase that follows "the file is". Call
 * document_free() in either case. */
const char *document_open(struct document *document, char *bytes, size_t len,
                          const char *sheet, const char *encoding);
void document_free(struct document *document);

#endif
