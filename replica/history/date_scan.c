#include "replica/history/date_scan.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/array.h"
#include "common/base/minmax.h"
#include "common/request/call_details.h"
#include "common/request/msg_text.h"
#include "common/rules/quota_names.h"
#include "replica/engine/log/read_with_archive.h"
#include "replica/engine/log/segment_frames.h"
#include "replica/engine/log/skips.h"
#include "replica/history/call_set.h"
#include "replica/history/carried_event.h"
#include "replica/history/unmerged.h"

enum { ARCHIVE_TIMEOUT_S = 10, QUOTA_KEY_TAIL = 2 + ID_BYTES };

struct scanner {
    const struct date_scan *scan;
    struct date_index *index;
    struct disk *log;
    uint64_t number;         /* of the current segment; 0 for a fetched file */
    struct date_range dates; /* of the current file */
    uint64_t frame_lsn;      /* of the last frame that was read */
    struct op ops[BLOCK_OPS_MAX];
};

static const struct date_range no_dates = {.oldest_ms = UINT64_MAX};

/* ---- blocks ---- */

static void add_date(struct date_range *dates, uint64_t ms)
{
    dates->oldest_ms = min_u64(dates->oldest_ms, ms);
    dates->newest_ms = max_u64(dates->newest_ms, ms);
}

/* A count that is no report still replaces the lease of its call (call_set.h). Returns how long before
 * its block that call can have been answered. One that was booked by hand does not have its length. */
static uint64_t call_age_ms(struct msg_text name, struct msg_text tag)
{
    struct call_details call;

    if (call_details_parse(tag.bytes, tag.len, &call))
        return call.seconds * UINT64_C(1000);
    return msg_text_is(name, MINUTES_QUOTA) || msg_text_is(name, PREPAID_QUOTA)
               ? CALL_REPORT_KEPT_MS
               : 0;
}

static void add_quota_record(struct scanner *s, const struct op *op, uint64_t stamp_ms)
{
    struct msg_text name, key, tag;
    const struct quota_value value =
        quota_value_read_reason(op->text, op->text_len, &tag);
    struct event carried;

    note_op_split(op, &name, &key);
    if (key.len < QUOTA_KEY_TAIL || key.bytes[key.len - ID_BYTES - 1] != QUOTA_KEY_KIND)
        return;
    key.len -= QUOTA_KEY_TAIL;
    if (carried_event_read(op, &carried)) {
        add_date(&s->dates, carried.counted_ms);
    } else if (value.type == QUOTA_BARRIER && call_set_is_lease_key(key)) {
        add_date(&s->dates, (uint64_t)value.number);
        key = (struct msg_text){key.bytes + 1, (uint8_t)(key.len - 1)};
    } else if (quota_is_report(&value)) {
        add_date(&s->dates, value.answered_ms);
    } else if (!quota_is_marker(value.type) && value.since_s != 0 && value.amount > 0) {
        add_date(&s->dates, stamp_ms - min_u64(stamp_ms, call_age_ms(name, tag)));
    }
    date_index_add_phone(s->index, key, s->number);
}

static void add_note(struct scanner *s, const struct op *op)
{
    struct msg_text name, key;

    note_op_split(op, &name, &key);
    if (msg_text_is(name, UNMERGED_NOTE))
        s->dates.flags |= DATES_HAVE_GAPS;
    else if (msg_text_is(name, phone_note_names[PHONE_NOTE_STAY]) ||
             msg_text_is(name, phone_note_names[PHONE_NOTE_TERMS]))
        date_index_add_phone(s->index, key, s->number);
}

/* A reader must get to a block that cannot be decoded, in order to report it. */
static enum err add_block(void *arg, const struct wal_frame *frame)
{
    struct scanner *s = arg;
    struct block block;
    size_t count;

    if (block_decode_ops(frame->bytes, frame->len, &block, s->ops, &count) != ERR_OK) {
        s->dates.flags |= DATES_HAVE_GAPS;
        return ERR_OK;
    }
    add_date(&s->dates, block.stamp_ms);
    for (const struct op *op = s->ops; op < s->ops + count; op++) {
        if (op->component == COMPONENT_COUNTER || op->component == COMPONENT_VOTING)
            s->dates.flags |= op->kind != OP_ADD ? DATES_HAVE_REVISIONS : 0;
        else if (op->kind != OP_DROP && op->component == COMPONENT_LIMITS)
            add_quota_record(s, op, block.stamp_ms);
        else if (op->kind != OP_DROP && op->component == COMPONENT_NOTES)
            add_note(s, op);
    }
    return ERR_OK;
}

/* ---- segments ---- */

static struct dated_segment *last_segment(const struct date_index *index)
{
    return &index->segment[index->segments - 1];
}

static bool add_to_stream(struct date_index *index, struct block_head head)
{
    struct dated_segment *segment = last_segment(index);

    for (size_t i = index->streams; i-- > segment->first_stream;) {
        struct block_head *last = &index->stream[i].last;

        if (id_equal(&last->position.stream, &head.position.stream)) {
            if (head.position.number > last->position.number)
                *last = head;
            return true;
        }
    }
    if (!ARRAY_RESERVE(index->stream, index->streams, index->stream_capacity))
        return false;
    index->stream[index->streams++] = (struct dated_stream){head, head};
    segment->streams++;
    return true;
}

static enum err add_frame(void *arg, const struct wal_frame *frame)
{
    struct scanner *s = arg;
    struct block_head head;

    s->frame_lsn = frame->lsn;
    if (frame_is_adoption(frame))
        s->dates.flags |= DATES_HAVE_GAPS;
    if (frame->len > 0 && frame->bytes[0] >= BLOCK_OTHER_RECORDS)
        return ERR_OK;
    if (frame_peek_block(frame, &head) && !add_to_stream(s->index, head))
        return ERR_MEMORY;
    return add_block(s, frame);
}

static void drop_oldest(struct date_index *index, size_t count)
{
    index->first_number += count;
    index->segments -= count;
    memmove(index->segment, index->segment + count,
            index->segments * sizeof *index->segment);
}

/* Reads the rest of the segment s->number, which is the last of the index or follows it. The index
 * begins again after damage, so that readers find it. */
static enum err add_segment(struct scanner *s, uint64_t *next_lsn)
{
    struct date_index *index = s->index;
    struct segment_frames frames = {.number = s->number, .limit_lsn = s->scan->limit_lsn};
    struct dated_segment *segment;
    enum err err;

    if (index->segments == 0)
        index->first_number = s->number;
    if (s->number == index->first_number + index->segments) {
        if (!ARRAY_RESERVE(index->segment, index->segments, index->segment_capacity))
            return ERR_MEMORY;
        index->segment[index->segments++] =
            (struct dated_segment){.dates = no_dates, .first_stream = index->streams};
    }
    segment = last_segment(index);
    frames.from_lsn = segment->end.lsn;
    s->dates = segment->dates;
    err = segment_frames_read(s->log, &frames, add_frame, s);
    *next_lsn = frames.next_lsn;
    if (err == ERR_MEMORY) {
        index->segments = 0; /* It lacks a stream of the last frame. */
    } else if (frames.end.lsn != 0) {
        if (segment->begin.lsn == 0)
            segment->begin = frames.begin;
        segment->end = frames.end;
        segment->dates = s->dates;
        index->last_frame_lsn = s->frame_lsn;
        if (index->segments > 1 && segment[-1].end.check != segment->begin.check)
            drop_oldest(index, index->segments - 1);
    } else if (segment->begin.lsn == 0) {
        index->segments = err == ERR_OK ? 0 : index->segments - 1;
    }
    return err;
}

static enum err add_segments(struct scanner *s)
{
    struct date_index *index = s->index;
    uint64_t next_lsn = 0;
    enum err err = ERR_OK;

    s->number = index->segments > 0 ? index->first_number + index->segments - 1
                                    : with_archive_first(s->log);
    for (; err == ERR_OK && next_lsn < s->scan->limit_lsn; s->number++)
        err = atomic_load(&s->scan->cancelled) ? ERR_AGAIN : add_segment(s, &next_lsn);
    if (s->scan->archive == NULL && index->segments > 0 &&
        s->scan->oldest > index->first_number)
        drop_oldest(index, (size_t)min_u64(s->scan->oldest - index->first_number,
                                           index->segments - 1));
    return err;
}

/* ---- fetched files ---- */

/* A file that cannot be read gets no entry, so no reader skips it. */
static enum err add_chunk(struct scanner *s, const struct date_index *known,
                          const struct skip *skip, size_t i)
{
    const uint64_t check = skip->chunk[i].check;
    const struct dated_chunk *found = date_index_find_chunk(known, check);

    s->number = 0;
    s->dates = found != NULL ? found->dates : no_dates;
    if (date_index_find_chunk(s->index, check) != NULL ||
        (found == NULL && (atomic_load(&s->scan->cancelled) ||
                           skip_read_chunk(skip, i, s->log, add_block, s) != ERR_OK)))
        return ERR_OK;
    return date_index_add_chunk(s->index, (struct dated_chunk){check, s->dates})
               ? ERR_OK
               : ERR_MEMORY;
}

/* Lists the fetched files again, which drops those that have been deleted. */
static enum err add_chunks(struct scanner *s)
{
    struct date_index known = {.chunk = s->index->chunk, .chunks = s->index->chunks};
    struct skips skips = {0};
    enum err err = ERR_OK;

    s->index->chunk = NULL;
    s->index->chunks = s->index->chunk_capacity = 0;
    (void)skips_load(&skips, s->log);
    if (skips.count > 0 && s->scan->archive != NULL)
        with_archive_attach(s->log, s->scan->archive, ARCHIVE_TIMEOUT_S);
    for (size_t i = 0; i < skips.count; i++) {
        (void)skip_load_chain(&skips.skip[i], s->log);
        for (size_t j = 0; err == ERR_OK && j < skips.skip[i].chunks; j++)
            err = add_chunk(s, &known, &skips.skip[i], j);
    }
    skips_clear(&skips);
    date_index_clear(&known);
    return err;
}

/* ---- the whole index ---- */

/* The old segments are needed only if the index does not end in a live one. */
static enum err load_index(struct scanner *s, bool *is_new)
{
    *is_new = false;
    (void)date_index_load(s->index, s->log);
    if (date_index_matches(s->index, s->log))
        return ERR_OK;
    (void)with_archive_add(s->log, NULL, ARCHIVE_TIMEOUT_S);
    if (!date_index_matches(s->index, s->log) && with_archive_first(s->log) > 1 &&
        with_archive_add(s->log, s->scan->archive, ARCHIVE_TIMEOUT_S) != 0) {
        date_index_clear(s->index);
        return ERR_IO;
    }
    *is_new = !date_index_matches(s->index, s->log);
    if (*is_new)
        date_index_clear(s->index);
    return ERR_OK;
}

enum err date_scan_run(const struct date_scan *scan, const char *log,
                       struct date_index *index)
{
    struct scanner *s = malloc(sizeof *s);
    enum err err = s != NULL ? with_archive_open_unpinned(log, &s->log) : ERR_MEMORY;
    bool is_new;

    if (err == ERR_OK) {
        s->scan = scan;
        s->index = index;
        err = load_index(s, &is_new);
        if (scan->erases)
            date_index_drop_phones(index);
        if (err == ERR_OK)
            err = add_segments(s);
        if (err == ERR_OK && (is_new || scan->has_new_chunks))
            err = add_chunks(s);
        with_archive_close(s->log);
    }
    free(s);
    return err;
}
