/* common/import/column_titles.h: Recognizes, in several languages, the titles
 * of columns and the label of a sum row. No I/O. */
#ifndef COMMON_IMPORT_COLUMN_TITLES_H
#define COMMON_IMPORT_COLUMN_TITLES_H
#include <stdbool.h>

#include "common/import/decode/lines.h"

/* What a title says about its column in a list of notes. */
enum column_title {
    TITLE_UNKNOWN,
    TITLE_KEY,
    TITLE_EXTENSION,
    TITLE_PHONE,
    TITLE_VALUE,  /* From here to TITLE_ADDED, a column describes the keys. */
    TITLE_TARGET, /* where calls go */
    TITLE_NAME,
    TITLE_DESCRIPTION,
    TITLE_REMARK,
    TITLE_SECRET,
    TITLE_EXPIRY,
    TITLE_ADDED, /* a time that is not an expiry time */
    TITLE_INDEX, /* row numbers */
    TITLE_OTHER, /* only shows that a row of text is a header, as "agent" does */
};
/* A title is known only as a whole, apart from case and punctuation: "Manager name" is not. */
enum column_title column_titles_classify(struct slice cell);

/* Returns true if `cell` is the title of a column of totals: it contains a known word and
 * no digit. */
bool column_titles_is_total(struct slice cell);
/* Returns true if `cell` may label a sum row: "Total", "Grand Total", "Berlin Ergebnis",
 * or an empty cell. Text that is also a valid counter name qualifies only if the whole of
 * it is a known word. */
bool column_titles_is_sum_label(struct slice cell);

/* These look for all of `text`, or for any of its words, in the space-separated list `words`. A listed
 * word that ends in a star stands for all words that start with it. */
bool column_titles_is_one_of(struct slice text, const char *words);
bool column_titles_has_word(struct slice text, const char *words);

#endif
