/* replica/engine/log/skips.h: A skip is the set of blocks that the log lacks because the node adopted a
 * peer's checkpoint. The file SKIPS_FILE lists the skips, and can be rebuilt from the log.
 *
 * A node fetches a skip's blocks from the newest to the oldest, as a chain of chunks. Each chunk
 * names its parent, and continues each of its streams downward. So any prefix of the chain says
 * exactly which blocks are still missing, and a crash or a deleted file needs no repair. */
#ifndef REPLICA_ENGINE_LOG_SKIPS_H
#define REPLICA_ENGINE_LOG_SKIPS_H
#include "replica/engine/log/chunk.h"

#define SKIPS_FILE "skips"

/* Times are in milliseconds since 1970. */
struct skip {
    uint64_t lsn, check; /* of the frame with the BLOCK_ADOPTED record */
    uint64_t synced_ms;  /* the date of the last peer's block before the record, or 0 */
    uint64_t adopted_ms; /* no skipped block is dated later */
    struct block_ranges blocks; /* each with the hash of its last block */

    /* The chain, which skip_rewind() initializes. */
    uint64_t root;               /* the parent of the first chunk */
    struct block_ranges missing; /* what remains of `blocks`, at the same indexes */
    struct chunk *chunk;
    size_t chunks, capacity;
};

/* A zero-initialized list is empty. */
struct skips {
    struct skip *skip; /* in log order */
    size_t count, capacity;
    /* The list is complete for the log before this segment, whose first frame has the second
     * member as the checksum of its predecessor. */
    uint64_t scanned_segment, scanned_check;
};

/* Decodes the payload of SKIPS_FILE into *skips, which must be empty. The skips get no chunks.
 * Errors: ERR_CORRUPT, ERR_MEMORY. Both leave *skips empty. */
enum err skips_decode(struct skips *skips, struct reader payload);
/* Reads SKIPS_FILE into an empty list. Errors: as record_load() */
enum err skips_load(struct skips *skips, struct disk *disk);
/* Returns the contents of SKIPS_FILE. The caller frees the writer's buffer. */
struct writer skips_encode(const struct skips *skips);
/* Returns NULL if the list has no skip for this frame. */
struct skip *skips_find(const struct skips *skips, uint64_t lsn, uint64_t check);
/* Keeps only the first `count` skips. */
void skips_truncate(struct skips *skips, size_t count);
void skips_clear(struct skips *skips);

/* ---- the chain ---- */

/* Shortens the chain to its first `chunks`. Errors: ERR_MEMORY, only at the first call */
enum err skip_rewind(struct skip *skip, size_t chunks);
/* Identifies a chunk of the chain, or the next one if `index` is skip->chunks. */
struct chunk_name skip_chunk_name(const struct skip *skip, size_t index);
/* Returns true if the chunk can be the next one of the chain. */
bool skip_accepts(const struct skip *skip, const struct chunk *chunk);
/* Appends the chunk whose file continues the chain. It reads only the header.
 * Errors: ERR_NOT_FOUND if there is none, and others as record_load() */
enum err skip_load_next(struct skip *skip, struct disk *disk);
/* Calls skip_load_next() until that fails, and returns its error. */
enum err skip_load_chain(struct skip *skip, struct disk *disk);
/* Reads the blocks of a chunk of the chain. Errors: as record_load() and chunk_read_body() */
enum err skip_read_chunk(const struct skip *skip, size_t index, struct disk *disk,
                         wal_frame_fn *fn, void *arg);
/* Returns the last chunk's missing_until_ms, which may be CHUNK_DATE_UNKNOWN. */
uint64_t skip_chain_date_ms(const struct skip *skip);
/* Returns the time up to which the log is known to lack none of the skip's blocks, or 0. */
uint64_t skip_since_ms(const struct skip *skip);
/* Returns the time from which it lacks none either. */
uint64_t skip_until_ms(const struct skip *skip);
/* Returns the latest date that a missing block can have, or 0 if none is missing. */
uint64_t skip_missing_until_ms(const struct skip *skip);

#endif
