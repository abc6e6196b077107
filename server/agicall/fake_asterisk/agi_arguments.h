/* server/agicall/fake_asterisk/agi_arguments.h: Splits the argument string of a dialplan's AGI(...)
 * call the way Asterisk does. No I/O.
 * Source: Asterisk main/app.c, __ast_app_separate_args(). */
#ifndef SERVER_AGICALL_FAKE_ASTERISK_AGI_ARGUMENTS_H
#define SERVER_AGICALL_FAKE_ASTERISK_AGI_ARGUMENTS_H
#include <stddef.h>

/* Splits `text` in place at commas into at most `max_words` words, which point into it.
 * Commas inside quotes, parentheses or brackets do not split. Quotes are removed, and a
 * backslash escapes the next byte. Once the limit is reached, the last word holds the
 * remaining text verbatim. Returns the number of words, at least 1. */
size_t fake_arguments_split(char *text, const char *words[], size_t max_words);

#endif
