/* common/import/survey.h: Finds the separator and the header of delimited text, and counts
 * the kinds of cells in each column. It serves notes and counters. No I/O. */
#ifndef COMMON_IMPORT_SURVEY_H
#define COMMON_IMPORT_SURVEY_H
#include "common/conf/datetime.h"
#include "common/import/column_titles.h"
#include "common/import/csv.h"
#include "common/import/options.h"
#include "common/text/name.h"

enum { COLUMNS_NONE = CSV_COLUMNS_MAX, COLUMN_LIST_MAX = 8 };
enum {
    COLUMN_JOINED_SIZE = COLUMN_LIST_MAX * (CSV_CELL_MAX + 1) + 1,
    COLUMN_LIST_TEXT_SIZE = COLUMN_LIST_MAX * sizeof "1024",
    SURVEY_SAMPLE_ROWS = 64,
};

/* Columns are counted from 0. */
struct column_list {
    size_t count, at[COLUMN_LIST_MAX];
};

struct survey_column {
    enum column_title title;
    char example[TAG_MAX_BYTES +
                 1]; /* the first cell that is not empty; may be invalid UTF-8 */
    char examples[TAG_MAX_BYTES + 1]; /* the first two such cells */
    size_t filled, with_digit, numbers, phones, paths, comments;
    size_t dated,
        dates[DATE_ORDERS];  /* cells that start with a date: all, and by order */
    size_t unreadable_dates; /* counted only up to the first future date */
    bool varies;             /* the first cells differ */
    bool has_future_date;    /* or mostly dates that cannot be read */
    /* Counts of the first cells that are no placeholders, which are examined more closely. */
    struct {
        unsigned count;
        unsigned numbers; /* for labels, also x201 and the like */
        unsigned whole;   /* whole phone numbers, and prefixes with their star */
        unsigned names, prose, addresses;
        unsigned ordinals; /* cells that hold their row number */
    } sample;
};

/* Do not move it, because the header points into itself. */
struct survey {
    const struct import_options *options; /* not copied */
    bool has_totals; /* it is a table of counters, so titles such as "Total" are known */
    char separator;
    bool phones;             /* the first column has mostly phone numbers */
    struct csv_row header;   /* has no cells, and the line 0, if there is no header */
    bool is_header_doubtful; /* it is only a row of words above digits */
    struct lines data;       /* positioned before the first data row */
    size_t rows;
    unsigned last_line; /* of the last row */
    size_t first;       /* the first column that is not empty */
    size_t width;       /* the number of cells in the header, or else in most rows */
    size_t filled;      /* how many of those columns are not empty */
    struct survey_column column[CSV_COLUMNS_MAX + 2];
    struct lines sample[SURVEY_SAMPLE_ROWS];
    size_t sample_count;
};

/* Returns true if `part` is at least half of `all`, and not 0. */
bool survey_is_most(size_t part, size_t all);

/* Finds the separator, the header and the headings above it, and surveys all rows below them. */
void survey_table(struct survey *s, struct lines lines,
                  const struct import_options *options, bool has_totals);
/* Surveys all rows of `lines` again, without a header. */
void survey_drop_header(struct survey *s, struct lines lines);
/* Reads the nth of a few rows that are spread over the file. Returns false past the last. */
bool survey_sample(const struct survey *s, size_t n, struct csv_row *row);
/* Returns a column's example. In a question, a table without a header gets two, since its first
 * row may consist of unknown titles. */
const char *survey_example(const struct survey *s, size_t column, bool for_question);
/* Returns true for words or a date, but not for codes such as "AB12 CD34" or "sales". */
bool survey_is_prose(struct slice cell);
/* Returns true for the comments that lines_next() cannot tell from data: "; text" unless
 * semicolons separate the cells, and "#text" or "//text" in a list of phone numbers. */
bool survey_is_comment(const struct csv_row *row, char separator, bool phones);

/* Returns the column with exactly this title, or COLUMNS_NONE. */
size_t survey_find_title(const struct csv_row *header, const char *title);
/* Returns true for the header of "tallyctl notes --format csv". */
bool survey_is_export(const struct csv_row *header);
/* Resolves the value `text` of an option to at most `max` columns, or to none if it is NULL. */
bool survey_resolve(const struct survey *s, const char *option, const char *text,
                    size_t max, struct column_list *list, struct import_refusal *refusal);
/* Offers each column as a value of the option. Both functions return false. */
bool survey_offer(struct import_refusal *refusal, const char *option,
                  const struct column_list *columns);
/* Asks which of the columns holds `what`. */
bool survey_ask(struct import_refusal *refusal, const char *option, const char *what,
                const struct column_list *columns);

bool column_list_has(const struct column_list *list, size_t column);
/* Makes `column` the only element, or empties the list if it is COLUMNS_NONE. Returns true. */
bool column_list_set(struct column_list *list, size_t column);
/* Does nothing if the list is full, or has the column. */
void column_list_add(struct column_list *list, size_t column);
/* Returns `text`, which it sets to the value of an option: "2", "1,2" or "none". */
const char *column_list_format(const struct column_list *list,
                               char text[COLUMN_LIST_TEXT_SIZE]);
/* Joins the row's cells that are not empty. `glue` has at most one byte. */
struct slice column_list_join(const struct column_list *list, const struct csv_row *row,
                              const char *glue, char text[COLUMN_JOINED_SIZE]);

#endif
