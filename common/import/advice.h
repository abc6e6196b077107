/* common/import/advice.h: Adapts the advice of an import's findings to its file, its country
 * and its options, so that it never names an option that was given. No I/O. */
#ifndef COMMON_IMPORT_ADVICE_H
#define COMMON_IMPORT_ADVICE_H
#include "common/import/notes_file.h"

/* `head` and `tail` are the columns of the first number that is split, counted from 0. */
void advice_adapt(struct findings *findings, const struct notes_file *file, size_t head,
                  size_t tail);

#endif
