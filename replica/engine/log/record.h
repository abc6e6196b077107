/* replica/engine/log/record.h: The checksummed record with which each file about the history begins
 * (FORMAT.md): a checksum, a type, a length, and the payload. */
#ifndef REPLICA_ENGINE_LOG_RECORD_H
#define REPLICA_ENGINE_LOG_RECORD_H
#include "common/base/byte.h"
#include "replica/engine/disk/disk.h"

/* A new format of a payload needs a new type. */
enum record_type {
    RECORD_START = 1,
    RECORD_SKIPS = 2,
    RECORD_CHUNK = 3,
    RECORD_DATES = 4
};
enum { RECORD_HEADER = 16, RECORD_PAYLOAD_MAX = 32 << 20 };

struct record {
    uint64_t check;
    struct reader payload;
    struct reader rest;  /* what follows the record */
    uint8_t *buffer;     /* set by record_load(); the caller frees it */
    uint64_t file_bytes; /* set by record_load() */
};

/* Returns a growing writer for the payload. The caller frees its buffer. */
struct writer record_begin(void);
/* Completes the record, unless memory has run out. */
void record_end(struct writer *w, enum record_type type);

/* *record points into `bytes`. Errors: ERR_CORRUPT */
enum err record_parse(const uint8_t *bytes, size_t len, enum record_type type,
                      struct record *record);
/* Reads a file's record, and up to `rest_max` bytes after it.
 * Errors: ERR_NOT_FOUND, ERR_CORRUPT, ERR_IO, ERR_MEMORY; record->buffer is then NULL */
enum err record_load(struct disk *disk, const char *name, enum record_type type,
                     size_t rest_max, struct record *record);

#endif
