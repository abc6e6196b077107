/* replica/ctl/lib/time_codes.h: Expands %Y, %m, %d, %H and %M in the names and patterns of a
 * command line. */
#ifndef REPLICA_CTL_LIB_TIME_CODES_H
#define REPLICA_CTL_LIB_TIME_CODES_H
#include "replica/ctl/lib/ctl.h"

/* Uses the local time, or UTC with --utc. The new strings are static. A word with an unknown
 * code is left for the command to judge. */
void time_codes_expand(struct ctl_cmdline *cmdline, const struct ctl_command *command);
/* Returns a static shell pattern that matches the word at any time. Returns NULL if the word is
 * NULL, or has no time codes or an unknown one. */
const char *time_codes_pattern(const char *word);

#endif
