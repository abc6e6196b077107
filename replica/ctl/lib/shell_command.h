/* replica/ctl/lib/shell_command.h: Builds a command that the operator can paste into a shell. */
#ifndef REPLICA_CTL_LIB_SHELL_COMMAND_H
#define REPLICA_CTL_LIB_SHELL_COMMAND_H
#include <stddef.h>

/* Appends `text` to the string `to`, truncating it if it does not fit. */
void shell_append(char *to, size_t size, const char *text);
/* Appends `word` in the same way, quoted for the shell if necessary. */
void shell_append_word(char *to, size_t size, const char *word);

#endif
