/* tests/fuzz/fuzz_notes_file.c: Fuzzes the file parser of `tallyctl notes --import`. Each
 * row must have either an error, or NUL-terminated fields and a nonempty value. Line
 * numbers must increase. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "replica/ctl/cmd/notes/notes_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_text(const struct slice *text)
{
    if (text->at[text->len] != '\0')
        abort();
}

static void read_all(const char *name, const char *text, size_t size)
{
    static struct notes_file_row row;
    struct notes_file rows;
    unsigned line = 0;

    if (notes_file_init(&rows, name, text, size) != NULL)
        return;
    while (notes_file_next(&rows, &row)) {
        if (row.line <= line)
            abort();
        line = row.line;
        if (row.error != NULL)
            continue;
        check_text(&row.name);
        check_text(&row.of);
        check_text(&row.value);
        check_text(&row.until);
        if (row.value.len == 0)
            abort();
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* Allocate no spare byte, so that AddressSanitizer catches a read past the end. */
    char *text = malloc(size > 0 ? size : 1);

    if (text == NULL)
        abort();
    if (size > 0)
        memcpy(text, data, size);
    read_all(NULL, text, size);
    read_all("cf", text, size);
    free(text);
    return 0;
}
