#include "replica/history/seek.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/array.h"
#include "replica/engine/block/block.h"
#include "replica/engine/log/history_start.h"

struct index_builder {
    struct history_seek_index *index;
    struct own_blocks own;
};

static struct history_seek_segment *add_segment(struct history_seek_index *index,
                                                const struct wal_mark *mark)
{
    if (!ARRAY_RESERVE(index->segments, index->count, index->capacity))
        return NULL;
    assert(index->segments != NULL);
    assert(index->count == 0 || index->segments[index->count - 1].mark.lsn < mark->lsn);
    index->segments[index->count] =
        (struct history_seek_segment){.mark = *mark, .bound_ms = UINT64_MAX};
    return &index->segments[index->count++];
}

static enum err index_frame(void *arg, const struct wal_mark *mark,
                            const struct wal_frame *frame)
{
    const struct index_builder *builder = arg;
    struct history_seek_index *index = builder->index;
    struct history_seek_segment *segment =
        index->count > 0 ? &index->segments[index->count - 1] : NULL;
    struct block_head head;

    if (segment == NULL || segment->mark.lsn != mark->lsn)
        segment = add_segment(index, mark);
    if (segment == NULL)
        return ERR_MEMORY;
    if (!block_peek_head(frame->bytes, frame->len, &head))
        return ERR_OK;
    if (head.stamp_ms > segment->newest_ms)
        segment->newest_ms = head.stamp_ms;
    if (!own_blocks_include(builder->own, &head.position.stream))
        return ERR_OK;
    segment->bound_ms = head.stamp_ms;
    segment->is_dated = true;
    return ERR_AGAIN;
}

enum err history_seek_build(struct history_seek_index *index, struct disk *disk,
                            const struct streams *streams, const struct public_key *own)
{
    struct index_builder builder = {.index = index, .own = {streams, own}};
    struct wal_end end;
    enum err err;

    index->count = 0;
    err = wal_look(disk, index_frame, &builder, &end);
    /* bound_ms is the time by which all of the log before a segment had been written.
     * Where it is unknown, use the next segment's: whatever precedes a segment precedes
     * the next one too. */
    for (size_t i = index->count; i-- > 1;)
        if (index->segments[i - 1].bound_ms == UINT64_MAX)
            index->segments[i - 1].bound_ms = index->segments[i].bound_ms;
    return err;
}

void history_seek_clear(struct history_seek_index *index)
{
    free(index->segments);
    *index = (struct history_seek_index){0};
}

static bool is_before(const struct history_seek_segment *segment, uint64_t since_ms)
{
    return segment->bound_ms != UINT64_MAX &&
           segment->bound_ms + HISTORY_SKEW_MS <= since_ms;
}

bool history_seek_covers(const struct history_seek_index *index, uint64_t since_ms)
{
    return index->count > 0 && (index->segments[0].mark.lsn <= WAL_SEGMENT_HEADER ||
                                is_before(&index->segments[0], since_ms));
}

/* Among the first segments that are all dated well before `ms`, returns the one with the latest
 * date, or 0 if there is none. */
static size_t latest_before(const struct history_seek_index *index, uint64_t ms)
{
    size_t latest = 0;

    for (size_t i = 0; i < index->count && is_before(&index->segments[i], ms); i++)
        if (index->segments[i].is_dated &&
            index->segments[i].bound_ms >= index->segments[latest].bound_ms)
            latest = i;
    return latest;
}

size_t history_seek_since(const struct history_seek_index *index, uint64_t since_ms)
{
    const size_t outside = latest_before(index, since_ms);

    return outside > 0 ? latest_before(index, index->segments[outside].bound_ms) : 0;
}

size_t history_seek_lsn(const struct history_seek_index *index, uint64_t lsn)
{
    size_t i = 0;

    while (i + 1 < index->count && index->segments[i + 1].mark.lsn <= lsn)
        i++;
    return i;
}
