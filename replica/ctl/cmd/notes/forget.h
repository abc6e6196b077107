/* replica/ctl/cmd/notes/forget.h: Deletes all notes with a given name. */
#ifndef REPLICA_CTL_CMD_NOTES_FORGET_H
#define REPLICA_CTL_CMD_NOTES_FORGET_H
#include "replica/ctl/lib/ctl.h"

/* Implements "tallyctl forget NAME --all", which deletes the notes, or resets every key of the quota.
 * Without --yes it only prints their number. */
enum ctl_exit notes_forget_all(struct ctl *ctl, const char *name, bool is_quota);

#endif
