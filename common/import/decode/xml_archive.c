#include "common/import/decode/xml_archive.h"

#include <expat.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <zip.h>

enum { CHUNK_BYTES = 64 * 1024, PARSER_MEMORY_MAX = 4 * 1024 * 1024 };

const char xml_archive_damaged[] =
    "a damaged or truncated workbook or archive: save or download it again";
const char xml_archive_too_large[] =
    "too large: a workbook may unpack to 256 MiB" XML_ARCHIVE_ADVICE;
const char xml_archive_no_memory[] =
    "too large for the available memory" XML_ARCHIVE_ADVICE;
static const char too_complex[] =
    "damaged or too complex: the parser of its XML may use 4 MiB" XML_ARCHIVE_ADVICE;

struct parse {
    struct xml_archive *archive;
    const struct xml_handlers *handlers;
    void *arg;
    XML_Parser parser;
};

/* ---- Expat's memory ---- */

/* Expat keeps open elements, distinct names and unfinished tokens, so small archives could
 * make it allocate gigabytes. Its allocator takes no context argument. */
static _Thread_local size_t parser_memory;

static void *limited_realloc(void *old, size_t size)
{
    const size_t others = parser_memory - malloc_usable_size(old);
    void *block =
        size > 0 && size <= PARSER_MEMORY_MAX && others <= PARSER_MEMORY_MAX - size
            ? realloc(old, size)
            : NULL;

    if (block != NULL)
        parser_memory = others + malloc_usable_size(block);
    return block;
}

static void *limited_malloc(size_t size)
{
    return limited_realloc(NULL, size);
}

static void limited_free(void *block)
{
    parser_memory -= malloc_usable_size(block);
    free(block);
}

/* ---- XML ---- */

static const char *without_prefix(const char *name)
{
    const char *colon = strchr(name, ':');

    return colon != NULL ? colon + 1 : name;
}

const char *xml_archive_attribute(const char **attributes, const char *name)
{
    for (; attributes[0] != NULL; attributes += 2)
        if (strcmp(without_prefix(attributes[0]), name) == 0)
            return attributes[1];
    return "";
}

static void on_start(void *arg, const char *name, const char **attributes)
{
    const struct parse *p = arg;

    p->handlers->start(p->arg, without_prefix(name), attributes);
}

static void on_end(void *arg, const char *name)
{
    const struct parse *p = arg;

    if (p->handlers->end != NULL)
        p->handlers->end(p->arg, without_prefix(name));
}

static void on_text(void *arg, const char *text, int len)
{
    const struct parse *p = arg;

    if (p->handlers->text != NULL)
        p->handlers->text(p->arg, (struct slice){text, (size_t)len});
}

/* Workbooks have no DTD, whose entities could expand beyond the limit. */
static void on_doctype(void *arg, const char *name, const char *system_id,
                       const char *public_id, int has_subset)
{
    const struct parse *p = arg;

    (void)name;
    (void)system_id;
    (void)public_id;
    (void)has_subset;
    XML_StopParser(p->parser, XML_FALSE);
}

/* Fails for a file that is longer than the `size` in the archive's directory. */
static bool parse_file(struct parse *p, zip_file_t *file, uint64_t size)
{
    char chunk[CHUNK_BYTES];
    zip_int64_t len;

    XML_SetUserData(p->parser, p);
    XML_SetElementHandler(p->parser, on_start, on_end);
    XML_SetCharacterDataHandler(p->parser, on_text);
    XML_SetStartDoctypeDeclHandler(p->parser, on_doctype);
    do {
        len = zip_fread(file, chunk, sizeof chunk);
        if (len < 0 || (uint64_t)len > size ||
            XML_Parse(p->parser, chunk, (int)len, len == 0) != XML_STATUS_OK)
            return false;
        size -= (uint64_t)len;
    } while (len > 0 && p->archive->error == NULL);
    return true;
}

/* ---- the archive ---- */

void xml_archive_open(struct xml_archive *archive, struct slice bytes)
{
    zip_source_t *source = zip_source_buffer_create(bytes.at, bytes.len, 0, NULL);

    *archive = (struct xml_archive){
        .zip = source != NULL ? zip_open_from_source(source, ZIP_RDONLY, NULL) : NULL};
    if (archive->zip == NULL) {
        zip_source_free(source);
        archive->error = xml_archive_damaged;
    }
}

void xml_archive_parse(struct xml_archive *archive, const char *path,
                       const struct xml_handlers *handlers, void *arg)
{
    static const XML_Memory_Handling_Suite memory = {limited_malloc, limited_realloc,
                                                     limited_free};
    struct parse p = {archive, handlers, arg, NULL};
    zip_file_t *file;
    zip_stat_t entry;

    if (archive->error != NULL)
        return;
    if (zip_stat(archive->zip, path, ZIP_FL_NOCASE, &entry) != 0) {
        archive->error = handlers->is_optional ? NULL : xml_archive_damaged;
        return;
    }
    if (entry.size > XML_ARCHIVE_UNPACKED_MAX - archive->unpacked) {
        archive->error = xml_archive_too_large;
        return;
    }
    archive->unpacked += entry.size;
    file = zip_fopen_index(archive->zip, entry.index, 0);
    p.parser = XML_ParserCreate_MM(NULL, &memory, NULL);
    if (file == NULL || p.parser == NULL || !parse_file(&p, file, entry.size))
        archive->error =
            p.parser != NULL && XML_GetErrorCode(p.parser) == XML_ERROR_NO_MEMORY
                ? too_complex
                : xml_archive_damaged;
    XML_ParserFree(p.parser);
    if (file != NULL)
        zip_fclose(file);
}

void xml_archive_close(struct xml_archive *archive)
{
    if (archive->zip != NULL)
        zip_discard(archive->zip);
}
