/* common/import/error_message.h: Recognizes a file that holds an error message in place of
 * a list. No I/O. */
#ifndef COMMON_IMPORT_ERROR_MESSAGE_H
#define COMMON_IMPORT_ERROR_MESSAGE_H
#include "common/import/survey.h"

/* A download that failed, or a command that printed an error, yields a few lines of prose
 * without any number. Returns false for those. `lines` is the start of the surveyed text. */
bool error_message_check(const struct survey *s, struct lines lines,
                         struct import_refusal *refusal);

#endif
