/* replica/ctl/lib/suggest.h: Finds advice for an unknown command or option. No I/O. */
#ifndef REPLICA_CTL_LIB_SUGGEST_H
#define REPLICA_CTL_LIB_SUGGEST_H
#include <stdbool.h>

/* Returns true if `known`, a command, subcommand or option, should be suggested for `word`.
 * They must share their first letter and differ by one typo, or by two in a long word.
 * Nothing that deletes or overwrites data is suggested on the strength of its spelling. */
bool suggest_is_typo(const char *word, const char *known);

/* Returns advice for a word that is a command in other tools, or NULL. */
const char *suggest_for_command(const char *word);

#endif
