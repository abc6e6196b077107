#include "replica/history/reader/event_query.h"

#include "common/base/minmax.h"

void event_query_init(struct event_query *q, struct history_host host, event_fn *fn,
                      void *arg)
{
    *q = (struct event_query){
        .history = {.host = host, .use_archive = true, .all_blocks = true},
        .decoder = {.fn = fn, .arg = arg},
        .first_ms = UINT64_MAX};
}

static bool decode_block(void *arg, const struct history_count *at)
{
    struct event_query *q = arg;

    q->first_ms = min_u64(q->first_ms, at->block->stamp_ms);
    q->last_ms = max_u64(q->last_ms, at->block->stamp_ms);
    q->block_end_lsn = at->after.lsn;
    return decoder_read(&q->decoder, at->block, at->stream);
}

enum err event_query_read(struct event_query *q, const struct history_range *range)
{
    const enum err err = history_scan(&q->history, range, decode_block, q);

    if (q->decoder.err != ERR_MEMORY)
        return err;
    history_host_error(&q->history.host, "out of memory");
    return ERR_MEMORY;
}

void event_query_rewind(struct event_query *q)
{
    struct history *h = &q->history;

    decoder_clear(&q->decoder);
    h->at = (struct wal_mark){0};
    h->has_position = h->validated = false;
    h->keep_files_open = true;
}

/* A node without peers denies a count or a second vote before it logs them. */
bool event_query_lacks_context(const struct event_query *q, uint64_t since_ms)
{
    return q->history.skipped_until_ms != 0 && q->decoder.doubtful_ms != 0 &&
           q->decoder.doubtful_ms >= since_ms && history_has_several_nodes(&q->history);
}

void event_query_close(struct event_query *q)
{
    decoder_clear(&q->decoder);
    history_close(&q->history);
}
