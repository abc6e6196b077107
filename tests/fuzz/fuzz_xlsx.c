/* tests/fuzz/fuzz_xlsx.c: Converts arbitrary bytes as a workbook. Mutations rarely survive
 * an archive's checksums, so other input is packed as the XML files of a workbook: form
 * feeds separate the files, in the order of `paths`. */
#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <zip.h>

#include "common/import/decode/xlsx.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void convert(struct slice bytes, const char *choice)
{
    struct text_buffer csv = {.max = 1 << 20};
    struct xlsx_sheets sheets = {.count = 0};

    if (xlsx_to_csv(bytes, choice, &sheets, &csv) == NULL)
        assert(sheets.chosen < sheets.count && strlen(csv.text) == csv.len &&
               csv.text[csv.len - 1] == '\n');
    free(csv.text);
    free(sheets.at);
}

/* Returns an archive of *len bytes, which the caller frees. */
static char *pack(struct slice text, size_t *len)
{
    static const char *const paths[] = {"_rels/.rels", "w.xml",      "_rels/w.xml.rels",
                                        "strings.xml", "styles.xml", "sheet.xml"};
    zip_source_t *memory = zip_source_buffer_create(NULL, 0, 0, NULL);
    zip_t *zip = zip_open_from_source(memory, ZIP_TRUNCATE, NULL);
    zip_stat_t packed;
    char *bytes;

    zip_source_keep(memory);
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        const size_t part = slice_find(text, "\f");

        if (zip_file_add(zip, paths[i], zip_source_buffer(zip, text.at, part, 0), 0) <
                0 ||
            zip_set_file_compression(zip, i, ZIP_CM_STORE, 0) != 0)
            abort();
        text = slice_from(text, part + (part < text.len));
    }
    if (zip_close(zip) != 0 || zip_source_stat(memory, &packed) != 0 ||
        zip_source_open(memory) != 0)
        abort();
    *len = packed.size;
    bytes = malloc(*len);
    if (bytes == NULL || zip_source_read(memory, bytes, *len) != (zip_int64_t)*len)
        abort();
    zip_source_close(memory);
    zip_source_free(memory);
    return bytes;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct slice bytes = {(const char *)data, size};
    char *packed = NULL;

    if (!xlsx_is_archive(bytes))
        bytes.at = packed = pack(bytes, &bytes.len);
    convert(bytes, size % 4 == 0 ? "2" : NULL);
    free(packed);
    return 0;
}
