/* replica/ctl/cmd/watch/notes.h: Watches the notes with a given name, and prints each
 * change or passes it to a command. */
#ifndef REPLICA_CTL_CMD_WATCH_NOTES_H
#define REPLICA_CTL_CMD_WATCH_NOTES_H
#include "replica/ctl/lib/ctl.h"

/* Implements "tallyctl watch --notes NOTE", which runs until interrupted. `command` is a
 * shell command to run for each change; if it is NULL, changes are printed. */
enum ctl_exit watch_notes(struct ctl *ctl, const char *name, const char *command);

#endif
