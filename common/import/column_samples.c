#include "common/import/column_samples.h"

#include <string.h>

#include "common/base/minmax.h"
#include "common/import/survey.h"
#include "common/text/name.h"

enum { SAMPLE_ROWS = 1000 };

void column_samples_header(const struct table_position *table, struct csv_row *header)
{
    header->count = header->used = header->filled = 0;
    if (table->header.len > 0) {
        struct lines lines = lines_of(table->header.at, table->header.len);

        (void)csv_next(&lines, table->separator, header);
    }
    for (size_t i = 0; i < header->used; i++)
        csv_join_lines(header, header->cell[i]);
}

/* Appends the start of a cell, so that `to` has at most `max` bytes. */
static void append(char to[COLUMN_SAMPLE_SIZE], struct slice cell, size_t max)
{
    size_t len = strlen(to);

    if (len > 0)
        len = (size_t)(stpcpy(to + len, ", ") - to);
    memcpy(to + len, cell.at, text_cut(cell.at, cell.len, max - len));
}

void column_samples_read(const struct table_position *table, bool for_question,
                         struct column_samples *samples)
{
    const size_t wanted = for_question && table->header.len == 0 ? 2 : 1;
    uint8_t taken[CSV_COLUMNS_MAX] = {0};
    struct lines lines = table->data;
    struct csv_row row;

    column_samples_header(table, &row);
    *samples = (struct column_samples){.count = row.used};
    for (size_t i = 0; i < row.used; i++)
        append(samples->at[i].title, row.cell[i], COLUMN_SAMPLE_SIZE - 1);
    for (size_t n = 0; n < SAMPLE_ROWS && csv_next(&lines, table->separator, &row); n++) {
        if (survey_is_comment(&row, table->separator, false))
            continue;
        samples->count = max_u64(samples->count, row.used);
        for (size_t i = 0; i < row.used; i++)
            if (row.cell[i].len > 0 && taken[i] < wanted) {
                csv_join_lines(&row, row.cell[i]);
                append(samples->at[i].example, row.cell[i],
                       (size_t)(COLUMN_SAMPLE_SIZE - 1) * ++taken[i] / wanted);
            }
    }
}
