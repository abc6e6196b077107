/* replica/engine/log/date_index.h: The file DATE_INDEX_FILE lists the dates that each segment and each
 * fetched file holds, so that a reader can skip the others (FORMAT.md). Times are in milliseconds since 1970.
 *
 * It is a cache. It names the last frame that it covers, and that frame's checksum depends on all earlier
 * frames. So if the log has that frame, the index describes this log, whatever has happened to either. */
#ifndef REPLICA_ENGINE_LOG_DATE_INDEX_H
#define REPLICA_ENGINE_LOG_DATE_INDEX_H
#include "common/request/msg.h"
#include "replica/engine/log/record.h"
#include "replica/engine/log/wal.h"

#define DATE_INDEX_FILE "dates"

enum {
    /* It has a record that can show a gap at any earlier time: an adoption, or a join's note. */
    DATES_HAVE_GAPS = 1,
    /* It has other ops of counters than plain counts. In a cluster, those can change earlier counts. */
    DATES_HAVE_REVISIONS = 2,
};

/* The dates of some blocks, and of the calls in them. */
struct date_range {
    uint64_t oldest_ms, newest_ms; /* UINT64_MAX and 0 if there is no block */
    uint8_t flags;
};

/* The first and the last block of one stream in a segment. */
struct dated_stream {
    struct block_head first, last;
};

struct dated_segment {
    struct wal_mark begin, end; /* around its frames */
    struct date_range dates;
    size_t first_stream, streams; /* its part of date_index.stream */
};

struct dated_chunk {
    uint64_t check; /* see struct chunk */
    struct date_range dates;
};

struct dated_phone {
    uint32_t hash;
    uint64_t segment; /* the first that has the phone; 0 if a fetched file has it */
};

/* A zero-initialized index is empty. */
struct date_index {
    uint64_t first_number;   /* of segment[0]; the others follow without a gap */
    uint64_t last_frame_lsn; /* of the last segment, which may have grown since */
    struct dated_segment *segment;
    size_t segments, segment_capacity;
    struct dated_stream *stream;
    size_t streams, stream_capacity;
    struct dated_chunk *chunk; /* sorted by check */
    size_t chunks, chunk_capacity;
    struct dated_phone *phone; /* sorted by hash */
    size_t phones, phone_capacity;
    bool lacks_phones; /* Any phone may be in any file. */
};

/* Decodes into an empty index, which stays empty after an error. Errors: ERR_CORRUPT, ERR_MEMORY */
enum err date_index_decode(struct date_index *index, struct reader payload);
/* Reads DATE_INDEX_FILE in the same way. Errors: as record_load() */
enum err date_index_load(struct date_index *index, struct disk *disk);
/* Returns true if `log` lists the segment with the last frame of the index, and has that frame. */
bool date_index_matches(const struct date_index *index, struct disk *log);
/* Returns the contents of DATE_INDEX_FILE. The caller frees the writer's buffer. */
struct writer date_index_encode(const struct date_index *index);
void date_index_clear(struct date_index *index);

/* Returns NULL if the index lacks that fetched file. */
const struct dated_chunk *date_index_find_chunk(const struct date_index *index,
                                                uint64_t check);
/* Returns false if out of memory. */
bool date_index_add_chunk(struct date_index *index, struct dated_chunk chunk);

/* Returns the first segment that can have this key, 0 if any file can, or UINT64_MAX if none has it. */
uint64_t date_index_find_phone(const struct date_index *index, struct msg_text key);
/* Notes that a segment has the key, or a fetched file if `segment` is 0. */
void date_index_add_phone(struct date_index *index, struct msg_text key,
                          uint64_t segment);
/* Sets lacks_phones. */
void date_index_drop_phones(struct date_index *index);

#endif
