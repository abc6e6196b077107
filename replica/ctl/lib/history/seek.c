#include "replica/ctl/lib/history/seek.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "replica/block/block.h"

struct looking {
    struct history_begins *begins;
    const struct streams *streams;
    const struct public_key *own;
};

static struct history_begin *add_begin(struct history_begins *b,
                                       const struct wal_mark *mark)
{
    if (b->count == b->size) {
        size_t size = b->size == 0 ? 64 : 2 * b->size;
        struct history_begin *list = reallocarray(b->list, size, sizeof *list);

        if (list == NULL)
            return NULL;
        b->list = list;
        b->size = size;
    }
    assert(b->list != NULL);
    b->list[b->count] = (struct history_begin){.mark = *mark, .ms = UINT64_MAX};
    return &b->list[b->count++];
}

static bool has_key(const struct stream *stream, const struct public_key *key)
{
    return key != NULL && memcmp(stream->key.byte, key->byte, sizeof key->byte) == 0;
}

static bool is_own(const struct looking *l, const struct id *id)
{
    const struct stream *stream = streams_find(l->streams, id);

    return stream != NULL && has_key(stream, l->own);
}

static enum err see_frame(void *arg, const struct wal_mark *mark,
                          const struct wal_frame *frame)
{
    const struct looking *l = arg;
    struct history_begins *b = l->begins;
    struct history_begin *begin = b->count > 0 ? &b->list[b->count - 1] : NULL;
    struct block_head head;

    if (begin == NULL || begin->mark.lsn != mark->lsn)
        begin = add_begin(b, mark);
    if (begin == NULL)
        return ERR_MEMORY;
    if (!block_peek_head(frame->bytes, frame->len, &head))
        return ERR_OK;
    if (head.stamp_ms > begin->seen_ms)
        begin->seen_ms = head.stamp_ms;
    if (!is_own(l, &head.position.stream))
        return ERR_OK;
    begin->ms = head.stamp_ms;
    return ERR_AGAIN;
}

enum err history_begins_read(struct history_begins *b, struct disk *disk,
                             const struct streams *streams, const struct public_key *own)
{
    struct looking l = {.begins = b, .streams = streams, .own = own};
    struct wal_end end;
    enum err err;

    b->count = 0;
    b->alone = own != NULL;
    for (const struct stream *s = streams->table; s != NULL; s = s->hh.next)
        b->alone = b->alone && has_key(s, own);
    err = wal_look(disk, see_frame, &l, &end);
    /* What is before a segment is before the next one, too. */
    for (size_t i = b->count; i-- > 1;)
        if (b->list[i - 1].ms == UINT64_MAX)
            b->list[i - 1].ms = b->list[i].ms;
    return err;
}

void history_begins_clear(struct history_begins *b)
{
    free(b->list);
    *b = (struct history_begins){0};
}

static bool is_before(const struct history_begin *begin, uint64_t since_ms)
{
    return begin->ms != UINT64_MAX && begin->ms + HISTORY_SKEW_MS <= since_ms;
}

bool history_begins_reach(const struct history_begins *b, uint64_t since_ms)
{
    return b->count == 0 || b->list[0].mark.lsn <= WAL_SEGMENT_HEADER ||
           is_before(&b->list[0], since_ms);
}

/* A clock may have been wrong for a while: so no later beginning counts once one is not before the time. */
size_t history_begins_since(const struct history_begins *b, uint64_t since_ms)
{
    size_t i = 0;

    while (i + 1 < b->count && is_before(&b->list[i], since_ms) &&
           is_before(&b->list[i + 1], since_ms))
        i++;
    return i;
}

size_t history_begins_until(const struct history_begins *b, uint64_t until_ms)
{
    size_t i = b->count;

    while (b->alone && i > 0 && b->list[i - 1].ms != UINT64_MAX &&
           b->list[i - 1].ms >= HISTORY_SKEW_MS &&
           b->list[i - 1].ms - HISTORY_SKEW_MS >= until_ms)
        i--;
    return i;
}

size_t history_begins_at(const struct history_begins *b, uint64_t lsn)
{
    size_t i = 0;

    while (i + 1 < b->count && b->list[i + 1].mark.lsn <= lsn)
        i++;
    return i;
}
