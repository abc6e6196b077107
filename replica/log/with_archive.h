/* replica/log/with_archive.h: a log with its past: the files of its folder, old segments that were set aside there (retention.h), and those
 * that are in an archive (disk/archive.h), as the files of one log. For reading only.
 *
 * An archive may hold several logs. A segment belongs to this one if the log's next segment goes on where that one ends: each segment begins
 * with the check of the frame before. So it does not matter in which of the archive's folders it stands. A segment that is in both places is
 * there once. */
#ifndef REPLICA_LOG_WITH_ARCHIVE_H
#define REPLICA_LOG_WITH_ARCHIVE_H
#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"
#include "replica/disk/disk.h"

/* log: the path of the log's folder. Its files are those of one moment, as in disk/snapshot.h. Errors: as disk_view_open(). */
enum err disk_past_open(const char *log, struct disk **disk);
void disk_past_close(struct disk *disk);

/* Add the old segments that were set aside, and those in the archive at this path; NULL: there is none. What the archive does not give is left out, and everything before it.
 * Returns 0, or errno: ETIMEDOUT if something has taken so many seconds. */
int disk_past_add(struct disk *disk, const char *archive, unsigned seconds);
/* The path of a segment in the archive that belongs to this log, and is damaged: what is before it is missing, too. NULL: there is none. */
const char *disk_past_damaged(const struct disk *disk);
/* Where a segment is that was added: returns its folder, and writes the file's name there. NULL: it was not added. */
const char *disk_past_find(const struct disk *disk, const char *name,
                           char file[DISK_NAME_MAX + 1]);

#endif
