/* replica/node/compaction.h: what a node keeps on its disk for its next start, and for peers: the two newest checkpoints, and the log from
 * the older one on. It removes what nobody needs any more. */
#ifndef REPLICA_NODE_COMPACTION_H
#define REPLICA_NODE_COMPACTION_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "replica/disk/disk.h"
#include "replica/log/wal.h"
#include "replica/node/checkpoint.h"

enum {
    /* Checkpoints looked at. A crash between making one and removing the oldest leaves one too many, and damaged ones may stand
     * before them. */
    COMPACTION_SEEN = 8,
    /* The same when old ones are removed: there are many if for some time none could be removed. */
    COMPACTION_REMOVED = 1024,
};

/* What becomes of log that neither the two checkpoints nor peers need. */
enum compaction_log {
    /* It stays, because peers have not said yet what they need. compaction_need() leads to COMPACTION_RELEASES, and so does a
     * checkpoint of this run. */
    COMPACTION_WHOLE,
    /* It goes, a segment at a time. If the archive does not take one, this leads to COMPACTION_REFUSED. */
    COMPACTION_RELEASES,
    /* It stays, because the archive did not take a segment, or a segment could not be removed. The next checkpoint leads back to
     * COMPACTION_RELEASES, and so does compaction_wants_relief(). */
    COMPACTION_REFUSED,
    /* As COMPACTION_RELEASES, but there is nothing to do until the disk notifies, because a segment is being copied to the archive. */
    COMPACTION_COPIES,
};

struct compaction {
    struct disk *disk;
    /* The two checkpoints; number 0: none. */
    struct checkpoint last, before;
    /* The highest number of any checkpoint, a damaged one's included. */
    uint64_t newest;
    /* True if a start could only begin with `last`: another one is bad, or the log does not lead from `before` to `last`.
     * A new checkpoint has to stand beside it. */
    bool alone;
    enum compaction_log log;
    /* LSN from which on peers need the log; UINT64_MAX: none needs any. */
    uint64_t needed;
    /* An old file that could not be removed the last time; "": none. */
    char stays[DISK_NAME_MAX + 1];
};

/* The numbers of the checkpoints there are, newest first: COMPACTION_SEEN at most. ERR_IO. */
enum err compaction_list(const struct compaction *compaction, uint64_t *numbers,
                         size_t *count);
/* Remove all checkpoints below this number but the two. What cannot be removed stays. ERR_IO. */
enum err compaction_remove(struct compaction *compaction, uint64_t below);

/* The checkpoint after `newest` stands, and has everything before this place in the log: keep it and the one before it.
 * ERR_IO. */
enum err compaction_add(struct compaction *compaction, const struct wal_mark *mark);
/* The last checkpoint cannot be read any more: do without it. */
void compaction_lose_last(struct compaction *compaction);
/* The disk has no room for a third checkpoint, of so many bytes. Remove the older one of the two, if with it and the log that only
 * that one needs there is room. Until the next one stands, a start can only begin with the last. So the last is read first: if it
 * is damaged, it goes instead. *made_room: whether one was removed. ERR_IO, ERR_MEMORY. */
enum err compaction_make_room(struct compaction *compaction, const struct wal *wal,
                              uint64_t reading, const struct crypto *crypto,
                              uint64_t bytes, bool *made_room);

/* Peers need the log from this LSN on. */
void compaction_need(struct compaction *compaction, uint64_t lsn);
/* True if compaction_release() has something to do. The caller reads the log itself from `reading` on; UINT64_MAX: it does not. */
bool compaction_has_needless(const struct compaction *compaction, const struct wal *wal,
                             uint64_t reading);
/* The disk has no room, and compaction_has_needless() is false. Returns true if a new checkpoint would let old log go. Log that the
 * archive did not take, or that could not be removed, is tried again instead. */
bool compaction_wants_relief(struct compaction *compaction, const struct wal *wal,
                             uint64_t reading);
/* The LSN up to which the log stays for peers alone. 0: there is no whole segment of that kind, or it could not be removed. */
uint64_t compaction_for_peers(const struct compaction *compaction, const struct wal *wal,
                              uint64_t reading);
/* Remove one segment, if there is a needless one: there may be hundreds, when a peer that was away has caught up. Also to be
 * called when the disk has notified. ERR_IO. */
enum err compaction_release(struct compaction *compaction, struct wal *wal,
                            uint64_t reading);

#endif
