#include "common/import/decode/document.h"

#include <stdlib.h>
#include <strings.h>

#include "common/import/decode/file_type.h"
#include "common/import/decode/utf16.h"
#include "common/import/decode/vcard.h"
#include "common/import/decode/windows1252.h"
#include "common/import/decode/xml_archive.h"
#include "common/text/lenient_conf_lexer.h"

static const char too_large[] = "too large for the available memory";

static struct slice text_of(const struct document *document)
{
    return (struct slice){document->text, document->len};
}

/* Like the following functions, returns NULL or a phrase that follows "the file is". */
static const char *replace_text(struct document *document,
                                const struct text_buffer *buffer)
{
    free(document->text);
    document->text = buffer->text;
    document->len = buffer->len;
    if (buffer->is_full)
        return "too large: its text exceeds the limit of 2 GiB once it is decoded";
    return buffer->failed ? too_large : NULL;
}

static const char *decode_utf16(struct document *document)
{
    struct text_buffer utf8 = {.len = 0};

    utf8.text = utf16_to_utf8(document->text, document->len, &utf8.len);
    (void)replace_text(document, &utf8);
    return utf8.text == NULL ? "damaged or truncated UTF-16: save it as UTF-8" : NULL;
}

static const char *decode_vcard(struct document *document,
                                struct vcard_charsets *charsets)
{
    struct text_buffer csv = {.max = INT32_MAX};
    const char *what = vcard_to_csv(text_of(document), charsets, &csv);
    const char *failure = replace_text(document, &csv);

    return failure != NULL ? failure : what;
}

static const char *decode_windows1252(struct document *document, const char *encoding)
{
    struct text_buffer utf8 = {.max = INT32_MAX};
    char *terminated = realloc(document->text, document->len + 1);

    if (terminated == NULL)
        return too_large;
    document->text = terminated;
    terminated[document->len] = '\0';
    if (encoding != NULL ? strcasecmp(encoding, "utf-8") == 0
                         : !windows1252_is_likely(text_of(document)))
        return NULL;
    document->assumed_encoding = encoding == NULL;
    windows1252_to_utf8(text_of(document), encoding == NULL, &utf8);
    return replace_text(document, &utf8);
}

/* The encoding comes last, because quoted-printable hides it in a vCard file. */
static const char *decode_text(struct document *document, const char *encoding)
{
    const bool is_utf16 = lenient_is_utf16(document->text, document->len);
    const char *what = is_utf16 ? decode_utf16(document) : NULL;
    struct vcard_charsets charsets = {.ignore = !is_utf16 && encoding != NULL &&
                                                strcasecmp(encoding, "utf-8") != 0};

    if (what != NULL)
        return what;
    what = vcard_is_file(text_of(document))
               ? decode_vcard(document, &charsets)
               : file_type_check(document->text, document->len);
    return what != NULL || is_utf16 || charsets.unknown
               ? what
               : decode_windows1252(document, encoding);
}

static const char *decode_workbook(struct document *document, const char *sheet)
{
    struct text_buffer csv = {.max = XML_ARCHIVE_UNPACKED_MAX};
    const char *what = xlsx_to_csv(text_of(document), sheet, &document->sheets, &csv);

    (void)replace_text(document, &csv);
    return what;
}

const char *document_open(struct document *document, char *bytes, size_t len,
                          const char *sheet, const char *encoding)
{
    const char *what;

    *document = (struct document){.len = len};
    document->text = bytes;
    if (xlsx_is_archive(text_of(document)))
        return decode_workbook(document, sheet);
    what = decode_text(document, encoding);
    return what == NULL && sheet != NULL ? "not a workbook, so --sheet does not apply"
                                         : what;
}

void document_free(struct document *document)
{
    free(document->text);
    free(document->sheets.at);
}
