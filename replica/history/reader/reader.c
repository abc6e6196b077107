#include "replica/history/reader/reader.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "replica/disk/dir_snapshot.h"
#include "replica/history/final_number_lookup.h"
#include "replica/history/reader/archived_segments.h"
#include "replica/history/seek.h"
#include "replica/log/read_with_archive.h"
#include "replica/node/checkpoint.h"
#include "replica/output/json_get.h"
#include "replica/output/out.h"

/* ---- stream metadata ---- */

/* Decodes a checkpoint's table of streams (each is the chain of log blocks from one run
 * of a node), which precedes the counters. The hash and signature are not verified, so
 * corruption may show up as a wrong node name. `tallyctl verify` detects that. */
static enum err read_streams(const struct checkpoint_source *source, struct streams *to)
{
    enum {
        /* Bytes of the checkpoint read at most: enough to describe about 300,000 streams
         * (one per run of a node). */
        STREAMS_BYTES_MAX = 64 << 20
    };
    size_t len =
        source->bytes < STREAMS_BYTES_MAX ? (size_t)source->bytes : STREAMS_BYTES_MAX;
    uint8_t *bytes = malloc(len);
    struct reader r = reader_of(bytes, len);
    enum err err = bytes == NULL ? ERR_MEMORY : ERR_OK;

    if (err == ERR_OK)
        err = checkpoint_source_read(source, 0, bytes, len);
    if (err == ERR_OK) {
        read_bytes(&r, ID_BYTES); /* Skip the cluster id. */
        err = streams_decode(to, &r);
    }
    free(bytes);
    return err;
}

static enum err load_streams_from(struct disk *disk, uint64_t number, struct streams *to,
                                  uint64_t *lsn)
{
    struct checkpoint_source source;
    enum err err = checkpoint_source_open(disk, number, &source);

    if (err != ERR_OK)
        return err;
    err = read_streams(&source, to);
    if (err == ERR_OK)
        *lsn = source.lsn;
    checkpoint_source_close(&source);
    return err;
}

/* Loads the table of streams (one chain of log blocks per run of a node) from the newest
 * checkpoint that gives no I/O error. An older checkpoint will do, because the streams
 * that started after it are found in the log. */
static enum err load_streams(struct disk *disk, struct streams *to, uint64_t *lsn)
{
    uint64_t numbers[CHECKPOINT_KEPT + 1];
    size_t count;
    enum err err = checkpoint_list(disk, numbers, CHECKPOINT_KEPT + 1, &count);

    if (err != ERR_OK || count == 0)
        return err;
    err = ERR_IO;
    for (size_t i = 0; i < count && i < CHECKPOINT_KEPT + 1 && err == ERR_IO; i++)
        err = load_streams_from(disk, numbers[i], to, lsn);
    return err;
}

/* If the block starts a stream (one node run's chain of log blocks) that is not in
 * h->streams yet, adds the stream. Returns false if out of memory. */
static bool register_stream(struct history *h, const struct block *block)
{
    return block->number != 1 || streams_find(&h->streams, &block->stream) != NULL ||
           streams_add(&h->streams, &block->stream, &block->origin, false) != NULL;
}

bool history_has_several_nodes(const struct history *h)
{
    const struct stream *first = h->streams.table;

    for (const struct stream *s = first; s != NULL; s = s->hh.next)
        if (s->provisional || memcmp(&s->key, &first->key, sizeof s->key) != 0)
            return true;
    return false;
}

enum err history_load(struct history *h)
{
    struct disk *disk;
    enum err err = disk_snapshot_open("log", &disk);

    h->coverage.until_ms = h->filter.has_until ? h->filter.until_ms : UINT64_MAX;
    if (err != ERR_OK)
        return err;
    err = load_streams(disk, &h->streams, &h->streams_lsn);
    disk_snapshot_close(disk);
    if (err == ERR_OK)
        return ERR_OK;
    if (err == ERR_MEMORY || err == ERR_IO) {
        history_host_error(&h->host, "cannot read any checkpoint: %s", err_name(err));
        return err;
    }
    /* Continue without the checkpoint: the log may still contain the first block that
     * each run of a node wrote, which names that node. */
    history_host_error(
        &h->host, "the newest checkpoint is damaged: some node names may be missing; run "
                  "tallyctl verify for details");
    streams_clear(&h->streams);
    return ERR_OK;
}

static enum err open_files(struct history *h)
{
    return h->disk != NULL ? ERR_OK : with_archive_open("log", &h->disk);
}

static void close_files(struct history *h)
{
    if (h->disk != NULL)
        with_archive_close(h->disk);
    h->disk = NULL;
}

void history_close(struct history *h)
{
    close_files(h);
    coverage_clear(&h->coverage);
    streams_clear(&h->streams);
}

/* ---- reading ---- */

enum {
    /* How long to wait for a count's cluster-wide unique (FINAL) number to appear in the
     * log, measured from the timestamp of the count's block. The phone caller waits as
     * long. */
    FINAL_WAIT_MS = 3000,
};

struct history_scan {
    struct history *history;
    history_fn *fn;
    void *arg;
    uint64_t limit; /* LSN at which reading stops */
    /* Blocks that end after this log position (LSN) are not passed to the reader's
     * callback. */
    uint64_t deliver_limit;
    /* Delay passing recent blocks to the callback while their counts still lack numbers
     * from etcd. */
    bool wait_for_finals;
    /* Position read so far. Earlier blocks may still be buffered in `lookup`. */
    struct wal_mark read;
    /* matches counts with their numbers from etcd; used only if history->finals is set */
    struct number_lookup lookup;
    bool stopped; /* the reader's callback returned false to end the scan */
    /* the callback ended the scan before the last count of a block that matches the
     * filter */
    bool mid_block;
};

static const int64_t *final_of(const struct number_lookup_count *numbers, size_t op_index)
{
    return numbers != NULL && numbers[op_index].known ? &numbers[op_index].number : NULL;
}

/* Passes each count of the block that matches the filter to r->fn, and returns false if
 * r->fn does. Delivery lags one count behind the scan so that the final count can be
 * marked `last`. `numbers` has one entry per op, or is NULL. */
static bool deliver_counts(struct history_scan *r, struct history_count *count,
                           const struct number_lookup_count *numbers)
{
    struct block_cursor cursor = block_ops(count->block);
    struct op op, previous;
    uint64_t found = 0;

    for (size_t op_index = 0; block_next_op(&cursor, &op); op_index++) {
        if (!history_filter_matches_op(&r->history->filter, &op, &cursor))
            continue;
        if (found > 0) {
            count->op = &previous;
            count->index = found - 1;
            if (!r->fn(r->arg, count))
                return false;
        }
        previous = op;
        /* In the record of a duplicate request, the text field holds a number instead of
         * the user's tag, so hide it. */
        if (op.kind == OP_REPEATED)
            previous.text_len = 0;
        count->final = final_of(numbers, op_index);
        found++;
    }
    if (found == 0)
        return true;
    count->op = &previous;
    count->index = found - 1;
    count->last = true;
    return r->fn(r->arg, count);
}

static void set_position(struct history *h, const struct wal_mark *mark)
{
    h->at = *mark;
    h->has_position = true;
}

static void deliver_block(struct history_scan *r, struct history_count *count,
                          const struct number_lookup_count *numbers)
{
    struct history *h = r->history;

    count->stream = streams_find(&h->streams, &count->block->stream);
    if (h->all_blocks) {
        r->stopped = !r->fn(r->arg, count);
    } else if (history_filter_matches_block(&h->filter, count->block, count->stream) &&
               !deliver_counts(r, count, numbers)) {
        r->stopped = true;
        r->mid_block = !count->last;
    }
    if (!r->mid_block)
        set_position(h, &count->after);
}

static void skip_hash(struct hash *hash, const void *bytes, size_t len)
{
    (void)hash;
    (void)bytes;
    (void)len;
}

/* Events need no hashes of blocks, which would take most of the time of a report. */
static const struct crypto without_hashes = {.hash = skip_hash};

static enum err read_block(struct history_scan *r, const struct wal_frame *frame,
                           const struct wal_mark *after)
{
    struct block block;
    struct history_count count = {.block = &block, .before = r->read, .after = *after};
    enum err err =
        block_decode(frame->bytes, frame->len,
                     r->history->all_blocks ? &without_hashes : &crypto_real, &block);

    if (err == ERR_OK && !register_stream(r->history, &block))
        err = ERR_MEMORY;
    if (err == ERR_OK)
        deliver_block(r, &count, NULL);
    return err;
}

/* Returns true if the log block is so recent that its counts may still get their
 * cluster-wide unique (FINAL) numbers from etcd. */
static bool is_recent(const struct block *block)
{
    uint64_t now_ms = clock_wall_ms();

    return block->stamp_ms + FINAL_WAIT_MS > now_ms &&
           block->stamp_ms < now_ms + FINAL_WAIT_MS;
}

/* Returns the oldest buffered log block if it is ready for the callback, otherwise NULL.
 * At the end of the log (`end`), blocks whose counts still lack their numbers from etcd
 * are ready too, except recent ones if r->wait_for_finals is set. */
static const struct number_lookup_block *next_deliverable(const struct history_scan *r,
                                                          bool end)
{
    const struct number_lookup_block *buffered = r->lookup.first;

    if (r->stopped || buffered == NULL || buffered->after.lsn > r->deliver_limit)
        return NULL;
    if (number_lookup_ready(&r->lookup) != NULL)
        return buffered;
    return end && !(r->wait_for_finals && is_recent(&buffered->block)) ? buffered : NULL;
}

static void deliver_buffered(struct history_scan *r, bool end)
{
    const struct number_lookup_block *buffered;

    while ((buffered = next_deliverable(r, end)) != NULL) {
        struct history_count count = {.block = &buffered->block,
                                      .before = buffered->before,
                                      .after = buffered->after};

        deliver_block(r, &count, buffered->numbers);
        number_lookup_drop(&r->lookup);
    }
}

static enum err buffer_block(struct history_scan *r, const struct wal_frame *frame,
                             const struct wal_mark *after)
{
    struct history *h = r->history;
    struct number_lookup_block *buffered;
    enum err err = number_lookup_add(&r->lookup, frame->bytes, frame->len, &buffered);

    if (err != ERR_OK)
        return err;
    buffered->before = r->read;
    buffered->after = *after;
    if (!register_stream(h, &buffered->block) ||
        !number_lookup_process(&r->lookup, buffered, &h->streams))
        return ERR_MEMORY;
    deliver_buffered(r, false);
    return ERR_OK;
}

/* Returns true if the block is outside the filter's time range and carries nothing that
 * other blocks need (metadata about the node that writes them, or etcd's numbers for
 * their counts). Peeking at the header takes a tenth of the time of decoding the
 * block. */
static bool can_skip(const struct history_scan *r, const struct wal_frame *frame)
{
    const struct history_filter *f = &r->history->filter;
    struct block_head head;

    return !r->history->all_blocks && (f->has_since || f->has_until) &&
           block_peek_head(frame->bytes, frame->len, &head) && head.position.number > 1 &&
           (head.epoch == 0 || !r->history->finals) &&
           !history_filter_matches_time(f, head.stamp_ms);
}

static enum err read_frame(void *arg, const struct wal_frame *frame)
{
    struct history_scan *r = arg;
    struct wal_mark after = {.lsn = frame->lsn + WAL_FRAME_HEADER + frame->len,
                             .check = frame->check};
    bool block = frame->len == 0 || frame->bytes[0] < BLOCK_OTHER_RECORDS;
    enum err err = ERR_OK;

    if (!coverage_add(&r->history->coverage, frame->bytes, frame->len))
        return ERR_MEMORY;
    if (block && !can_skip(r, frame))
        err = r->history->finals ? buffer_block(r, frame, &after)
                                 : read_block(r, frame, &after);
    if (err != ERR_OK) {
        if (err != ERR_MEMORY)
            history_host_error(&r->history->host,
                               "cannot read the block at byte %" PRIu64 " of the log: %s",
                               frame->lsn, err_name(err));
        return err;
    }
    r->read = after;
    /* Stop at the limit: a running node may have half written the next frame, which would
     * look like corruption. */
    return r->stopped || after.lsn >= r->limit ? ERR_AGAIN : ERR_OK;
}

void history_lsn_range_of(const json_t *status, uint64_t *first, uint64_t *limit)
{
    const json_t *log = json_object_get(status, "log");

    *first = json_get_unsigned(log, "first");
    *limit = json_get_unsigned(log, "end");
    if (*limit <= *first + WAL_SEGMENT_HEADER)
        *limit = 0;
}

static enum err report_read_error(const struct history *h, enum err err)
{
    history_host_error(
        &h->host, "cannot read the log to the end: %s; run tallyctl fsck for details",
        err_name(err));
    return err;
}

/* Runs wal_scan() on the files that are already open, and reports any error. */
static enum err scan(struct history *h, const struct wal_mark *from, wal_frame_fn *fn,
                     void *arg)
{
    struct wal_end end;
    enum err err = wal_scan(h->disk, from, fn, arg, &end);

    return err == ERR_OK || err == ERR_AGAIN ? ERR_OK : report_read_error(h, err);
}

/* State of the log scan that validates a resume position (history->at) and collects the
 * streams (one chain of blocks per run of a node) that start before it. */
struct validation {
    struct history *history;
    /* the scan saw a log record before the resume position that is being validated */
    bool seen_earlier;
    /* The resume position is valid: a log record ends there, or the oldest remaining one
     * starts there. */
    bool found;
    /* The log starts after the resume position: that part has been removed. */
    bool released;
};

static enum err validate_frame(void *arg, const struct wal_frame *frame)
{
    struct validation *v = arg;
    const struct wal_mark *at = &v->history->at;
    uint64_t after = frame->lsn + WAL_FRAME_HEADER + frame->len;
    struct position position;
    struct block block;
    enum err err = ERR_OK;

    if (after > at->lsn) {
        v->found = v->found || (!v->seen_earlier && frame->lsn == at->lsn);
        v->released = !v->seen_earlier && frame->lsn > at->lsn;
        return ERR_AGAIN;
    }
    v->seen_earlier = true;
    v->found = after == at->lsn && frame->check == at->check;
    if (block_peek(frame->bytes, frame->len, &position) && position.number == 1) {
        err = block_decode(frame->bytes, frame->len, &crypto_real, &block);
        if (err == ERR_OK && !register_stream(v->history, &block))
            err = ERR_MEMORY;
    }
    return err == ERR_OK && after == at->lsn ? ERR_AGAIN : err;
}

/* Returns the latest time at which the log before this segment can have been written. On
 * a node that writes no blocks of its own, this is an estimate from its peers'
 * timestamps. */
static uint64_t written_ms(const struct history_seek_segment *segment)
{
    return segment->bound_ms != UINT64_MAX ? segment->bound_ms : segment->newest_ms;
}

/* Builds the segment index. Reports any error. */
static enum err read_index(const struct history *h, struct history_seek_index *index)
{
    struct public_key own;
    const bool known = h->host.find_key(h->host.arg, &own);
    const enum err err =
        history_seek_build(index, h->disk, &h->streams, known ? &own : NULL);

    return err == ERR_OK ? ERR_OK : report_read_error(h, err);
}

/* Returns the index of the last log segment that starts at or before both `lsn` and the
 * checkpoint. Reading can start there without missing the metadata of a stream (one node
 * run's chain of blocks), because the checkpoint lists all streams that started
 * earlier. */
static size_t last_safe_start(const struct history *h,
                              const struct history_seek_index *index, uint64_t lsn)
{
    return history_seek_lsn(index, lsn < h->streams_lsn ? lsn : h->streams_lsn);
}

/* Checks that h->at, which may come from the user, is a position in this log, and
 * collects the streams (one chain of blocks per run of a node) that start before it. */
static enum history_position validate_position(struct history *h)
{
    struct validation v = {.history = h};
    struct history_seek_index index = {0};
    struct wal_mark from = {0};
    enum err err = read_index(h, &index);
    size_t i = last_safe_start(h, &index, h->at.lsn);

    if (i > 0)
        from = index.segments[i].mark;
    history_seek_clear(&index);
    if (i > 0 && from.lsn == h->at.lsn)
        return from.check == h->at.check ? HISTORY_VALID : HISTORY_OTHER_LOG;
    if (err != ERR_OK || scan(h, i > 0 ? &from : NULL, validate_frame, &v) != ERR_OK)
        return HISTORY_UNREADABLE;
    if (v.found)
        return HISTORY_VALID;
    return v.released ? HISTORY_RELEASED : HISTORY_OTHER_LOG;
}

static enum err stop_scan(void *arg, const struct wal_frame *frame)
{
    (void)arg;
    (void)frame;
    return ERR_AGAIN;
}

/* Returns the first log position (LSN) in the open files. It can be higher than the first
 * LSN that the node reported, if the node has removed an old segment since. */
static uint64_t first_open_lsn(const struct history *h)
{
    struct wal_end end;

    wal_scan(h->disk, NULL, stop_scan, NULL, &end);
    return end.first;
}

/* Implements history_check_position() on files that are already open. */
static enum history_position locate_position(struct history *h, uint64_t first,
                                             uint64_t limit)
{
    enum history_position result = HISTORY_VALID;

    if (!h->has_position)
        return HISTORY_VALID;
    if (h->use_archive && h->at.lsn < first_open_lsn(h))
        history_archive_add(&h->host, h->disk, false);
    if ((!h->use_archive && h->at.lsn < first) || h->at.lsn < first_open_lsn(h))
        return HISTORY_RELEASED;
    if (limit != UINT64_MAX && h->at.lsn > limit)
        return HISTORY_OTHER_LOG;
    if (!h->validated)
        result = validate_position(h);
    h->validated = h->validated || result == HISTORY_VALID;
    return result;
}

enum history_position history_check_position(struct history *h, uint64_t first,
                                             uint64_t limit)
{
    enum history_position result;

    if (open_files(h) != ERR_OK)
        return HISTORY_UNREADABLE;
    result = locate_position(h, first, limit);
    close_files(h);
    return result;
}

static void report_released(const struct history *h)
{
    char when[CTL_TIME_SIZE] = "later";
    struct history_seek_index index = {0};

    if (read_index(h, &index) == ERR_OK && index.count > 0)
        ctl_format_clock(written_ms(&index.segments[0]) + 1, when);
    history_seek_clear(&index);
    history_host_error(
        &h->host,
        "the log no longer has this position: it is complete only from %s onward", when);
}

static enum err report_position(const struct history *h, enum history_position result)
{
    if (result == HISTORY_RELEASED)
        report_released(h);
    if (result == HISTORY_OTHER_LOG)
        history_host_error(&h->host,
                           "this position belongs to another log, not this node's");
    return result == HISTORY_VALID ? ERR_OK : ERR_NOT_FOUND;
}

/* ---- start position ---- */

/* Blocks up to the time `ms` are missing. If the requested range may include any, reports the
 * time from which the output is complete. */
static void report_gap(struct history *h, uint64_t ms)
{
    char when[CTL_TIME_SIZE], message[128 + CTL_TIME_SIZE];

    if (ms <= h->reported_gap_ms || (h->filter.has_since && ms < h->filter.since_ms))
        return;
    h->reported_gap_ms = ms;
    h->missing_until_ms = max_u64(h->missing_until_ms, ms);
    ctl_format_clock(ms + 1, when);
    snprintf(message, sizeof message,
             "output is complete from %s onward: the log no longer has all older %s",
             when, h->all_blocks || h->filter.notes != NULL ? "changes" : "counts");
    h->host.report(h->host.arg, HISTORY_PROBLEM_GAP, message);
    h->incomplete = h->incomplete || h->filter.has_since;
}

/* Reports the gap before the oldest segment, if there is one. */
static void report_missing(struct history *h, const struct history_seek_index *index)
{
    const uint64_t lsn =
        index->count > 0 ? index->segments[0].mark.lsn : first_open_lsn(h);
    const uint64_t ms = index->count > 0 ? written_ms(&index->segments[0]) : 0;

    if (lsn > WAL_SEGMENT_HEADER)
        report_gap(h, ms != 0 ? ms : clock_wall_ms());
}

/* Returns the time of the oldest blocks that must be read. */
static uint64_t seek_ms(const struct history *h)
{
    if (h->all_blocks)
        return h->blocks_since_ms;
    return h->filter.has_since ? h->filter.since_ms : 0;
}

/* Builds the index of log segments, adding old ones (.old files and the archive) if the
 * live log does not reach back far enough for the query. */
static enum err index_for_query(struct history *h, struct history_seek_index *index)
{
    enum err err = read_index(h, index);

    if (err != ERR_OK || !h->use_archive ||
        (h->max_segments > 0 && h->max_segments < index->count && !h->all_blocks) ||
        history_seek_covers(index, seek_ms(h)))
        return err;
    if (history_archive_add(&h->host, h->disk, h->missing_reported) !=
        HISTORY_ARCHIVE_COMPLETE)
        h->incomplete = true;
    err = read_index(h, index);
    if (err == ERR_OK && !h->missing_reported &&
        (h->filter.has_since || h->max_segments == 0))
        report_missing(h, index);
    h->missing_reported = true;
    return err;
}

/* Sets h->at to the first segment that can hold a matching count, and h->until_lsn to
 * where matching counts end, if that is known. */
static enum err seek_start(struct history *h, uint64_t limit)
{
    struct history_seek_index index = {0};
    enum err err = index_for_query(h, &index);
    size_t first, last, count, end, i;
    bool skips;

    h->has_older = false;
    coverage_clear(&h->coverage);
    if (err == ERR_OK && index.count > 0) {
        first = history_seek_since(&index, seek_ms(h));
        last = last_safe_start(h, &index, limit - 1);
        count = history_seek_lsn(&index, limit - 1) + 1;
        i = h->max_segments > 0 && h->max_segments < count ? count - h->max_segments : 0;
        if (i < first)
            i = first;
        if (i > last)
            i = last;
        h->has_older = i > first;
        h->log_start_ms = written_ms(&index.segments[0]);
        h->coverage.from_start = index.segments[i].mark.lsn <= WAL_SEGMENT_HEADER;
        /* If the live log covers the query, the index lacks the old segments. */
        skips =
            !h->coverage.from_start && (i > 0 || history_seek_covers(&index, seek_ms(h)));
        h->skipped_until_ms = skips ? written_ms(&index.segments[i]) : 0;
        end = h->filter.has_until && !h->all_blocks
                  ? history_seek_until(&index, h->filter.until_ms)
                  : index.count;
        h->until_lsn = end < index.count && end > i ? index.segments[end].mark.lsn : 0;
        if (i > 0) {
            h->at = index.segments[i].mark;
            h->has_position = h->validated = true;
        }
    }
    history_seek_clear(&index);
    return err;
}

/* Recovers from a read error in an old log segment (a .old file or an archived one) by
 * skipping the rest of that segment. Returns true if reading can continue at *from. */
static bool skip_damaged_segment(struct history_scan *r, const struct wal_end *end,
                                 struct wal_mark *from)
{
    struct history *h = r->history;
    char file[DISK_NAME_MAX + 1];
    const char *dir = h->use_archive && !r->stopped
                          ? with_archive_find(h->disk, end->file, file)
                          : NULL;
    struct history_seek_index index = {0};
    size_t next = 0;

    if (dir != NULL && read_index(h, &index) == ERR_OK)
        next = history_seek_lsn(&index, r->read.lsn) + 1;
    if (next > 0 && next < index.count) {
        history_host_error(&h->host,
                           "%s/%s is unreadable from byte %" PRIu64
                           ": later counts in this file are missing",
                           dir, file, end->offset);
        h->incomplete = true;
        h->missing_until_ms =
            max_u64(h->missing_until_ms, written_ms(&index.segments[next]));
        coverage_clear(&h->coverage);
        r->read = *from = index.segments[next].mark;
    }
    next = next < index.count ? next : 0;
    history_seek_clear(&index);
    return next > 0;
}

static enum err scan_all(struct history_scan *r, const struct wal_mark *from)
{
    struct wal_mark next;
    struct wal_end end;
    enum err err;

    while ((err = wal_scan(r->history->disk, from, read_frame, r, &end)) == ERR_CORRUPT ||
           err == ERR_IO) {
        if (!skip_damaged_segment(r, &end, &next))
            break;
        from = &next;
    }
    return err == ERR_OK || err == ERR_AGAIN ? ERR_OK
                                             : report_read_error(r->history, err);
}

static enum err read_files(struct history_scan *r, uint64_t first)
{
    struct history *h = r->history;
    struct wal_mark from;
    enum err err = h->has_position ? ERR_OK : seek_start(h, r->limit);

    if (err == ERR_OK)
        err = report_position(h, locate_position(h, first, r->limit));
    if (h->until_lsn > 0 && h->until_lsn < r->limit)
        r->limit = h->until_lsn;
    r->read = from = h->at;
    if (err != ERR_OK || (h->has_position && h->at.lsn == r->limit))
        return err;
    /* The resume position need not be validated again to collect stream metadata: the
     * scan below sees the first block of every stream (chain of log blocks) that is still
     * unknown. */
    h->validated = true;
    err = scan_all(r, h->has_position ? &from : NULL);
    deliver_buffered(r, true);
    if (err == ERR_OK && h->use_archive) {
        if (r->read.lsn >= h->streams_lsn)
            coverage_check_ends(&h->coverage, &h->streams, clock_wall_ms());
        report_gap(h, h->coverage.gap_end_ms);
    }
    h->finals_pending = !r->stopped && r->lookup.first != NULL &&
                        r->lookup.first->after.lsn <= r->deliver_limit;
    /* Advance past any skipped blocks and non-block records after the last delivered
     * block. */
    if (!r->stopped && r->lookup.first == NULL && r->read.lsn > h->at.lsn)
        set_position(h, &r->read);
    number_lookup_clear(&r->lookup);
    return err;
}

enum err history_scan(struct history *h, const struct history_range *range,
                      history_fn *fn, void *arg)
{
    struct history_scan r = {
        .history = h,
        .fn = fn,
        .arg = arg,
        .limit = range->limit,
        .deliver_limit = range->deliver_limit != 0 ? range->deliver_limit : range->limit,
        .wait_for_finals = range->wait_for_finals};
    enum err err;

    h->finals_pending = false;
    if (r.limit == 0)
        return ERR_OK;
    err = open_files(h);
    if (err == ERR_OK)
        err = read_files(&r, range->first);
    if (!h->keep_files_open)
        close_files(h);
    h->keep_files_open = false;
    return err;
}
