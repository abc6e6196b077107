/* replica/ctl/cmd/doctor/hidden_hook.h: tallyctl doctor finds an administrator's trunk hook
 * that follows Tally's include file for FreePBX. Asterisk keeps the first definition of a
 * priority, so the loaded dialplan has no trace of that hook, and only its files do. */
#ifndef REPLICA_CTL_CMD_DOCTOR_HIDDEN_HOOK_H
#define REPLICA_CTL_CMD_DOCTOR_HIDDEN_HOOK_H
#include <stdio.h>

#include "replica/ctl/cmd/doctor/doctor.h"

#define FREEPBX_TRUNK_HOOK "macro-dialout-trunk-predial-hook"

/* Returns true if `context`, the output of "dialplan show" for the hook, is Tally's hook. */
bool hidden_hook_is_possible(const char *context);

/* Returns the number of the first line of a dialplan file that gives the hook a step of the
 * administrator's own, or 0. */
unsigned hidden_hook_find_line(FILE *file);

/* Reports each such line in the dialplan's files. `configs` is the output of "config list". */
void doctor_hidden_hook(struct doctor *d, const char *configs);

#endif
