/* common/import/decode/xml_archive.h: Parses the XML files in a ZIP archive that is in
 * memory, without holding any of them whole. No I/O. */
#ifndef COMMON_IMPORT_DECODE_XML_ARCHIVE_H
#define COMMON_IMPORT_DECODE_XML_ARCHIVE_H
#include <stdint.h>

#include "common/text/slice.h"

/* Limits the unpacked bytes of all the files that are parsed. */
enum { XML_ARCHIVE_UNPACKED_MAX = 256 * 1024 * 1024 };

#define XML_ARCHIVE_ADVICE ". Save the sheet as CSV, and import that"
extern const char xml_archive_damaged[], xml_archive_too_large[], xml_archive_no_memory[];

struct xml_archive {
    struct zip *zip;
    uint64_t unpacked;
    /* NULL, or a static phrase that follows "the file is". A handler may set it, which ends all
     * parsing. */
    const char *error;
};

/* Element names come without their namespace prefix. `end` and `text` may be NULL. */
struct xml_handlers {
    void (*start)(void *arg, const char *name, const char **attributes);
    void (*end)(void *arg, const char *name);
    void (*text)(void *arg, struct slice text);
    bool is_optional; /* a missing file does not count as damage */
};

/* `bytes` must remain valid until xml_archive_close(), which is due even after an error. */
void xml_archive_open(struct xml_archive *archive, struct slice bytes);
/* Does nothing after an error. */
void xml_archive_parse(struct xml_archive *archive, const char *path,
                       const struct xml_handlers *handlers, void *arg);
void xml_archive_close(struct xml_archive *archive);

/* Returns the value of the attribute with this name and any prefix, or "". */
const char *xml_archive_attribute(const char **attributes, const char *name);

#endif
