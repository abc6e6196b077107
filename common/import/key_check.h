/* common/import/key_check.h: Checks the result of an import: whether calls would find its
 * keys. A few odd keys are findings. If most are odd, there is a question. No I/O. */
#ifndef COMMON_IMPORT_KEY_CHECK_H
#define COMMON_IMPORT_KEY_CHECK_H
#include "common/import/home_prefixes.h"
#include "common/import/plan.h"
#include "common/import/short_codes.h"

/* Zero-initialize it. */
struct key_check {
    size_t lines;
    size_t stored;       /* lines whose key is already stored */
    size_t others;       /* lines whose key is neither a phone number nor a prefix */
    size_t first_other;  /* index in the plan of the first such note */
    size_t head, tail;   /* the columns of the first number that is split */
    size_t dialable;     /* lines whose key is written like a phone number or a prefix */
    bool has_star;       /* some key is a prefix */
    size_t marked_codes; /* lines with a short code after + or ( */
    struct short_codes codes;
    struct home_prefixes home_prefixes;

    /* key_check_finish() sets the remaining members. */
    bool is_doubtful; /* a question or a warning depends on the stored notes */
    /* A question about a reading that may well be intended. Its `option` is NULL if there is
     * none. The plan stands, and has a finding that says the same. */
    struct import_refusal question;
};

/* Checks the row that was added to the plan last. */
void key_check_add(struct key_check *check, const struct notes_file *file,
                   const struct plan *plan, const struct notes_file_row *row,
                   struct findings *findings);
/* Drops the findings that are normal for this kind of list. Returns false for a question
 * that must be answered first. */
bool key_check_finish(struct key_check *check, const struct notes_file *file,
                      struct findings *findings, struct import_refusal *refusal);

#endif
