/* tests/fuzz/fuzz_totals_file.c: Fuzzes the file parser of `tallyctl import`. Each row
 * must have a valid name and total, be a sum row, or have an error and no name.
 * Line numbers must increase. */
#include <stdlib.h>
#include <string.h>

#include "common/import/totals/totals_file.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(const struct totals_file_row *row)
{
    if (row->error[0] == '\0') {
        if (!(name_valid(row->name, strlen(row->name)) ||
              (row->is_sum && row->name[0] == '\0')) ||
            row->total < 0)
            abort();
        return;
    }
    if (row->name[0] != '\0')
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    /* Allocate no spare byte, so that AddressSanitizer catches a read past the end. */
    char *text = malloc(size > 0 ? size : 1);
    struct totals_file t;
    struct totals_file_row row;
    struct import_refusal refusal;
    unsigned line = 0;
    bool ok;

    if (text == NULL)
        abort();
    if (size > 0)
        memcpy(text, data, size);
    ok =
        totals_file_init(&t, text, size, &(struct import_options){.key = NULL}, &refusal);
    while (ok && totals_file_next(&t, &row)) {
        if (row.line <= line)
            abort();
        line = row.line;
        check(&row);
    }
    free(text);
    return 0;
}
