#include "replica/ctl/lib/history/history.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "common/base/clock.h"
#include "replica/ctl/lib/history/archive.h"
#include "replica/ctl/lib/history/number_lookup.h"
#include "replica/ctl/lib/history/seek.h"
#include "replica/ctl/lib/interrupt.h"
#include "replica/dir/key.h"
#include "replica/log/with_archive.h"
#include "replica/node/checkpoint.h"
#include "replica/node/look.h"

/* ---- whose streams they are ---- */

/* The part of a checkpoint's state that says so stands ahead of the counters. It is believed unchecked: a name
 * that rotted is told wrong, and `verify` is for that. */
static enum err read_streams(const struct checkpoint_source *source, struct streams *to)
{
    enum { MOST = 64 << 20 }; /* bytes: some 300,000 streams */
    size_t len = source->bytes < MOST ? (size_t)source->bytes : MOST;
    uint8_t *bytes = malloc(len);
    struct reader r = reader_of(bytes, len);
    enum err err = bytes == NULL ? ERR_MEMORY : ERR_OK;

    if (err == ERR_OK)
        err = checkpoint_source_read(source, 0, bytes, len);
    if (err == ERR_OK) {
        read_bytes(&r, ID_BYTES); /* the cluster's */
        err = streams_decode(to, &r);
    }
    free(bytes);
    return err;
}

static enum err load_from(struct disk *disk, uint64_t number, struct streams *to,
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

/* Streams that began since an older checkpoint are in the log. */
static enum err load_streams(struct disk *disk, struct streams *to, uint64_t *lsn)
{
    uint64_t numbers[CHECKPOINT_KEPT + 1];
    size_t count;
    enum err err = checkpoint_list(disk, numbers, CHECKPOINT_KEPT + 1, &count);

    if (err != ERR_OK || count == 0)
        return err;
    err = ERR_IO;
    for (size_t i = 0; i < count && i < CHECKPOINT_KEPT + 1 && err == ERR_IO; i++)
        err = load_from(disk, numbers[i], to, lsn);
    return err;
}

/* What a stream's first block says. */
static bool see_stream(struct history *h, const struct block *block)
{
    return block->number != 1 || streams_find(&h->streams, &block->stream) != NULL ||
           streams_add(&h->streams, &block->stream, &block->origin, false) != NULL;
}

enum ctl_exit history_open(struct history *h)
{
    struct disk *disk;
    enum err err = look_disk_open("log", &disk);

    if (err != ERR_OK)
        return CTL_NOT_FINE;
    err = load_streams(disk, &h->streams, &h->streams_lsn);
    look_disk_close(disk);
    if (err == ERR_OK)
        return CTL_FINE;
    if (err == ERR_MEMORY || err == ERR_IO) {
        ctl_complain("no checkpoint can be read: %s", err_name(err));
        return CTL_NOT_FINE;
    }
    /* The log may say all the same; what it does not is left out. */
    ctl_complain("the newest checkpoint is damaged: some nodes' names may be missing; "
                 "tallyctl verify tells more");
    streams_clear(&h->streams);
    return CTL_FINE;
}

static enum ctl_exit open_files(struct history *h)
{
    return h->disk != NULL || disk_past_open("log", &h->disk) == ERR_OK ? CTL_FINE
                                                                        : CTL_NOT_FINE;
}

static void close_files(struct history *h)
{
    if (h->disk != NULL)
        disk_past_close(h->disk);
    h->disk = NULL;
}

void history_close(struct history *h)
{
    close_files(h);
    streams_clear(&h->streams);
}

enum ctl_exit history_end(const struct history *h, enum ctl_exit code)
{
    return code == CTL_FINE && h->lacks ? CTL_INCOMPLETE : code;
}

/* ---- reading ---- */

enum {
    NOTE_MS = 3000, /* a count may get its FINAL number for so long, like its caller */
    NOTE_LOOK_MS = 100, /* between two looks whether it has */
};

struct reading {
    struct history *history;
    history_fn *fn;
    void *arg;
    uint64_t limit;           /* read up to this LSN */
    uint64_t last;            /* give on the blocks up to this one */
    bool patient;             /* leave a fresh block that lacks numbers */
    struct wal_mark read;     /* up to here; blocks before it may still be held */
    struct numbered numbered; /* with history->finals only */
    bool over;                /* fn has had enough */
    bool midway;              /* and there are more counts in the block */
};

static const int64_t *final_of(const struct numbered_count *numbers, size_t place)
{
    return numbers != NULL && numbers[place].known ? &numbers[place].number : NULL;
}

/* The counts of a block that are meant. Each is given away when the next is known, or none: the last one is told
 * apart. numbers: of each op, or NULL. */
static bool give_counts(struct reading *r, struct history_count *count,
                        const struct numbered_count *numbers)
{
    struct block_cursor cursor = block_ops(count->block);
    struct op op, held;
    uint64_t found = 0;

    for (size_t place = 0; block_next_op(&cursor, &op); place++) {
        if (!history_op_meant(&r->history->filter, &op))
            continue;
        if (found > 0) {
            count->op = &held;
            count->index = found - 1;
            if (!r->fn(r->arg, count))
                return false;
        }
        held = op;
        if (op.kind == OP_REPEATED)
            held.text_len = 0; /* It is no tag. */
        count->final = final_of(numbers, place);
        found++;
    }
    if (found == 0)
        return true;
    count->op = &held;
    count->index = found - 1;
    count->last = true;
    return r->fn(r->arg, count);
}

static void go_on_behind(struct history *h, const struct wal_mark *place)
{
    h->at = *place;
    h->begun = true;
}

static void give_block(struct reading *r, struct history_count *count,
                       const struct numbered_count *numbers)
{
    struct history *h = r->history;

    count->stream = streams_find(&h->streams, &count->block->stream);
    if (history_block_meant(&h->filter, count->block, count->stream) &&
        !give_counts(r, count, numbers)) {
        r->over = true;
        r->midway = !count->last;
    }
    if (!r->midway)
        go_on_behind(h, &count->after);
}

static enum err read_block(struct reading *r, const struct wal_frame *frame,
                           const struct wal_mark *after)
{
    struct block block;
    struct history_count count = {.block = &block, .before = r->read, .after = *after};
    enum err err = block_decode(frame->bytes, frame->len, &crypto_real, &block);

    if (err == ERR_OK && !see_stream(r->history, &block))
        err = ERR_MEMORY;
    if (err == ERR_OK)
        give_block(r, &count, NULL);
    return err;
}

/* True if the node may still get numbers for the block's counts, because their callers wait, too. */
static bool is_fresh(const struct block *block)
{
    uint64_t now_ms = clock_wall_ms();

    return block->stamp_ms + NOTE_MS > now_ms && block->stamp_ms < now_ms + NOTE_MS;
}

/* Returns the oldest block that is held, if it can be given on. At the end of the log, only a fresh one waits. */
static const struct numbered_block *next_held(const struct reading *r, bool end)
{
    const struct numbered_block *held = r->numbered.first;

    if (r->over || held == NULL || held->after.lsn > r->last)
        return NULL;
    if (numbered_ready(&r->numbered) != NULL)
        return held;
    return end && !(r->patient && is_fresh(&held->block)) ? held : NULL;
}

static void give_held(struct reading *r, bool end)
{
    const struct numbered_block *held;

    while ((held = next_held(r, end)) != NULL) {
        struct history_count count = {
            .block = &held->block, .before = held->before, .after = held->after};

        give_block(r, &count, held->numbers);
        numbered_drop(&r->numbered);
    }
}

static enum err hold_block(struct reading *r, const struct wal_frame *frame,
                           const struct wal_mark *after)
{
    struct history *h = r->history;
    struct numbered_block *held;
    enum err err = numbered_take(&r->numbered, frame->bytes, frame->len, &held);

    if (err != ERR_OK)
        return err;
    held->before = r->read;
    held->after = *after;
    if (!see_stream(h, &held->block) || !numbered_read(&r->numbered, held, &h->streams))
        return ERR_MEMORY;
    give_held(r, false);
    return ERR_OK;
}

/* True if nothing in the block is meant, nor says anything about other blocks. To see that takes a tenth of the time that reading it does. */
static bool is_skipped(const struct reading *r, const struct wal_frame *frame)
{
    const struct history_filter *f = &r->history->filter;
    struct block_head head;

    return (f->from || f->to) && block_peek_head(frame->bytes, frame->len, &head) &&
           head.position.number > 1 && (head.epoch == 0 || !r->history->finals) &&
           !history_time_meant(f, head.stamp_ms);
}

static enum err read_frame(void *arg, const struct wal_frame *frame)
{
    struct reading *r = arg;
    struct wal_mark after = {.lsn = frame->lsn + WAL_FRAME_HEADER + frame->len,
                             .check = frame->check};
    bool block = frame->len == 0 || frame->bytes[0] < BLOCK_OTHER_RECORDS;
    enum err err = ERR_OK;

    if (block && !is_skipped(r, frame))
        err = r->history->finals ? hold_block(r, frame, &after)
                                 : read_block(r, frame, &after);
    if (err != ERR_OK) {
        if (err != ERR_MEMORY)
            ctl_complain("the block at byte %" PRIu64 " of the log: %s", frame->lsn,
                         err_name(err));
        return err;
    }
    r->read = after;
    /* Behind the limit a frame may be half written, which must not look like damage. */
    return r->over || after.lsn >= r->limit ? ERR_AGAIN : ERR_OK;
}

void history_limit_of(const json_t *status, uint64_t *first, uint64_t *limit)
{
    const json_t *log = json_object_get(status, "log");

    *first = json_get_unsigned(log, "first");
    *limit = json_get_unsigned(log, "end");
    if (*limit <= *first + WAL_SEGMENT_HEADER)
        *limit = 0;
}

enum ctl_exit history_limit(struct ctl *ctl, uint64_t *first, uint64_t *limit)
{
    json_t *status;
    enum ctl_exit code;

    *first = 0;
    *limit = UINT64_MAX;
    if (!ctl->node.running)
        return CTL_FINE;
    code = ctl_request(ctl, ctl_plain_request("status"), &status);
    if (code != CTL_FINE)
        return code;
    history_limit_of(status, first, limit);
    json_decref(status);
    return CTL_FINE;
}

static enum ctl_exit tell_unread(enum err err)
{
    ctl_complain("the log cannot be read to its end: %s; tallyctl fsck tells more",
                 err_name(err));
    return CTL_NOT_FINE;
}

/* In the files that are open. */
static enum ctl_exit scan(struct history *h, const struct wal_mark *from,
                          wal_frame_fn *fn, void *arg)
{
    struct wal_end end;
    enum err err = wal_scan(h->disk, from, fn, arg, &end);

    return err == ERR_OK || err == ERR_AGAIN ? CTL_FINE : tell_unread(err);
}

/* What goes before the place where reading is to begin. */
struct learning {
    struct history *history;
    bool any;      /* there is something before it */
    bool found;    /* a frame ends there, or the first one kept begins */
    bool released; /* what began there is no more */
};

static enum err learn_frame(void *arg, const struct wal_frame *frame)
{
    struct learning *l = arg;
    const struct wal_mark *at = &l->history->at;
    uint64_t after = frame->lsn + WAL_FRAME_HEADER + frame->len;
    struct position position;
    struct block block;
    enum err err = ERR_OK;

    if (after > at->lsn) {
        l->found = l->found || (!l->any && frame->lsn == at->lsn);
        l->released = !l->any && frame->lsn > at->lsn;
        return ERR_AGAIN;
    }
    l->any = true;
    l->found = after == at->lsn && frame->check == at->check;
    if (block_peek(frame->bytes, frame->len, &position) && position.number == 1) {
        err = block_decode(frame->bytes, frame->len, &crypto_real, &block);
        if (err == ERR_OK && !see_stream(l->history, &block))
            err = ERR_MEMORY;
    }
    return err == ERR_OK && after == at->lsn ? ERR_AGAIN : err;
}

/* When what stands before the segment was written, at the latest. A node that counts nothing itself can only guess it. */
static uint64_t written_ms(const struct history_begin *begin)
{
    return begin->ms != UINT64_MAX ? begin->ms : begin->seen_ms;
}

/* Returns CTL_NOT_FINE after telling why. */
static enum ctl_exit look_at_begins(const struct history *h, struct history_begins *b)
{
    struct key_pair own = {0};
    bool known = key_read(false, &own) == ERR_OK;
    enum err err;

    sodium_memzero(own.secret, sizeof own.secret);
    err = history_begins_read(b, h->disk, &h->streams, known ? &own.public : NULL);
    return err == ERR_OK ? CTL_FINE : tell_unread(err);
}

/* The last segment from which on the log says of all streams how they began, unless the checkpoint does. */
static size_t last_known(const struct history *h, const struct history_begins *b,
                         uint64_t lsn)
{
    return history_begins_at(b, lsn < h->streams_lsn ? lsn : h->streams_lsn);
}

/* A place that somebody names: whose streams began before it, and whether it is one of this log. */
static enum history_place learn(struct history *h)
{
    struct learning l = {.history = h};
    struct history_begins b = {0};
    struct wal_mark from = {0};
    enum ctl_exit code = look_at_begins(h, &b);
    size_t i = last_known(h, &b, h->at.lsn);

    if (i > 0)
        from = b.list[i].mark;
    history_begins_clear(&b);
    if (i > 0 && from.lsn == h->at.lsn)
        return from.check == h->at.check ? HISTORY_HERE : HISTORY_ELSEWHERE;
    if (code != CTL_FINE || scan(h, i > 0 ? &from : NULL, learn_frame, &l) != CTL_FINE)
        return HISTORY_UNREAD;
    if (l.found)
        return HISTORY_HERE;
    return l.released ? HISTORY_RELEASED : HISTORY_ELSEWHERE;
}

static enum err stop(void *arg, const struct wal_frame *frame)
{
    (void)arg;
    (void)frame;
    return ERR_AGAIN;
}

/* The files that are open may begin later than the node has said. */
static uint64_t first_of_files(const struct history *h)
{
    struct wal_end end;

    wal_scan(h->disk, NULL, stop, NULL, &end);
    return end.first;
}

/* As history_where(), in the files that are open. */
static enum history_place where(struct history *h, uint64_t first, uint64_t limit)
{
    enum history_place place = HISTORY_HERE;

    if (!h->begun)
        return HISTORY_HERE;
    if (h->past && h->at.lsn < first_of_files(h))
        past_add(h->ctl, h->disk, false);
    if ((!h->past && h->at.lsn < first) || h->at.lsn < first_of_files(h))
        return HISTORY_RELEASED;
    if (limit != UINT64_MAX && h->at.lsn > limit)
        return HISTORY_ELSEWHERE;
    if (!h->learned)
        place = learn(h);
    h->learned = h->learned || place == HISTORY_HERE;
    return place;
}

enum history_place history_where(struct history *h, uint64_t first, uint64_t limit)
{
    enum history_place place;

    if (open_files(h) != CTL_FINE)
        return HISTORY_UNREAD;
    place = where(h, first, limit);
    close_files(h);
    return place;
}

static void tell_released(const struct history *h)
{
    char when[CTL_TIME_SIZE] = "later";
    struct history_begins b = {0};

    if (look_at_begins(h, &b) == CTL_FINE && b.count > 0)
        ctl_format_clock(written_ms(&b.list[0]) + 1, when);
    history_begins_clear(&b);
    ctl_complain("the log no longer has this position: it was released, and the log is "
                 "complete from %s on",
                 when);
}

static enum ctl_exit tell_where(const struct history *h, enum history_place place)
{
    if (place == HISTORY_RELEASED)
        tell_released(h);
    if (place == HISTORY_ELSEWHERE)
        ctl_complain("this position belongs to another log, not to that of this node");
    return place == HISTORY_HERE ? CTL_FINE : CTL_NOT_FINE;
}

/* ---- where to begin ---- */

/* Tell from when on the log has all that was asked for. */
static void tell_missing(struct history *h, const struct history_begin *first)
{
    char when[CTL_TIME_SIZE];
    uint64_t ms = written_ms(first);

    if (first->mark.lsn <= WAL_SEGMENT_HEADER ||
        (h->filter.from && ms < h->filter.since_ms))
        return;
    ctl_format_clock(ms + 1, when);
    ctl_complain("this is complete from %s on: the log no longer has all older counts",
                 when);
    h->lacks = h->lacks || h->filter.from;
}

/* Add the archive if the log's own folder does not reach back to what was asked for. */
static enum ctl_exit reach_back(struct history *h, struct history_begins *b)
{
    enum ctl_exit code = look_at_begins(h, b);

    if (code != CTL_FINE || !h->past || (h->recent > 0 && h->recent < b->count) ||
        history_begins_reach(b, h->filter.from ? h->filter.since_ms : 0))
        return code;
    if (past_add(h->ctl, h->disk, h->told) != PAST_WHOLE)
        h->lacks = true;
    code = look_at_begins(h, b);
    if (code == CTL_FINE && b->count > 0 && !h->told &&
        (h->filter.from || h->recent == 0))
        tell_missing(h, &b->list[0]);
    h->told = true;
    return code;
}

/* Stand where the first count may be that was asked for. */
static enum ctl_exit begin(struct history *h, uint64_t limit)
{
    struct history_begins b = {0};
    enum ctl_exit code = reach_back(h, &b);
    size_t first, last, end, i;

    h->cut = false;
    if (code == CTL_FINE && b.count > 0) {
        first = h->filter.from ? history_begins_since(&b, h->filter.since_ms) : 0;
        last = last_known(h, &b, limit - 1);
        i = h->recent > 0 && h->recent < b.count ? b.count - h->recent : 0;
        if (i < first)
            i = first;
        if (i > last)
            i = last;
        h->cut = i > first;
        end = h->filter.to ? history_begins_until(&b, h->filter.until_ms) : b.count;
        h->until_lsn = end < b.count && end > i ? b.list[end].mark.lsn : 0;
        if (i > 0) {
            h->at = b.list[i].mark;
            h->begun = h->learned = true;
        }
    }
    history_begins_clear(&b);
    return code;
}

/* The archive has a file that cannot be read from here on. Returns true if the log goes on behind it, at *from. */
static bool pass_damage(struct reading *r, const struct wal_end *end,
                        struct wal_mark *from)
{
    struct history *h = r->history;
    char file[DISK_NAME_MAX + 1];
    const char *folder =
        h->past && !r->over ? disk_past_find(h->disk, end->file, file) : NULL;
    struct history_begins b = {0};
    size_t next = 0;

    if (folder != NULL && look_at_begins(h, &b) == CTL_FINE)
        next = history_begins_at(&b, r->read.lsn) + 1;
    if (next > 0 && next < b.count) {
        ctl_complain("%s/%s cannot be read from byte %" PRIu64
                     " on: the counts behind it in this file are missing",
                     folder, file, end->offset);
        h->lacks = true;
        r->read = *from = b.list[next].mark;
    }
    next = next < b.count ? next : 0;
    history_begins_clear(&b);
    return next > 0;
}

static enum ctl_exit scan_all(struct reading *r, const struct wal_mark *from)
{
    struct wal_mark next;
    struct wal_end end;
    enum err err;

    while ((err = wal_scan(r->history->disk, from, read_frame, r, &end)) == ERR_CORRUPT ||
           err == ERR_IO) {
        if (!pass_damage(r, &end, &next))
            break;
        from = &next;
    }
    return err == ERR_OK || err == ERR_AGAIN ? CTL_FINE : tell_unread(err);
}

static enum ctl_exit read_files(struct reading *r, uint64_t first)
{
    struct history *h = r->history;
    struct wal_mark from;
    enum ctl_exit code = h->begun ? CTL_FINE : begin(h, r->limit);

    if (code == CTL_FINE)
        code = tell_where(h, where(h, first, r->limit));
    if (h->until_lsn > 0 && h->until_lsn < r->limit)
        r->limit = h->until_lsn;
    r->read = from = h->at;
    if (code != CTL_FINE || (h->begun && h->at.lsn == r->limit))
        return code;
    /* What is read from its beginning teaches all there is to know. */
    h->learned = true;
    code = scan_all(r, h->begun ? &from : NULL);
    give_held(r, true);
    h->awaits =
        !r->over && r->numbered.first != NULL && r->numbered.first->after.lsn <= r->last;
    /* Behind the last block there may be other records. */
    if (!r->over && r->numbered.first == NULL && r->read.lsn > h->at.lsn)
        go_on_behind(h, &r->read);
    numbered_clear(&r->numbered);
    return code;
}

static enum ctl_exit read_log(struct reading *r, uint64_t first)
{
    struct history *h = r->history;
    enum ctl_exit code;

    h->awaits = false;
    if (r->limit == 0)
        return CTL_FINE;
    code = open_files(h);
    if (code == CTL_FINE)
        code = read_files(r, first);
    if (!h->reads_twice)
        close_files(h);
    h->reads_twice = false;
    return code;
}

enum ctl_exit history_read_to(struct history *h, uint64_t first, uint64_t limit,
                              history_fn *fn, void *arg)
{
    struct reading r = {
        .history = h, .fn = fn, .arg = arg, .limit = limit, .last = limit};

    return read_log(&r, first);
}

/* The notes about the last counts may stand behind the end of now. */
enum ctl_exit history_read(struct history *h, history_fn *fn, void *arg)
{
    uint64_t first, limit, last;
    enum ctl_exit code = history_limit(h->ctl, &first, &limit);

    last = limit;
    while (code == CTL_FINE) {
        struct reading r = {.history = h,
                            .fn = fn,
                            .arg = arg,
                            .limit = limit,
                            .last = last,
                            .patient = h->ctl->node.running};

        code = read_log(&r, first);
        if (code != CTL_FINE || !h->awaits || interrupt_seen())
            return code;
        poll(NULL, 0, NOTE_LOOK_MS);
        code = history_limit(h->ctl, &first, &limit);
    }
    return code;
}

/* ---- for people and programs ---- */

void history_place_format(const struct wal_mark *mark, char out[HISTORY_PLACE_SIZE])
{
    snprintf(out, HISTORY_PLACE_SIZE, "%" PRIx64 "-%016" PRIx64, mark->lsn, mark->check);
}

bool history_place_read(const char *text, struct wal_mark *mark)
{
    static const char digits[] = "0123456789abcdef";
    size_t lsn = strspn(text, digits);

    if (lsn == 0 || lsn > 16 || text[lsn] != '-' ||
        strspn(text + lsn + 1, digits) != 16 || text[lsn + 17] != '\0')
        return false;
    mark->lsn = strtoull(text, NULL, 16);
    mark->check = strtoull(text + lsn + 1, NULL, 16);
    return true;
}

void history_place_tell(const struct wal_mark *mark)
{
    char place[HISTORY_PLACE_SIZE];

    history_place_format(mark, place);
    ctl_complain("to go on from here: --from %s", place);
}
