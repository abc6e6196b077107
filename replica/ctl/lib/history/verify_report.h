/* replica/ctl/lib/history/verify_report.h: verify_log() for people: progress while it reads, and words for
 * the first thing that does not fit. */
#ifndef REPLICA_CTL_LIB_HISTORY_VERIFY_REPORT_H
#define REPLICA_CTL_LIB_HISTORY_VERIFY_REPORT_H
#include <limits.h>

#include "replica/node/verify.h"

/* Verify the whole log of a state directory or backup at path. own and errors: as
 * verify_log(); also ERR_REFUSED after interrupt_seen(). */
enum err verify_report_find(const char *path, const struct public_key *own,
                            struct verify_report *report);

/* "FOLDER/FILE, offset N: REASON", or REASON alone if it concerns no one file. The folder is "log", or one in the archive. */
enum { VERIFY_REPORT_SIZE = PATH_MAX + 512 };
void verify_report_format(const struct verify_report *report, const char *folder,
                          char out[VERIFY_REPORT_SIZE]);

#endif
