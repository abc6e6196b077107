/* replica/ctl/cmd/notes/forget.h: removes all notes of a name. */
#ifndef REPLICA_CTL_CMD_NOTES_FORGET_H
#define REPLICA_CTL_CMD_NOTES_FORGET_H
#include "replica/ctl/lib/ctl.h"

/* What "tallyctl forget NOTE --all" does. Without --yes it only says how many there are. */
enum ctl_exit notes_forget(struct ctl *ctl, const char *name);

#endif
