/* server/agicall/fake/arguments.h: takes what stands in AGI(...) of a dialplan apart, as Asterisk does. No I/O.
 * Source: main/app.c, __ast_app_separate_args(). */
#ifndef SERVER_AGICALL_FAKE_ARGUMENTS_H
#define SERVER_AGICALL_FAKE_ARGUMENTS_H
#include <stddef.h>

/* Cut the text at its commas, in place, into at most `most` words, which point into it. Commas in quotes, parentheses or
 * brackets do not count. Quotes are taken off, and `\` takes the next byte as it is. The last word has all the rest as it was
 * written. Returns how many words there are, at least 1. */
size_t fake_arguments_split(char *text, const char *words[], size_t most);

#endif
