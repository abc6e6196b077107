/* replica/ctl/cmd/notes/import_report.h: Prints what an import does or would do, as text
 * or JSON. */
#ifndef REPLICA_CTL_CMD_NOTES_IMPORT_REPORT_H
#define REPLICA_CTL_CMD_NOTES_IMPORT_REPORT_H
#include "common/import/plan.h"
#include "replica/ctl/lib/history/progress.h"

struct import_report {
    const struct notes_file *source;
    const struct plan *plan;
    const struct findings *findings;
    struct import_choices reading; /* from importer_reading() */
    bool json, dry_run;
    bool terminal; /* only the first notes of each kind of change are printed */
    struct progress progress; /* its line is erased before anything is printed */
    size_t written, deleted;  /* counted by the caller */
    size_t shown[PLAN_CHANGES], shown_deletions, shown_refusals, omitted;
};

/* `planned` is NULL unless the line is accepted. */
void import_report_line(struct import_report *report, const struct import_line *line,
                        const struct plan_line *planned);
void import_report_deletion(struct import_report *report, const struct plan_note *note);
/* `complete` is false if the import stopped early. */
void import_report_summary(const struct import_report *report, bool complete);

#endif
