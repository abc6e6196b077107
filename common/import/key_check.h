/* common/import/key_check.h: Checks whether calls would find the keys of an import. A few odd
 * keys are findings. If most are odd and new to the list, there is a question. No I/O. */
#ifndef COMMON_IMPORT_KEY_CHECK_H
#define COMMON_IMPORT_KEY_CHECK_H
#include "common/import/plan.h"

enum key_kind {
    KEY_KIND_EXPECTED, /* a whole phone number or a prefix; for labels, any phone's number */
    KEY_KIND_SHORT,    /* an extension, a code, or the start of a number */
    KEY_KIND_LONG,     /* digits that may have lost their 0, their + or their area code */
    KEY_KIND_TEXT,
    KEY_KINDS
};

/* Zero-initialize it. */
struct key_check {
    size_t lines, stored; /* lines with a key, and those whose key is already stored */
    size_t count[KEY_KINDS];
    size_t first[KEY_KINDS]; /* index in the plan of the first note of each kind */
    struct column_list
        split; /* the columns that make a whole number of the first odd key */
    bool
        is_precedent; /* key_check_finish() found that only the stored notes confirm the keys */
};

/* Checks the row that was added to the plan last. */
void key_check_add(struct key_check *check, const struct notes_file *file,
                   const struct plan *plan, const struct notes_file_row *row,
                   struct findings *findings);
/* Returns the most frequent kind of odd keys, or KEY_KIND_EXPECTED if most keys are not odd. */
enum key_kind key_check_kind(const struct key_check *check);
/* Drops the findings that are normal for this kind of list. Returns false for a question. */
bool key_check_finish(struct key_check *check, const struct notes_file *file,
                      const struct plan *plan, struct findings *findings,
                      struct import_refusal *refusal);

#endif
