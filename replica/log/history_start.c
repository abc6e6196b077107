#include "replica/log/history_start.h"

#include <stdlib.h>

#include "replica/disk/listing.h"
#include "replica/log/retention.h"
#include "replica/log/wal_internal.h"

/* Enough for the largest block, after a few of the small records that are not blocks. */
enum { READ_BYTES = FRAME_MAX + PAGE };

/* Searches the first `len` bytes of a segment. Returns 0 if no block begins there. */
static uint64_t first_stamp_ms(const uint8_t *bytes, size_t len, uint64_t number)
{
    struct wal_segment segment;
    struct block_head head;
    struct header h;

    if (len < WAL_SEGMENT_HEADER || wal_segment_parse(bytes, number, &segment) != ERR_OK)
        return 0;
    for (size_t at = WAL_SEGMENT_HEADER;
         wal_frame_good(bytes + at, len - at, segment.base + at, &h);
         at += WAL_FRAME_HEADER + h.payload) {
        const uint8_t *record = bytes + at + WAL_FRAME_HEADER;

        if (h.payload > 0 && record[0] < BLOCK_OTHER_RECORDS &&
            block_peek_head(record, h.payload, &head))
            return head.stamp_ms;
    }
    return 0;
}

/* Returns 0 if the file is not a segment, cannot be read, or has no block. */
static uint64_t file_start_ms(struct disk *disk, const char *name, uint8_t *buffer)
{
    uint64_t number, seconds;
    struct disk_file *file;
    size_t len;

    if ((!wal_segment_number(name, &number) &&
         !retention_name_parse(name, &number, &seconds)) ||
        disk->ops->open(disk, name, &file) != ERR_OK)
        return 0;
    if (file->ops->read(file, 0, buffer, READ_BYTES, &len) != ERR_OK)
        len = 0;
    file->ops->close(file);
    return first_stamp_ms(buffer, len, number);
}

uint64_t history_start_ms(struct disk *disk)
{
    uint8_t *buffer = malloc(READ_BYTES);
    struct disk_listing listing;
    uint64_t start_ms = 0;

    if (buffer != NULL && disk_listing_read(disk, &listing) == ERR_OK) {
        for (size_t i = 0; i < listing.count && start_ms == 0; i++)
            start_ms = file_start_ms(disk, listing.names[i], buffer);
        disk_listing_free(&listing);
    }
    free(buffer);
    return start_ms;
}
