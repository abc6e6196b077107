/* replica/ctl/cmd/notes/import.h: the notes of a file, and their way to the node. */
#ifndef REPLICA_CTL_CMD_NOTES_IMPORT_H
#define REPLICA_CTL_CMD_NOTES_IMPORT_H
#include "replica/ctl/lib/ctl.h"

/* What "tallyctl notes --import FILE" does. name: as note_rows_begin() takes it. Without --yes it only shows what would be written. */
enum ctl_exit notes_import(struct ctl *ctl, const char *name, const char *file);

#endif
