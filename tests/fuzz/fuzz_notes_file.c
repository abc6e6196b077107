/* tests/fuzz/fuzz_notes_file.c: Fuzzes the file parser of `tallyctl notes --import`. Each
 * row must have an error, be skipped, or have NUL-terminated fields and a nonempty value. Line
 * numbers must increase, and the plan must account for every accepted line. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/import/decode/file_type.h"
#include "common/import/plan.h"
#include "replica/ctl/cmd/notes/list_check.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_text(const struct slice *text)
{
    if (text->at[text->len] != '\0')
        abort();
}

static void read_all(const char *name, const char *key, const char *value,
                     const char *text, size_t size)
{
    const struct columns_options options = {
        .key = key, .value = value, .now_ms = UINT64_C(1800000000000), .utc = true};
    static struct notes_file_row row;
    struct notes_file rows;
    unsigned line = 0;

    if (notes_file_init(&rows, name, &options, text, size) != NULL)
        return;
    while (notes_file_next(&rows, &row)) {
        if (row.line <= line)
            abort();
        line = row.line;
        if (row.error != NULL || row.skipped != NULL)
            continue;
        check_text(&row.name);
        check_text(&row.of);
        check_text(&row.value);
        check_text(&row.until);
        if (row.name.len == 0 || row.value.len == 0)
            abort();
    }
}

static void plan_all(struct columns_options options, const char *text, size_t size)
{
    struct import_source source = {.options = options};
    char message[LIST_CHECK_MESSAGE_SIZE];
    struct list_check check = {.lines = 0};
    struct plan plan = {.count = 0};
    static struct import_line line;
    unsigned overridden;

    if (notes_file_init(&source.rows, "cf", &options, text, size) != NULL)
        return;
    source.rows.country = size % 2 == 0 ? 1 : 49;
    while (import_line_next(&source, &line))
        if (line.accepted && plan_add_line(&plan, &line, &overridden))
            list_check_add(&check, &source, &line, overridden);
    (void)list_check_judge(&check, &source, message);
    if (plan.changes[PLAN_ADDED] != plan.count ||
        plan.count + plan.changes[PLAN_REPEATED] != check.lines ||
        plan_counters_needed(&plan, 0) > plan.count)
        abort();
    plan_free(&plan);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* Allocate no spare byte, so that AddressSanitizer catches a read past the end. */
    char *text = malloc(size > 0 ? size : 1);

    if (text == NULL)
        abort();
    if (size > 0)
        memcpy(text, data, size);
    (void)file_type_check(text, size);
    read_all(NULL, NULL, NULL, text, size);
    read_all("cf", NULL, NULL, text, size);
    read_all("cf", "2", "none", text, size);
    read_all("cf", "number", "3", text, size);
    plan_all((struct columns_options){.utc = true}, text, size);
    plan_all((struct columns_options){.key = "2,1", .until = "none", .prefixes = true},
             text, size);
    free(text);
    return 0;
}
