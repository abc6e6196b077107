/* replica/ctl/cmd/notes/import_apply.h: Executes the plan of an import in batches. */
#ifndef REPLICA_CTL_CMD_NOTES_IMPORT_APPLY_H
#define REPLICA_CTL_CMD_NOTES_IMPORT_APPLY_H
#include "replica/ctl/cmd/notes/import_report.h"

enum import_deletion { IMPORT_KEEP, IMPORT_DELETE_LAST, IMPORT_DELETE_FIRST };

/* Writes the lines of report->source that report->plan selects, and deletes the obsolete
 * notes as `deletion` says. Counts and prints each change once it is durable; a dry run
 * does only that. Fails at the first refusal, which it prints, or when interrupted. */
enum ctl_exit import_apply_notes(struct ctl *ctl, struct import_report *report,
                                 enum import_deletion deletion);

#endif
