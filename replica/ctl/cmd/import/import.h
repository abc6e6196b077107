/* replica/ctl/cmd/import/import.h: The parsed lines of a file for tallyctl import, shared
 * by import.c and apply.c. */
#ifndef REPLICA_CTL_CMD_IMPORT_IMPORT_H
#define REPLICA_CTL_CMD_IMPORT_IMPORT_H
#include "common/import/importer.h"
#include "replica/ctl/lib/ctl.h"

struct import_entry {
    unsigned line;
    /* the counter's name; empty if the line could not be parsed */
    char name[NAME_MAX_BYTES + 1];
    int64_t target; /* the total in the file */
    /* The counter's total on the node before and after the import. In a dry run,
     * new_total is the predicted value. */
    int64_t old_total, new_total;
    char *error; /* why the line was rejected; NULL if it was not */
    /* the line is a spreadsheet's sum row; it is a counter that is only named like one */
    bool is_sum, named_like_sum;
    bool done; /* the line is fully applied, or needs no change */
};

struct import {
    const char *path;
    bool dry_run;
    struct importer file;
    struct import_entry *entry;
    size_t count, capacity; /* used and allocated elements of `entry` */
    unsigned header_line;
    char reason[TAG_MAX_BYTES + 1];
};

/* Marks a line as rejected, with a copy of `error`. */
void import_reject(struct import_entry *entry, const char *error);

/* Raises each counter to its entry's target; a dry run only reads the current totals.
 * Entries that are not `done` afterwards can safely be imported again. Returns
 * CTL_FAILED if interrupted by Ctrl-C.
 * Errors: CTL_FAILED, CTL_UNREACHABLE; the cause is printed to standard error */
enum ctl_exit import_apply(struct ctl *ctl, struct import *import);

#endif
