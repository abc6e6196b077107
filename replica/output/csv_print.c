#include "replica/output/csv_print.h"

#include <stdio.h>
#include <string.h>

#include "common/text/csv_escape.h"
#include "replica/output/out.h"

void csv_print(const char *text, size_t len, bool terminal)
{
    char cell[CSV_CELL_SIZE];

    putchar('"');
    if (!terminal) {
        csv_escape_for_commas(text, len, cell);
        text = cell;
        len = strlen(cell);
    } else if (csv_needs_escape(text, len)) {
        putchar('\'');
    }
    while (len > 0) {
        const char *quote = memchr(text, '"', len);
        size_t part = quote != NULL ? (size_t)(quote - text) : len;

        if (terminal)
            ctl_print_text(text, part);
        else
            fwrite(text, 1, part, stdout);
        if (quote != NULL)
            fputs("\"\"", stdout);
        part += quote != NULL;
        text += part;
        len -= part;
    }
    putchar('"');
}
