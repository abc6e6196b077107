/* common/import/totals/name_and_total_cells.h: Splits the lines of an import file into a name and a
 * total (see totals_file.h for the formats). No I/O. */
#ifndef COMMON_IMPORT_TOTALS_NAME_AND_TOTAL_CELLS_H
#define COMMON_IMPORT_TOTALS_NAME_AND_TOTAL_CELLS_H
#include "common/import/lines.h"

struct cells {
    struct slice name, total;
    /* `total` contains a separator, so the line seems to have more than two columns */
    bool extra_columns;
    bool is_astdb; /* the line is output of Asterisk's "database show" */
};
struct cells cells_split(struct slice line);

#endif
