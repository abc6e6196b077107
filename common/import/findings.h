/* common/import/findings.h: Summarizes the odd lines of an import by kind. No I/O. */
#ifndef COMMON_IMPORT_FINDINGS_H
#define COMMON_IMPORT_FINDINGS_H
#include <stddef.h>

#include "common/text/slice.h"

enum finding_kind {
    FINDING_NONE,
    /* These lines are left out without an error. */
    FINDING_NO_KEY,
    FINDING_WORD,
    FINDING_NO_PHONE,
    FINDING_TOTAL,
    FINDING_REMOVED_USER,
    /* These lines are refused. */
    FINDING_EXPIRED,
    FINDING_MALFORMED,
    FINDING_DAMAGED,
    FINDING_NOT_A_KEY,
    FINDING_NO_VALUE,
    FINDING_BAD_EXPIRY,
    /* The lines of all further kinds are stored. */
    FINDING_TEXT, /* From here to FINDING_NOT_A_PREFIX, they are about the shape of a key. */
    FINDING_FRAGMENT,
    FINDING_INCOMPLETE,
    FINDING_TRUNK_PREFIX,
    FINDING_TWO_FIELDS,
    FINDING_SEVERAL,
    FINDING_RANGE,
    FINDING_NOT_A_PREFIX,
    FINDING_BARE_PREFIX,
    FINDING_NATIONAL,
    FINDING_NORMALIZED,
    FINDING_PHONE_OR_CODE,
    FINDING_TITLES,
    FINDING_OVERRIDES,
    FINDING_NO_NAME,
    FINDING_ERROR_VALUE,
    FINDING_LOOKALIKE,
    FINDING_KINDS
};

extern const struct finding_type {
    const char *name;   /* an identifier, such as "no_key" */
    const char *text;   /* a phrase that follows "3 lines with", such as "no key" */
    const char *advice; /* what to do about it, or "" */
} finding_types[FINDING_KINDS];

enum { FINDING_EXAMPLES = 3, FINDING_COUNTRIES = 1000 };

struct finding {
    size_t count;
    struct finding_example {
        unsigned line;
        char text[65];           /* usually the key; may be empty, or invalid UTF-8 */
    } example[FINDING_EXAMPLES]; /* the first lines */
    const char *advice;          /* that of its type, unless a line has a better one */
};

/* Zero-initialize it. */
struct findings {
    struct finding kind[FINDING_KINDS];
    size_t refused; /* lines with an error */
    /* phone numbers and prefixes, by country calling code */
    size_t by_country[FINDING_COUNTRIES];
};

void findings_add(struct findings *findings, enum finding_kind kind, unsigned line,
                  struct slice text);
bool finding_is_refused(enum finding_kind kind);
bool finding_is_stored(enum finding_kind kind);

#endif
