/* replica/history/reader/reader_dates.c: Skips the files that the date index (log/date_index.h) rules out.
 *
 * The segments that remain form runs. The snapshot shows one run at a time, so that the cost of a
 * query does not grow with the segments between them. Whatever the index lacks is read. */
#include "replica/history/reader/reader_internal.h"

#include <inttypes.h>

#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "replica/engine/log/read_with_archive.h"
#include "replica/history/reader/archived_segments.h"

/* ---- which files are needed ---- */

enum relevance { NEEDED, OLDER, NEWER };

/* A file from before the phone's first record is OLDER, whatever its dates. */
static enum relevance relevance_of(const struct history *h,
                                   const struct date_range *dates, bool precedes_phone)
{
    if ((dates->flags & DATES_HAVE_GAPS) != 0)
        return NEEDED;
    if (precedes_phone || history_precedes(dates->newest_ms, h->span.since_ms))
        return OLDER;
    if ((dates->flags & DATES_HAVE_REVISIONS) != 0 && h->plan.needs_revisions)
        return NEEDED;
    return history_precedes(h->span.until_ms, dates->oldest_ms) ? NEWER : NEEDED;
}

static uint64_t number_of(const struct history *h, size_t i)
{
    return h->dates.first_number + i;
}

/* Only the first block of a stream names its node. */
static bool knows_streams(const struct history *h, const struct dated_segment *segment)
{
    for (size_t i = 0; segment->end.lsn > h->table.lsn && i < segment->streams; i++) {
        const struct dated_stream *s = &h->dates.stream[segment->first_stream + i];

        if (streams_find(&h->table.streams, &s->first.position.stream) == NULL)
            return false;
    }
    return true;
}

static enum relevance segment_relevance(const struct history *h, size_t i)
{
    const struct dated_segment *segment = &h->dates.segment[i];

    return segment->end.lsn > h->plan.limit_lsn || !knows_streams(h, segment)
               ? NEEDED
               : relevance_of(h, &segment->dates,
                              number_of(h, i) < h->plan.phone_segment);
}

/* Returns the index after the run that begins with segment i. It ends before `limit` at the latest. */
static size_t end_of_run(const struct history *h, size_t i, size_t limit)
{
    while (++i < limit && segment_relevance(h, i) == NEEDED)
        ;
    return i;
}

static void note_skip(struct history *h, const struct date_range *dates,
                      enum relevance relevance)
{
    h->extent.holes++;
    if (relevance == NEWER) {
        h->extent.has_newer = h->extent.is_beyond = true;
    } else {
        h->extent.skipped = true;
        h->extent.start_ms = max_u64(h->extent.start_ms, dates->newest_ms);
    }
}

bool reader_skips_chunk(struct history *h, const struct chunk *chunk)
{
    const struct dated_chunk *dated =
        h->plan.is_active ? date_index_find_chunk(&h->dates, chunk->check) : NULL;
    const enum relevance relevance =
        dated != NULL ? relevance_of(h, &dated->dates, h->plan.phone_segment > 0)
                      : NEEDED;

    if (relevance == NEEDED)
        return false;
    if (chunk->blocks.count > 0)
        h->extent.first_ms = min_u64(h->extent.first_ms, dated->dates.oldest_ms);
    note_skip(h, &dated->dates, relevance);
    return true;
}

/* ---- what the snapshot shows ---- */

/* Makes the log end before segment `end` of the index, or with the live log if the index ends there. It
 * then has segment end - 1, unless that is missing or damaged and this returns false. */
static bool show_before(struct history *h, size_t end)
{
    const struct history_host *host = &h->options.host;
    const uint64_t last = number_of(h, end - 1);

    h->plan.shown =
        end < h->dates.segments &&
                with_archive_end_at(h->disk, last + 1, h->dates.segment[end].begin)
            ? end
            : SIZE_MAX;
    if (h->plan.shown == SIZE_MAX)
        with_archive_end_live(h->disk);
    return with_archive_first(h->disk) <= last ||
           history_archive_extend(NULL, h->disk, 1) ||
           history_archive_extend(host, h->disk, 1);
}

static void show_live(struct history *h)
{
    if (h->plan.shown != SIZE_MAX)
        with_archive_end_live(h->disk);
    h->plan.shown = SIZE_MAX;
}

/* ---- the plan ---- */

static uint64_t find_phone(const struct history *h)
{
    const struct key_spellings *keys = h->options.phone;
    uint64_t segment = keys != NULL && keys->count > 0 ? UINT64_MAX : 0;

    for (size_t i = 0; segment > 0 && i < keys->count; i++) {
        const struct msg_text key = {keys->key[i].bytes, keys->key[i].len};

        segment = min_u64(segment, date_index_find_phone(&h->dates, key));
    }
    return segment;
}

static bool can_skip(const struct history *h)
{
    const bool has_start =
        h->span.since_ms > 0 || (h->options.phone != NULL && h->options.phone->count > 0);

    return h->options.use_archive &&
           (h->span.until_ms != UINT64_MAX || (has_start && h->span.max_segments == 0));
}

static bool load_dates(struct history *h)
{
    if (h->dates.segments == 0 && date_index_load(&h->dates, h->disk) == ERR_OK &&
        !date_index_matches(&h->dates, h->disk))
        date_index_clear(&h->dates);
    return h->dates.segments > 0;
}

void reader_plan(struct history *h, const struct history_range *range)
{
    size_t first = 0;

    show_live(h);
    h->plan = (struct reader_plan){
        .is_active = can_skip(h) && load_dates(h),
        .needs_revisions =
            !h->options.ignores_counters && stream_table_has_several_nodes(&h->table),
        .limit_lsn = range->deliver_limit != 0 ? range->deliver_limit : range->limit,
        .shown = SIZE_MAX};
    if (!h->plan.is_active)
        return;
    h->plan.phone_segment = find_phone(h);
    while (first < h->dates.segments &&
           history_precedes(h->dates.segment[first].dates.newest_ms, h->span.since_ms))
        first++;
    for (size_t i = first; i < h->dates.segments && !h->extent.has_newer; i++)
        h->extent.has_newer = segment_relevance(h, i) == NEWER;
    if (h->span.max_segments == 0 && first < h->dates.segments &&
        !show_before(h, end_of_run(h, first, h->dates.segments)))
        show_live(h);
}

void reader_plan_start(struct history *h, uint64_t lsn)
{
    struct reader_plan *plan = &h->plan;

    while (plan->next < h->dates.segments && h->dates.segment[plan->next].end.lsn <= lsn)
        plan->next++;
    plan->starts_undated = plan->is_active && lsn < h->dates.segment[0].begin.lsn;
}

/* ---- runs ---- */

/* Accounts for a segment as if its blocks had been read. Returns false if out of memory. */
static bool pass_segment(struct history *h, const struct dated_segment *segment,
                         struct reader_run *run)
{
    const uint64_t now_ms = clock_wall_ms();

    for (size_t i = 0; i < segment->streams; i++) {
        const struct dated_stream *s = &h->dates.stream[segment->first_stream + i];

        if (!coverage_add_blocks(&h->coverage, s->first, s->last))
            return false;
        reader_record_date(h, s->first.stamp_ms, now_ms);
        reader_record_date(h, s->last.stamp_ms, now_ms);
    }
    run->passed = run->from = segment->end;
    return true;
}

static void report_missing(struct history *h, size_t i)
{
    const uint64_t newest_ms = h->dates.segment[i].dates.newest_ms;

    if (history_precedes(newest_ms, h->span.since_ms))
        return;
    if (!h->extent.has_unreadable)
        history_host_error(
            &h->options.host,
            "the log's segment %016" PRIu64
            " may have counts of this range, but it is missing or damaged; run tallyctl verify for details",
            number_of(h, i));
    h->extent.has_unreadable = true;
    h->extent.missing_until_ms = max_u64(h->extent.missing_until_ms, newest_ms);
}

static bool is_shown(const struct history *h, size_t i)
{
    return i < h->plan.shown && number_of(h, i) >= with_archive_first(h->disk);
}

enum err reader_next_run(struct history *h, struct reader_run *run)
{
    struct reader_plan *plan = &h->plan;
    const size_t count = plan->is_active ? h->dates.segments : 0;

    *run = (struct reader_run){0};
    for (; plan->next < count && !plan->starts_undated; plan->next++) {
        const size_t i = plan->next;
        const enum relevance relevance = segment_relevance(h, i);

        if (relevance != NEEDED)
            note_skip(h, &h->dates.segment[i].dates, relevance);
        else if (is_shown(h, i) || show_before(h, i + 1))
            break;
        else
            report_missing(h, i);
        if (!pass_segment(h, &h->dates.segment[i], run))
            return ERR_MEMORY;
    }
    if (plan->next >= count) {
        show_live(h);
        return ERR_OK;
    }
    if (plan->has_begun || run->passed.lsn != 0)
        run->from = h->dates.segment[plan->next].begin;
    plan->has_begun = true;
    plan->starts_undated = false;
    plan->next = end_of_run(h, plan->next, (size_t)min_u64(count, plan->shown));
    if (plan->next < count)
        run->last = &h->dates.segment[plan->next - 1];
    return ERR_OK;
}
