/* replica/history/reader/reader_skips.c: Reads the blocks that the node has fetched for a skip
 * (log/skips.h). They are delivered at the record of the adoption, like a peer's late backlog. */
#include "replica/history/reader/reader_internal.h"

#include "common/base/minmax.h"
#include "replica/engine/log/segment_frames.h"
#include "replica/history/reader/archived_segments.h"

/* All passes over one snapshot of the files see the same chains, while the node fetches more. */
static void load_skips(struct history *h)
{
    h->has_skips = true;
    (void)skips_load(&h->skips, h->disk);
    for (size_t i = 0; i < h->skips.count; i++) {
        struct skip *skip = &h->skips.skip[i];

        (void)skip_load_chain(skip, h->disk);
        if (skip_missing_until_ms(skip) != 0 && h->options.use_archive) {
            history_archive_attach(&h->options.host, h->disk);
            (void)skip_load_chain(skip, h->disk);
        }
    }
}

const struct skip *reader_find_skip(struct history *h, const struct wal_frame *frame)
{
    if (!h->options.use_fetched || !frame_is_adoption(frame))
        return NULL;
    if (!h->has_skips)
        load_skips(h);
    return skips_find(&h->skips, frame->lsn, frame->check);
}

/* Returns how many chunks the span needs. Like a seek, this includes one more than their dates ask
 * for. It leaves none out that could continue a block that has been read, which is dated
 * read_since_ms or later. */
static size_t count_needed(struct history *h, const struct skip *skip,
                           uint64_t read_since_ms)
{
    const uint64_t since_ms = min_u64(h->span.since_ms, read_since_ms);
    size_t needed = skip->chunks;

    while (needed > 0 && skip->chunk[needed - 1].newest_ms + HISTORY_SKEW_MS < since_ms)
        needed--;
    if (needed + 1 >= skip->chunks)
        return skip->chunks;
    for (size_t i = needed + 1; i < skip->chunks; i++) {
        if (skip->chunk[i].blocks.count == 0)
            continue;
        h->extent.skipped = true;
        h->extent.start_ms = max_u64(h->extent.start_ms, skip->chunk[i].newest_ms);
    }
    return needed + 1;
}

/* The node may have deleted the file just now, which is no error. */
static void report_unread(struct history *h, const struct skip *skip, size_t index,
                          enum err err)
{
    const uint64_t newest_ms = skip->chunk[index].newest_ms;
    char name[DISK_NAME_MAX + 1];

    h->coverage.gap_end_ms = max_u64(h->coverage.gap_end_ms, newest_ms);
    if (err == ERR_NOT_FOUND || newest_ms < h->options.filter.since_ms)
        return;
    chunk_name_format(skip_chunk_name(skip, index), name);
    history_host_error(
        &h->options.host,
        "the history in %s is unreadable: delete that file, and the node fetches it "
        "again if a peer has it",
        name);
    h->extent.has_unreadable = true;
}

enum err reader_read_skip(struct history *h, const struct skip *skip,
                          uint64_t read_since_ms, wal_frame_fn *fn, void *arg)
{
    enum err err = gap_list_add_fetched(&h->fetched_gaps, skip);

    coverage_begin_skip(&h->coverage, skip);
    for (size_t i = count_needed(h, skip, read_since_ms); err == ERR_OK && i-- > 0;) {
        if (reader_skips_chunk(h, &skip->chunk[i]))
            continue;
        err = skip_read_chunk(skip, i, h->disk, fn, arg);
        if (err != ERR_OK && err != ERR_AGAIN && err != ERR_MEMORY) {
            report_unread(h, skip, i, err);
            err = ERR_OK;
        }
    }
    return err == ERR_OK && !coverage_end_skip(&h->coverage, skip) ? ERR_MEMORY : err;
}
