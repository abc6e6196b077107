#include "replica/ctl/cmd/verify/duplicates.h"

#include <stdlib.h>
#include <string.h>

#include "replica/block/block.h"
#include "replica/block/streams.h"
#include "replica/ctl/cmd/verify/ranges.h"
#include "replica/log/wal.h"
#include "replica/tables/numbering.h"

struct counter {
    char name[NAME_MAX_BYTES + 1]; /* filled up with zeros */
    uint64_t number;
    UT_hash_handle hh;
};

struct scan {
    /* An op of a block in an epoch. False without memory. */
    bool (*take)(struct scan *scan, const struct block *block, const struct op *op);
    /* Another node's checkpoint was taken over just before this place. False ends the reading. */
    bool (*adopt)(struct scan *scan, const struct wal_mark *behind);
    struct duplicates *report;
    uint64_t limit;
    struct wal_mark begin; /* numbers behind it are compared; LSN 0: all */
    struct ranges given;   /* these numbers */
    struct counter *counters;
};

/* ---- reading ---- */

static enum err take_block(struct scan *scan, const struct wal_frame *frame)
{
    struct block_cursor cursor;
    struct block block;
    struct op op;
    enum err err = block_decode(frame->bytes, frame->len, &crypto_real, &block);

    if (err != ERR_OK)
        return err;
    cursor = block_ops(&block);
    while (block_next_op(&cursor, &op))
        if (!scan->take(scan, &block, &op))
            return ERR_MEMORY;
    return ERR_OK;
}

static enum err take_frame(void *arg, const struct wal_frame *frame)
{
    struct scan *scan = arg;
    const struct wal_mark behind = {frame->lsn + WAL_FRAME_HEADER + frame->len,
                                    frame->check};
    uint8_t kind = frame->len > 0 ? frame->bytes[0] : 0;
    enum err err = ERR_OK;

    if (kind == BLOCK_ADOPTED && !scan->adopt(scan, &behind))
        return ERR_AGAIN;
    /* Blocks of older formats are in no epoch. */
    if (kind > BLOCK_FORMAT_PLAIN && kind < BLOCK_OTHER_RECORDS)
        err = take_block(scan, frame);
    return err == ERR_OK && behind.lsn >= scan->limit ? ERR_AGAIN : err;
}

static enum err read_log(struct disk *disk, struct scan *scan)
{
    struct wal_end end;
    enum err err =
        wal_scan(disk, scan->begin.lsn > 0 ? &scan->begin : NULL, take_frame, scan, &end);

    return err == ERR_AGAIN ? ERR_OK : err;
}

/* ---- claims ---- */

/* A claim moved its counter's total. */
struct move {
    int64_t from, to;
};

/* Only a note that no node writes leads beyond the range. */
static int64_t subtract(int64_t a, int64_t b)
{
    int64_t result;

    if (!__builtin_sub_overflow(a, b, &result))
        return result;
    return b > 0 ? INT64_MIN : INT64_MAX;
}

/* What a note says. It moves nothing if the op is none. */
static struct move move_of(const struct op *op)
{
    struct note note;

    if ((op->kind != OP_NUMBERED && op->kind != OP_UNNUMBERED) ||
        note_read(&op->id, op->value, op->text, op->text_len, &note) != ERR_OK)
        return (struct move){0};
    if (op->kind == OP_NUMBERED)
        return (struct move){subtract(note.last, note.amount), note.last};
    /* Nobody heard these numbers. If it took some back, any may be among them. */
    return note.amount < 0 ? (struct move){INT64_MAX, INT64_MIN} : (struct move){0};
}

/* ---- first: was a number given twice? ---- */

static struct counter *find_counter(struct scan *scan, const struct op *op)
{
    char name[NAME_MAX_BYTES + 1] = "";
    struct counter *counter;

    memcpy(name, op->key, op->key_len);
    HASH_FIND(hh, scan->counters, name, sizeof name, counter);
    if (counter != NULL)
        return counter;
    counter = calloc(1, sizeof *counter);
    if (counter == NULL)
        return NULL;
    memcpy(counter->name, name, sizeof name);
    counter->number = HASH_COUNT(scan->counters);
    HASH_ADD(hh, scan->counters, name, sizeof counter->name, counter);
    if (counter->hh.tbl != NULL)
        return counter;
    free(counter);
    return NULL;
}

static bool add_move(struct scan *scan, const struct block *block, const struct op *op)
{
    const struct move move = move_of(op);
    const struct counter *counter;

    (void)block;
    if (op_counts(op) && op->value < 0)
        scan->report->taken_back += (uint64_t)-op->value;
    if (move.from == move.to)
        return true;
    if (move.from < move.to)
        scan->report->numbers += (uint64_t)move.to - (uint64_t)move.from;
    counter = find_counter(scan, op);
    return counter != NULL &&
           ranges_add(&scan->given, counter->number, move.from, move.to);
}

/* Returns true if one of the numbers behind scan->begin was given twice, and reports it. */
static bool find_double(struct scan *scan)
{
    struct duplicates *report = scan->report;
    uint64_t number;

    report->found = ranges_find_double(&scan->given, &number, &report->number);
    for (const struct counter *c = scan->counters; c != NULL && report->found;
         c = c->hh.next)
        if (c->number == number)
            memcpy(report->counter, c->name, sizeof report->counter);
    return report->found;
}

static bool begin_anew(struct scan *scan, const struct wal_mark *behind)
{
    if (find_double(scan))
        return false;
    ranges_clear(&scan->given);
    scan->begin = *behind;
    return true;
}

/* ---- then: which blocks say so? ---- */

/* The last two that gave the number and did not take it back. */
static bool look_who_gave(struct scan *scan, const struct block *block,
                          const struct op *op)
{
    const struct move move = move_of(op);
    struct duplicates *report = scan->report;

    if (strlen(report->counter) != op->key_len ||
        memcmp(report->counter, op->key, op->key_len) != 0)
        return true;
    if (move.from < report->number && report->number <= move.to) {
        report->by[0] = report->by[1];
        report->by[1] = (struct position){block->stream, block->number};
    } else if (move.to < report->number && report->number <= move.from) {
        report->by[1] = report->by[0];
    }
    return true;
}

static bool end_there(struct scan *scan, const struct wal_mark *behind)
{
    (void)scan;
    (void)behind;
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
    struct scan scan = {
        .take = add_move, .adopt = begin_anew, .report = report, .limit = limit};
    enum err err;

    *report = (struct duplicates){0};
    err = read_log(disk, &scan);
    if (err == ERR_OK && (report->found || find_double(&scan))) {
        scan.take = look_who_gave;
        scan.adopt = end_there;
        err = read_log(disk, &scan);
    }
    ranges_clear(&scan.given);
    free_counters(&scan);
    return err;
}
