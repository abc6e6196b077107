/* replica/ctl/cmd/notes/forget.h: Deletes all notes with a given name. */
#ifndef REPLICA_CTL_CMD_NOTES_FORGET_H
#define REPLICA_CTL_CMD_NOTES_FORGET_H
#include "replica/ctl/lib/ctl.h"

/* Implements "tallyctl forget NOTE --all". Without --yes it only prints how many notes
 * would be deleted. */
enum ctl_exit notes_forget_all(struct ctl *ctl, const char *name);
/* Like notes_forget_all(), but resets every key of the quota `name`. */
enum ctl_exit notes_forget_all_quotas(struct ctl *ctl, const char *name);

#endif
