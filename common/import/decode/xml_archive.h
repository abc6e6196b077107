/* common/import/decode/xml_archive.h: Parses the XML files in a ZIP archive that is in
 * memory, without holding any of them whole. No I/O. */
#ifndef COMMON_IMPORT_DECODE_XML_ARCHIVE_H
#define COMMON_IMPORT_DECODE_XML_ARCHIVE_H
#include <stdint.h>

#include "common/text/slice.h"

/* Limits the unpacked bytes of all the files that are parsed. */
enum { XML_ARCHIVE_UNPACKED_MAX = 256 * 1024 * 1024 };

/* Limits the memory of the XML parser, in bytes. */
enum { XML_ARCHIVE_PARSER_MEMORY_MAX = 4 * 1024 * 1024 };

enum xml_archive_error {
    XML_ARCHIVE_OK,
    XML_ARCHIVE_DAMAGED,
    XML_ARCHIVE_TOO_LARGE,   /* exceeds XML_ARCHIVE_UNPACKED_MAX */
    XML_ARCHIVE_TOO_COMPLEX, /* exceeds XML_ARCHIVE_PARSER_MEMORY_MAX */
    XML_ARCHIVE_TOO_MANY_SHEETS,
    XML_ARCHIVE_TOO_MANY_PARTS,
    XML_ARCHIVE_NO_MEMORY,
};

struct xml_archive {
    struct zip *zip;
    uint64_t unpacked;
    enum xml_archive_error error; /* A handler may set it, which ends all parsing. */
};

/* Element names come without their namespace prefix. `end` and `text` may be NULL. */
struct xml_handlers {
    void (*start)(void *arg, const char *name, const char **attributes);
    void (*end)(void *arg, const char *name);
    void (*text)(void *arg, struct slice text);
};

/* `bytes` must remain valid until xml_archive_close(), which is due even after an error. */
void xml_archive_open(struct xml_archive *archive, struct slice bytes);
bool xml_archive_has(const struct xml_archive *archive, const char *path);
/* Does nothing after an error. A missing file is XML_ARCHIVE_DAMAGED. */
void xml_archive_parse(struct xml_archive *archive, const char *path,
                       const struct xml_handlers *handlers, void *arg);
void xml_archive_close(struct xml_archive *archive);

/* Returns the value of the attribute with this name and any prefix, or "". */
const char *xml_archive_attribute(const char **attributes, const char *name);

#endif
