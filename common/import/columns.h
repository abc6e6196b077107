/* common/import/columns.h: Chooses the columns of keys, values and expiry times in a list
 * of notes. No I/O.
 * 1. An option chooses a column, and so does a known title that no other column competes with.
 * 2. Otherwise a column is used only if it alone fits, or alone matches the stored notes.
 * 3. If a choice remains, or the stored notes contradict it, the result is a question.
 * A new check may add a question, but never an answer. */
#ifndef COMMON_IMPORT_COLUMNS_H
#define COMMON_IMPORT_COLUMNS_H
#include "common/conf/datetime.h"
#include "common/import/survey.h"

struct stored_note {
    struct slice value; /* valid until the next lookup; empty if the key is not stored */
    uint64_t ends_ms;   /* 0 if it does not expire */
};

/* The stored notes of the list. `is_needed` is false for a lookup that can only add a question,
 * and is not worth fetching a large list for. */
struct stored_lookup {
    struct stored_note (*find)(void *arg, struct slice key, bool is_needed);
    void *arg;
};

struct columns {
    /* The first element of an empty list is COLUMNS_NONE. */
    struct column_list key, extra_keys, value;
    struct column_list other_numbers; /* columns that a question about the keys offers */
    /* Each of these may be COLUMNS_NONE. Only an export has a column of note names. */
    size_t name, until;
    enum date_order date_order;
    size_t width; /* a row with more cells has an unquoted separator in one of them */
    size_t last;  /* the last column in use */
    size_t used;  /* number of columns, up to the last that has any data */
    enum column_title key_title, value_title;
    bool numbers, whole;     /* most keys are numbers, or even whole phone numbers */
    bool codes;              /* at most half of the keys are prose */
    bool paths, value_paths; /* most keys, or values, look like AstDB's "/family/key" */
    bool value_optional;     /* values are descriptions, so an empty one stands for 1 */
};

/* Fills in the survey too. Fails with a question, or if the file contradicts the options. */
bool columns_detect(struct columns *columns, struct survey *survey, struct lines lines,
                    const struct import_options *options,
                    const struct stored_lookup *stored, struct import_refusal *refusal);

/* Returns true if the column holds a key or a part of one. */
static inline bool columns_is_key(const struct columns *columns, size_t column)
{
    return column_list_has(&columns->key, column) ||
           column_list_has(&columns->extra_keys, column);
}

/* Describes a column for a preview: "key", "value", "expiry time", "ignored" or the like. */
const char *columns_use(const struct columns *columns, size_t column);

#endif
