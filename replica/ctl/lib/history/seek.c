#include "replica/ctl/lib/history/seek.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replica/block/block.h"

struct index_builder {
    struct history_begins *index;
    const struct streams *streams;
    const struct public_key *own;
};

static struct history_begin *add_segment(struct history_begins *index,
                                         const struct wal_mark *mark)
{
    if (index->count == index->size) {
        size_t capacity = index->size == 0 ? 64 : 2 * index->size;
        struct history_begin *segments =
            reallocarray(index->list, capacity, sizeof *segments);

        if (segments == NULL)
            return NULL;
        index->list = segments;
        index->size = capacity;
    }
    assert(index->list != NULL);
    index->list[index->count] = (struct history_begin){.mark = *mark, .ms = UINT64_MAX};
    return &index->list[index->count++];
}

static bool has_key(const struct stream *stream, const struct public_key *key)
{
    return key != NULL && memcmp(stream->key.byte, key->byte, sizeof key->byte) == 0;
}

static bool is_own(const struct index_builder *builder, const struct id *id)
{
    const struct stream *stream = streams_find(builder->streams, id);

    return stream != NULL && has_key(stream, builder->own);
}

static enum err index_frame(void *arg, const struct wal_mark *mark,
                            const struct wal_frame *frame)
{
    const struct index_builder *builder = arg;
    struct history_begins *index = builder->index;
    struct history_begin *segment =
        index->count > 0 ? &index->list[index->count - 1] : NULL;
    struct block_head head;

    if (segment == NULL || segment->mark.lsn != mark->lsn)
        segment = add_segment(index, mark);
    if (segment == NULL)
        return ERR_MEMORY;
    if (!block_peek_head(frame->bytes, frame->len, &head))
        return ERR_OK;
    if (head.stamp_ms > segment->seen_ms)
        segment->seen_ms = head.stamp_ms;
    if (!is_own(builder, &head.position.stream))
        return ERR_OK;
    segment->ms = head.stamp_ms;
    return ERR_AGAIN;
}

enum err history_begins_read(struct history_begins *index, struct disk *disk,
                             const struct streams *streams, const struct public_key *own)
{
    struct index_builder builder = {.index = index, .streams = streams, .own = own};
    struct wal_end end;
    enum err err;

    index->count = 0;
    index->alone = own != NULL;
    for (const struct stream *s = streams->table; s != NULL; s = s->hh.next)
        index->alone = index->alone && has_key(s, own);
    err = wal_look(disk, index_frame, &builder, &end);
    /* A segment without a time bound inherits that of the next segment: whatever precedes
     * it precedes the next one too. */
    for (size_t i = index->count; i-- > 1;)
        if (index->list[i - 1].ms == UINT64_MAX)
            index->list[i - 1].ms = index->list[i].ms;
    return err;
}

void history_begins_clear(struct history_begins *index)
{
    free(index->list);
    *index = (struct history_begins){0};
}

static bool is_before(const struct history_begin *segment, uint64_t since_ms)
{
    return segment->ms != UINT64_MAX && segment->ms + HISTORY_SKEW_MS <= since_ms;
}

bool history_begins_reach(const struct history_begins *index, uint64_t since_ms)
{
    return index->count == 0 || index->list[0].mark.lsn <= WAL_SEGMENT_HEADER ||
           is_before(&index->list[0], since_ms);
}

/* The search stops at the first segment that is not older than since_ms. A later segment
 * that looks older is ignored, because the clock may have been wrong for a while. */
size_t history_begins_since(const struct history_begins *index, uint64_t since_ms)
{
    size_t i = 0;

    while (i + 1 < index->count && is_before(&index->list[i], since_ms) &&
           is_before(&index->list[i + 1], since_ms))
        i++;
    return i;
}

size_t history_begins_until(const struct history_begins *index, uint64_t until_ms)
{
    size_t i = index->count;

    while (index->alone && i > 0 && index->list[i - 1].ms != UINT64_MAX &&
           index->list[i - 1].ms >= HISTORY_SKEW_MS &&
           index->list[i - 1].ms - HISTORY_SKEW_MS >= until_ms)
        i--;
    return i;
}

size_t history_begins_at(const struct history_begins *index, uint64_t lsn)
{
    size_t i = 0;

    while (i + 1 < index->count && index->list[i + 1].mark.lsn <= lsn)
        i++;
    return i;
}
