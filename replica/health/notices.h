/* replica/health/notices.h: Warnings that leave the verdict and the exit code of tallyctl
 * status alone, because scripts wait for those and these conditions can last for weeks.
 * Each function returns {"what", "do"}, which the caller owns, or NULL if there is nothing
 * to report. No I/O. */
#ifndef REPLICA_HEALTH_NOTICES_H
#define REPLICA_HEALTH_NOTICES_H
#include <jansson.h>
#include <stdint.h>

#include "replica/engine/dir/last_backup.h"

/* Warns if keep-size has cut history short of keep-time. */
json_t *notice_of_history(const json_t *status);
/* Warns if the log will fill the disk within 30 days. The alert TallyLogFillsDisk has the same limit. */
json_t *notice_of_disk(const json_t *status);
/* Warns if the node cannot list its locks for Asterisk. */
json_t *notice_of_lock_file(const json_t *status);
/* Warns if the nightly backup is overdue, or had to omit history. */
json_t *notice_of_backup(struct last_backup last, uint64_t now_ms);

#endif
