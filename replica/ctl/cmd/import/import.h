/* replica/ctl/cmd/import/import.h: the lines of a file that tallyctl import reads, and their way to the node. */
#ifndef REPLICA_CTL_CMD_IMPORT_IMPORT_H
#define REPLICA_CTL_CMD_IMPORT_IMPORT_H
#include "replica/ctl/lib/ctl.h"

struct entry {
    unsigned line;
    char name[NAME_MAX_BYTES + 1]; /* "" if the file's line is refused */
    int64_t total;                 /* as the file has it */
    int64_t was, now;   /* in the node. In a dry run, now is what it would be. */
    char *wrong;        /* why it is refused; NULL: it is not */
    bool sum, like_sum; /* as totals_row has them */
    bool done;          /* the node has all of it, or nothing is to be done */
};

struct import {
    const char *path;
    bool dry;
    char *text;
    size_t len;
    struct entry *entry;
    size_t count, size; /* of entries */
    unsigned header_line;
    char reason[TAG_MAX_BYTES + 1];
};

/* False without memory. */
bool import_refuse(struct entry *entry, const char *wrong);

/* Bring the counters up to the entries' totals; in a dry run only look. CTL_NOT_FINE also after Ctrl-C. What is not `done` may be
 * asked for again.
 * Errors: CTL_NOT_FINE, CTL_UNREACHABLE: written to standard error */
enum ctl_exit import_take(struct ctl *ctl, struct import *import);

#endif
