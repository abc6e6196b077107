/* common/import/key_check.h: Finds the keys of a list that would match no caller. A few are
 * findings. If most are odd, the layout was probably misread, which is a question. No I/O. */
#ifndef COMMON_IMPORT_KEY_CHECK_H
#define COMMON_IMPORT_KEY_CHECK_H
#include "common/import/plan.h"

/* Zero-initialize it. */
struct key_check {
    size_t lines;
    size_t stored;      /* lines whose key is already stored */
    size_t others;      /* lines whose key is neither a phone number nor a prefix */
    size_t first_other; /* index in the plan of the first such note */
    size_t head, tail;  /* the columns of the first number that is split */
    bool has_star;      /* some key is a prefix */
};

/* Checks the row that was added to the plan last. */
void key_check_add(struct key_check *check, const struct notes_file *file,
                   const struct plan *plan, const struct notes_file_row *row,
                   struct findings *findings);
/* Drops the findings that are normal for this kind of list. Returns false for a question. */
bool key_check_finish(const struct key_check *check, const struct notes_file *file,
                      struct findings *findings, struct import_refusal *refusal);

#endif
