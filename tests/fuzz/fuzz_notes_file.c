/* tests/fuzz/fuzz_notes_file.c: Fuzzes the file parser of `tallyctl notes --import`. Each
 * row must have an error, be skipped, or have NUL-terminated fields and a nonempty value. Line
 * numbers must increase, and the plan must account for every accepted line. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/import/importer.h"
#include "common/rules/phone_labels.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_text(const struct slice *text)
{
    if (text->at[text->len] != '\0')
        abort();
}

static void check_lines(struct importer *im)
{
    struct notes_file source = im->source;
    static struct import_line line;
    const struct notes_file_row *row = &line.row;
    size_t accepted = 0, planned = 0;
    uint64_t last = 0;

    while (import_line_next(&source, &line)) {
        const uint64_t position = (uint64_t)row->line << 8 | row->part;

        if (position <= last)
            abort();
        last = position;
        if (!line.accepted)
            continue;
        check_text(&row->name);
        check_text(&row->of);
        check_text(&row->value);
        check_text(&row->until);
        if (row->name.len == 0 || row->value.len == 0 ||
            im->plan.lines[accepted++].number != row->line)
            abort();
    }
    for (size_t i = 0; i < PLAN_CHANGES; i++)
        planned += im->plan.changes[i];
    if (planned != accepted || importer_reading(im).count >= IMPORT_CHOICES_MAX ||
        plan_counters_needed(&im->plan, 1) > im->plan.count)
        abort();
}

static void run(struct import_options options, const uint8_t *data, size_t size)
{
    /* Allocate no spare byte, so that AddressSanitizer catches a read past the end. */
    char *bytes = malloc(size > 0 ? size : 1);
    struct importer im = {.options = options};
    const char *list = options.name != NULL ? options.name : "cf";

    if (bytes == NULL || !plan_add_stored(&im.plan, list, (struct slice){"201", 3},
                                          (struct slice){"a", 1}, size % 3))
        abort();
    if (size > 0)
        memcpy(bytes, data, size);
    im.options.country = size % 2 == 0 ? 1 : 49;
    im.options.now_ms = UINT64_C(1800000000000);
    im.options.utc = true;
    if (importer_open(&im, bytes, size) && importer_plan(&im))
        check_lines(&im);
    else if (im.refusal.message[0] == '\0')
        abort();
    importer_free(&im);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct import_options cases[] = {
        {.name = NULL},
        {.name = "cf", .replace = true},
        {.name = "cf", .keys = "as-is", .encoding = "windows-1250"},
        {.name = "cf", .key = "2", .value = "none", .replace = true, .max_delete = "0"},
        {.name = "cf", .key = "number", .until = "3"},
        {.name = "cf", .extra_keys = "2,3", .value = "5,4", .prepend = "0"},
        {.name = "cf", .key = "2,1", .until = "none", .prefixes = true, .prepend = "+49"},
        {.name = "cf", .keys = "phone", .extra_keys = "3"},
        {.name = PHONE_LABELS_LIST, .replace = true},
        {.name = PHONE_LABELS_LIST, .value = "1"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        run(cases[i], data, size);
    return 0;
}
