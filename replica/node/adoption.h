/* replica/node/adoption.h: going over to the state that another node has put into a checkpoint, in slices between two turns, so
 * that a million counters keep nobody waiting.
 *
 * A new core is put together beside the old one, which goes on: it counts, and is asked. The new one gets the offered state,
 * and what this node holds above that, out of the log. Then it follows the log, while a checkpoint of this node's own is
 * made of it, and takes over once that stands. A crash before that leaves the old state, and after it the new one, which is
 * what recovery makes of the same file and log. Until then all this can be dropped at any time, and nothing has happened.
 *
 * Rejected: to stop, and to leave it all to recovery. That would end the conversation with every peer, and need a way to
 * tell the master. */
#ifndef REPLICA_NODE_ADOPTION_H
#define REPLICA_NODE_ADOPTION_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/byte.h"
#include "common/base/err.h"
#include "replica/core/core.h"
#include "replica/log/holes.h"
#include "replica/log/wal.h"
#include "replica/node/checkpoint.h"

enum adoption_phase {
    /* Nothing is offered. adoption_begin() leads to ADOPTION_DECODES. */
    ADOPTION_NONE,
    /* The offered state is decoded into the new core. When that is done: ADOPTION_READS. */
    ADOPTION_DECODES,
    /* The log is read into the new core, from the oldest record kept. Once this has come to the log's end, the new core holds
     * all that the old one does, and adoption_settle() leads to ADOPTION_MOVES. */
    ADOPTION_READS,
    /* The same, at a place of the log that cannot be read now. Once somebody has looked at it (holes.h): ADOPTION_READS,
     * without what is lost there. If the node held some of it that the state lacks, core_adopt_own() says so. */
    ADOPTION_WAITS,
    /* The remembered requests are copied. From here on the log takes only what this node counts, because the new core may
     * hold a peer's block already. When that is done: ADOPTION_FOLLOWS. */
    ADOPTION_MOVES,
    /* The new core follows the log, and can no longer be refused. The log is told of it, and a checkpoint is made.
     * adoption_stand() leads to ADOPTION_STANDS. */
    ADOPTION_FOLLOWS,
    /* That checkpoint stands, and the new core still follows. adoption_take_over() leads to ADOPTION_CLEARS. */
    ADOPTION_STANDS,
    /* A core is of no use any more, and is freed: the old one, or the new one after adoption_refuse(). Then: ADOPTION_NONE. */
    ADOPTION_CLEARS,
};

/* Zero-initialised: ADOPTION_NONE. */
struct adoption {
    enum adoption_phase phase;
    /* The new one; with ADOPTION_CLEARS the one to be freed. */
    struct core *core;
    /* What is offered, by the hash of its encoding, and who says so. */
    struct hash hash;
    struct checkpoint_seal seal;
    /* ADOPTION_DECODES: the state's encoding. */
    uint8_t *state;
    struct reader undecoded;
    const struct wal *wal;
    struct holes *holes;
    /* From ADOPTION_READS on. */
    struct wal_reader *log;
    /* The log's end at the last slice, and when there was nothing behind what had been read. */
    uint64_t seen_lsn, end_lsn;
    /* ADOPTION_FOLLOWS: LSN behind the log's record of it; 0: there is none yet. */
    uint64_t told_lsn;
};

/* The state's encoding is from malloc(), and goes to the adoption; its seal was checked. config is copied; wal and holes must
 * outlive it. Without memory (ERR_MEMORY) nothing begins, and the encoding stays the caller's. */
enum err adoption_begin(struct adoption *a, const struct core_config *config,
                        const struct wal *wal, struct holes *holes, uint8_t *state,
                        size_t len, const struct checkpoint_seal *seal,
                        const struct hash *hash);
/* Free all of it. */
void adoption_close(struct adoption *a);

/* True from ADOPTION_DECODES to ADOPTION_STANDS. */
bool adoption_is_under_way(const struct adoption *a);
/* True if the log must take no blocks from peers. */
bool adoption_is_settled(const struct adoption *a);
/* True if the new core is as of the log's end, which it follows. */
bool adoption_is_level(const struct adoption *a);
/* True if adoption_step() has something to do now. */
bool adoption_has_slice(const struct adoption *a);
/* LSN from which on the log is still to be read; UINT64_MAX: it is not. */
uint64_t adoption_needs(const struct adoption *a);

/* One slice of what can be done now, at the price of so many items. As much of the log is read as was written since the last
 * slice, and as much again, so that this comes to the log's end however much is counted.
 * Errors: as core_adopt(), core_adopt_record(), core_adopt_requests() without ERR_AGAIN, core_replay(), and holes_next() or
 *         wal_reader_next(). Before ADOPTION_FOLLOWS they say that the state cannot be gone over to, but for ERR_MEMORY and
 *         ERR_IO: call adoption_refuse(). From there on the process has to stop, and to recover. */
enum err adoption_step(struct adoption *a, struct core *old, size_t items);
/* True if the log is read to its end. Then call adoption_settle(), with nothing gathered or unwritten, which copies what is
 * this node's own. Errors: as core_adopt_own(), to be taken like those of adoption_step(). */
bool adoption_has_arrived(const struct adoption *a);
enum err adoption_settle(struct adoption *a, const struct core *old);
/* ADOPTION_FOLLOWS: the log is to say what the new core goes back to, between the last checkpoint and the new core's. Does
 * nothing if the log has no room now. Errors: as wal_append(), wal_sync(). */
enum err adoption_tell(struct adoption *a, struct wal *wal);
/* The new core's checkpoint stands. */
void adoption_stand(struct adoption *a);
/* ADOPTION_STANDS, and the new core is as of the log's end: returns it, in the old one's place. */
struct core *adoption_take_over(struct adoption *a, struct core *old);
/* Give the new core up, before ADOPTION_FOLLOWS. */
void adoption_refuse(struct adoption *a);

#endif
