/* replica/ctl/lib/backup/backup_gaps.h: Carries the gaps in a node's history
 * (dir/gap_files.h) into a backup and out of it. Errors are logged. */
#ifndef REPLICA_CTL_LIB_BACKUP_BACKUP_GAPS_H
#define REPLICA_CTL_LIB_BACKUP_BACKUP_GAPS_H
#include <stdint.h>

#include "replica/ctl/lib/ctl.h"
#include "replica/ctl/lib/place.h"
#include "replica/engine/log/wal.h"

/* The reason logged when tallyctl restore --skip raises a counter, to skip numbers issued
 * after the backup. */
#define SKIP_REASON "restore --skip"

/* Returns the time up to which a backup that is made at made_ms has the counts of all peers. */
uint64_t backup_gaps_synced_ms(struct ctl *ctl, uint64_t made_ms);
/* Copies the gaps and dismissals of the state directory, which must be the working directory, and adds an outage
 * that lasts until made_ms. Call it before place_settle(). Errors: as gap_file_save() */
enum err backup_gaps_save(const struct place *backup, bool running, uint64_t made_ms);
/* Returns true if nothing has ever been written to the log of this state directory. */
bool backup_gaps_log_is_empty(const char *dir);
/* Returns true if a restore to `state_dir` of a backup that ends at `end` provably loses
 * nothing. The proof is the former directory that was last in use: that was minutes ago, its log
 * adds only skipped numbers to the backup, and no restore since the backup was made at made_ms has
 * left a gap in it. If that directory holds only such a restore, the one that it replaced can be
 * the proof. */
bool backup_gaps_loses_nothing(const char *state_dir, const struct wal_mark *end,
                               uint64_t made_ms);
/* Copies the gaps of the backup at `path`, and adds the time from lost_since_ms until restored_ms.
 * Call it before place_settle(). Errors: as gap_file_save() */
enum err backup_gaps_restore(const char *path, uint64_t lost_since_ms,
                             uint64_t restored_ms, const struct place *state_dir);

#endif
