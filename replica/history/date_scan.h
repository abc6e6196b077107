/* replica/history/date_scan.h: Adds segments and fetched files to a date index (log/date_index.h).
 *
 * Invariant: a file's range includes the time of each of its blocks, and each time by which a query
 * can select one of their events. Those are the answer of a report or lease, and the original time of a
 * merged event. */
#ifndef REPLICA_HISTORY_DATE_SCAN_H
#define REPLICA_HISTORY_DATE_SCAN_H
#include <stdatomic.h>

#include "replica/engine/log/date_index.h"

struct date_scan {
    const char *archive; /* its path, or NULL */
    uint64_t limit_lsn;  /* the durable end of the log */
    uint64_t oldest;     /* the oldest segment in the log directory */
    bool erases;         /* erase-history: the index must not keep a trace of any phone */
    bool has_new_chunks; /* The fetched files may have changed. */
    atomic_bool cancelled; /* ends the scan after the current file */
};

/* Brings the directory `log`'s DATE_INDEX_FILE up to date in *index, which must be empty, and starts over
 * if that file is missing, damaged or from another log. After an error, *index has what was read until then.
 * Errors: ERR_AGAIN if cancelled; ERR_NOT_FOUND if a file has just been moved; ERR_IO, ERR_MEMORY */
enum err date_scan_run(const struct date_scan *scan, const char *log,
                       struct date_index *index);

#endif
