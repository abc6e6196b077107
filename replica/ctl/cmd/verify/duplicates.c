#include "replica/ctl/cmd/verify/duplicates.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/oom.h"
#include "replica/ctl/cmd/verify/number_ranges.h"
#include "replica/engine/block/block.h"
#include "replica/engine/block/streams.h"
#include "replica/engine/log/wal.h"
#include "replica/engine/tables/number_assignments.h"

struct counter {
    /* zero-padded, because the whole array is the hash key */
    char name[NAME_MAX_BYTES + 1];
    uint64_t id;
    UT_hash_handle hh;
};

struct scan {
    /* Called for each operation in a log block, unless the block's format is too old to
     * record numbers issued through etcd. */
    void (*on_op)(struct scan *scan, const struct block *block, const struct op *op);
    /* Called where the log records the install of a peer's snapshot; `after` is the
     * position just past that record. Returns false to stop the scan. */
    bool (*on_snapshot)(struct scan *scan, const struct wal_mark *after);
    struct duplicates *report;
    uint64_t limit;
    /* log position from which numbers are compared; LSN 0 for the whole log */
    struct wal_mark begin;
    /* the counter values issued to callers since the log position `begin` */
    struct ranges issued;
    struct counter *counters;
};

/* ---- log scan ---- */

static enum err scan_block(struct scan *scan, const struct wal_frame *frame)
{
    struct block_cursor cursor;
    struct block block;
    struct op op;
    enum err err = block_decode(frame->bytes, frame->len, &crypto_real, &block);

    if (err != ERR_OK)
        return err;
    cursor = block_ops(&block);
    while (block_next_op(&cursor, &op))
        scan->on_op(scan, &block, &op);
    return ERR_OK;
}

static enum err scan_frame(void *arg, const struct wal_frame *frame)
{
    struct scan *scan = arg;
    const struct wal_mark after = {frame->lsn + WAL_FRAME_HEADER + frame->len,
                                   frame->check};
    uint8_t kind = frame->len > 0 ? frame->bytes[0] : 0;
    enum err err = ERR_OK;

    if (kind == BLOCK_ADOPTED && !scan->on_snapshot(scan, &after))
        return ERR_AGAIN;
    /* Skip blocks in older formats: they cannot record which numbers were issued through
     * etcd. */
    if (kind > BLOCK_FORMAT_PLAIN && kind < BLOCK_OTHER_RECORDS)
        err = scan_block(scan, frame);
    return err == ERR_OK && after.lsn >= scan->limit ? ERR_AGAIN : err;
}

static enum err read_log(struct disk *disk, struct scan *scan)
{
    struct wal_end end;
    enum err err =
        wal_scan(disk, scan->begin.lsn > 0 ? &scan->begin : NULL, scan_frame, scan, &end);

    return err == ERR_AGAIN ? ERR_OK : err;
}

/* ---- claims ---- */

/* The change of a counter's total in one claim (an etcd transaction that reserves numbers
 * for a batch of counts). */
struct move {
    int64_t from, to;
};

/* Saturating subtraction. Only values from a log record that no correct node would write
 * can overflow. */
static int64_t saturating_sub(int64_t a, int64_t b)
{
    int64_t result;

    if (!__builtin_sub_overflow(a, b, &result))
        return result;
    return b > 0 ? INT64_MIN : INT64_MAX;
}

/* If the log operation records the numbers that etcd gave to a batch of counts, returns
 * the counter's total before and after that batch. For any other operation, `from` equals
 * `to`. */
static struct move move_of(const struct op *op)
{
    struct assignment assignment;

    if ((op->kind != OP_NUMBERED && op->kind != OP_UNNUMBERED) ||
        assignment_read(&op->id, op->value, op->text, op->text_len, &assignment) !=
            ERR_OK)
        return (struct move){0};
    if (op->kind == OP_NUMBERED)
        return (struct move){saturating_sub(assignment.last, assignment.amount),
                             assignment.last};
    /* The record covers counts that never got numbers from etcd, so they issued none. A
     * negative sum lowered the counter and freed numbers for reuse; it is unknown which,
     * so treat all numbers as freed. */
    return assignment.amount < 0 ? (struct move){INT64_MAX, INT64_MIN} : (struct move){0};
}

/* ---- pass 1: finding a duplicate number ---- */

static struct counter *find_or_add_counter(struct scan *scan, const struct op *op)
{
    char name[NAME_MAX_BYTES + 1] = "";
    struct counter *counter;

    memcpy(name, op->key, op->key_len);
    HASH_FIND(hh, scan->counters, name, sizeof name, counter);
    if (counter != NULL)
        return counter;
    counter = oom_checked(calloc(1, sizeof *counter));
    memcpy(counter->name, name, sizeof name);
    counter->id = HASH_COUNT(scan->counters);
    HASH_ADD(hh, scan->counters, name, sizeof counter->name, counter);
    oom_check(counter->hh.tbl != NULL);
    return counter;
}

static void add_move(struct scan *scan, const struct block *block, const struct op *op)
{
    const struct move move = move_of(op);

    (void)block;
    if (op_is_count(op) && op->value < 0)
        scan->report->taken_back += (uint64_t)-op->value;
    if (move.from == move.to)
        return;
    if (move.from < move.to)
        scan->report->checked += (uint64_t)move.to - (uint64_t)move.from;
    ranges_add(&scan->issued, find_or_add_counter(scan, op)->id, move.from, move.to);
}

/* Returns true if a counter issued the same number twice since the log position
 * scan->begin, and records that number in the report. */
static bool find_duplicate(struct scan *scan)
{
    struct duplicates *report = scan->report;
    uint64_t id;

    report->found = ranges_find_duplicate(&scan->issued, &id, &report->number);
    for (const struct counter *c = scan->counters; c != NULL && report->found;
         c = c->hh.next)
        if (c->id == id)
            memcpy(report->counter, c->name, sizeof report->counter);
    return report->found;
}

static bool restart_after_snapshot(struct scan *scan, const struct wal_mark *after)
{
    if (find_duplicate(scan))
        return false;
    ranges_clear(&scan->issued);
    scan->begin = *after;
    return true;
}

/* ---- pass 2: finding the blocks that issued it ---- */

/* Remembers the last two log blocks that issued the duplicate number, except where a
 * later decrement of the counter freed the number for reuse. */
static void track_issuers(struct scan *scan, const struct block *block,
                          const struct op *op)
{
    const struct move move = move_of(op);
    struct duplicates *report = scan->report;

    if (strlen(report->counter) != op->key_len ||
        memcmp(report->counter, op->key, op->key_len) != 0)
        return;
    if (move.from < report->number && report->number <= move.to) {
        report->blocks[0] = report->blocks[1];
        report->blocks[1] = (struct position){block->stream, block->number};
    } else if (move.to < report->number && report->number <= move.from) {
        report->blocks[1] = report->blocks[0];
    }
}

static bool stop_at_snapshot(struct scan *scan, const struct wal_mark *after)
{
    (void)scan;
    (void)after;
    return false;
}

static void free_counters(struct scan *scan)
{
    struct counter *counter, *next;

    HASH_ITER(hh, scan->counters, counter, next)
    {
        HASH_DEL(scan->counters, counter);
        free(counter);
    }
}

enum err duplicates_find(struct disk *disk, uint64_t limit, struct duplicates *report)
{
    struct scan scan = {.on_op = add_move,
                        .on_snapshot = restart_after_snapshot,
                        .report = report,
                        .limit = limit};
    enum err err;

    *report = (struct duplicates){0};
    err = read_log(disk, &scan);
    if (err == ERR_OK && (report->found || find_duplicate(&scan))) {
        scan.on_op = track_issuers;
        scan.on_snapshot = stop_at_snapshot;
        err = read_log(disk, &scan);
    }
    ranges_clear(&scan.issued);
    free_counters(&scan);
    return err;
}
