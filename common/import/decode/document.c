#include "common/import/decode/document.h"

#include <stdlib.h>

#include "common/import/decode/file_type.h"
#include "common/import/decode/utf16.h"
#include "common/text/lenient_conf_lexer.h"

const char *document_open(struct document *document, char *bytes, size_t len)
{
    *document = (struct document){.text = bytes, .len = len};
    if (lenient_is_utf16(bytes, len)) {
        document->text = utf16_to_utf8(bytes, len, &document->len);
        free(bytes);
        if (document->text == NULL)
            return "damaged or truncated UTF-16: save it as UTF-8";
    }
    return file_type_check(document->text, document->len);
}

void document_free(struct document *document)
{
    free(document->text);
}
