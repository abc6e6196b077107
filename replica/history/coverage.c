#include "replica/history/coverage.h"

#include <stdlib.h>

#include "common/base/minmax.h"

struct covered_stream {
    struct block_head last;
    UT_hash_handle hh;
};

static struct covered_stream *find_stream(const struct coverage *c, const struct id *id)
{
    struct covered_stream *stream;

    HASH_FIND(hh, c->streams, id, sizeof *id, stream);
    return stream;
}

/* Records a gap up to end_ms unless the scan has seen the stream's block `number`. A stream
 * that it has not seen at all may be complete in the part of the log that it skipped. */
static void expect_block(struct coverage *c, const struct covered_stream *stream,
                         uint64_t number, uint64_t end_ms)
{
    const bool missing = stream != NULL ? stream->last.position.number < number &&
                                              stream->last.stamp_ms < c->until_ms
                                        : number > 0 && (c->from_start || c->adopted);

    if (missing)
        c->gap_end_ms = max_u64(c->gap_end_ms, end_ms);
}

bool coverage_add(struct coverage *c, const uint8_t *record, size_t len)
{
    struct covered_stream *stream;
    struct block_head head;

    if (len > 0 && record[0] == BLOCK_ADOPTED) {
        c->adopted = true;
        c->resumed_ms = 0;
    }
    if (len == 0 || record[0] >= BLOCK_OTHER_RECORDS ||
        !block_peek_head(record, len, &head))
        return true;
    c->newest_ms = max_u64(c->newest_ms, head.stamp_ms);
    if (c->resumed_ms == 0)
        c->resumed_ms = c->newest_ms;
    stream = find_stream(c, &head.position.stream);
    expect_block(c, stream, head.position.number - 1,
                 c->adopted ? c->resumed_ms : head.stamp_ms);
    if (stream != NULL) {
        if (head.position.number > stream->last.position.number)
            stream->last = head;
        return true;
    }
    stream = calloc(1, sizeof *stream);
    if (stream == NULL)
        return false;
    stream->last = head;
    HASH_ADD(hh, c->streams, last.position.stream, sizeof(struct id), stream);
    if (stream->hh.tbl != NULL)
        return true;
    free(stream);
    return false;
}

void coverage_check_ends(struct coverage *c, const struct streams *checkpoint,
                         uint64_t now_ms)
{
    for (const struct stream *s = checkpoint->table; s != NULL; s = s->hh.next)
        expect_block(c, find_stream(c, &s->end.position.stream), s->end.position.number,
                     c->resumed_ms != 0 ? c->resumed_ms : now_ms);
}

void coverage_clear(struct coverage *c)
{
    struct covered_stream *stream = c->streams, *next;

    HASH_CLEAR(hh, c->streams);
    for (; stream != NULL; stream = next) {
        next = stream->hh.next;
        free(stream);
    }
    *c = (struct coverage){.until_ms = c->until_ms};
}
