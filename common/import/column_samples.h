/* common/import/column_samples.h: Describes each column of a table by its title and one of
 * its cells, for a preview or a question. No I/O. */
#ifndef COMMON_IMPORT_COLUMN_SAMPLES_H
#define COMMON_IMPORT_COLUMN_SAMPLES_H
#include "common/import/csv.h"

enum { COLUMN_SAMPLE_SIZE = 40 + 1 };

/* Where a table is in the caller's text. All zero if there is none. */
struct table_position {
    char separator;
    struct slice header; /* empty if there is none */
    struct lines data;   /* positioned before the first data row */
};

struct column_samples {
    size_t count; /* up to the last column with a title or a sample */
    /* Both may be empty, or invalid UTF-8. The example is the first cell that is not empty. */
    struct column_sample {
        char title[COLUMN_SAMPLE_SIZE], example[COLUMN_SAMPLE_SIZE];
    } at[CSV_COLUMNS_MAX];
};

/* Splits the header into its titles. *header has no cells if there is none. */
void column_samples_header(const struct table_position *table, struct csv_row *header);
/* With `for_question`, a table without a header gets two cells as each example, since its
 * first row may consist of unknown titles. */
void column_samples_read(const struct table_position *table, bool for_question,
                         struct column_samples *samples);

#endif
