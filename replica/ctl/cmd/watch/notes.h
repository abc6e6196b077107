/* replica/ctl/cmd/watch/notes.h: the notes of a name as they change, printed or told to a command. */
#ifndef REPLICA_CTL_CMD_WATCH_NOTES_H
#define REPLICA_CTL_CMD_WATCH_NOTES_H
#include "replica/ctl/lib/ctl.h"

/* What "tallyctl watch --notes NOTE" does, until Ctrl-C. command: for the shell, once for each change; NULL: changes are printed. */
enum ctl_exit watch_notes(struct ctl *ctl, const char *name, const char *command);

#endif
