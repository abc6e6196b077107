/* replica/engine/log/read_with_archive.h: A read-only disk that presents the live log, its retained
 * segments (retention.h) and its archived segments (disk/segment_archive.h) as one log.
 *
 * An archive can hold several logs. Each segment starts with the checksum of the
 * preceding frame, so this log's segments are found by following that chain backwards,
 * whichever archive directory they are in. A segment that is stored twice is listed
 * once. */
#ifndef REPLICA_ENGINE_LOG_READ_WITH_ARCHIVE_H
#define REPLICA_ENGINE_LOG_READ_WITH_ARCHIVE_H
#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"
#include "replica/engine/disk/disk.h"
#include "replica/engine/log/wal.h"

/* Opens a point-in-time snapshot (disk/dir_snapshot.h) of the log directory at path `log`,
 * without any old segments yet.
 * Errors: as disk_snapshot_open() */
enum err with_archive_open(const char *log, struct disk **disk);
/* The same, but it holds no file open, so a segment may be gone by the time that it is read. */
enum err with_archive_open_unpinned(const char *log, struct disk **disk);
void with_archive_close(struct disk *disk);

/* Adds the retained segments, and those in the archive at path `archive` unless that is
 * NULL. If a segment cannot be read, it and all older ones are left out. Returns 0 or an
 * errno value: ETIMEDOUT if an archive operation took longer than `seconds`. */
int with_archive_add(struct disk *disk, const char *archive, unsigned seconds);
/* Like with_archive_add(), but adds only the newest `count` segments that have not been added
 * yet. The archive is not accessed if enough segments are retained. */
int with_archive_extend(struct disk *disk, const char *archive, unsigned seconds,
                        size_t count);
/* Makes the archive's fetched files (chunk.h) available, as with_archive_add() does, but adds no
 * segment. */
void with_archive_attach(struct disk *disk, const char *archive, unsigned seconds);
/* Removes all added segments, and makes the log end before the old or oldest live segment `number`, whose
 * first frame is at `begin`. Its predecessors can then be added. Returns false, and changes nothing, for a
 * later segment. */
bool with_archive_end_at(struct disk *disk, uint64_t number, struct wal_mark begin);
/* Removes all added segments, and makes the log the live one again. */
void with_archive_end_live(struct disk *disk);
/* Returns the number of the oldest segment that the log has now. */
uint64_t with_archive_first(struct disk *disk);
/* Returns how many segments have been added. */
size_t with_archive_count(const struct disk *disk);
/* Returns the path of the damaged segment at which with_archive_add() stopped, or NULL if
 * there was none. All older segments are missing too. */
const char *with_archive_damaged(const struct disk *disk);
/* Returns the directory of a segment that with_archive_add() added, and stores its file
 * name there in `file`. Returns NULL for any other file. */
const char *with_archive_find(const struct disk *disk, const char *name,
                              char file[DISK_NAME_MAX + 1]);

#endif
