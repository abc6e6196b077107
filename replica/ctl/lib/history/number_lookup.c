#include "replica/ctl/lib/history/number_lookup.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "replica/block/op_text.h"

enum {
    HELD_MAX = 64 << 20, /* bytes */
    /* A note can be about counts from before the node's last restarts. It is followed through so many streams. */
    STREAMS_MAX = 16,
};

/* The counts of one counter in one stream that no note was about, the oldest first. */
struct numbered_list {
    struct list_key {
        struct id stream;
        char name[NAME_MAX_BYTES + 1]; /* filled up with zeros */
    } key;
    struct numbered_count *counts;
    UT_hash_handle hh;
};

static struct list_key key_of(const struct id *stream, const struct op *op)
{
    struct list_key key = {.stream = *stream};

    memcpy(key.name, op->key, op->key_len);
    return key;
}

static struct numbered_list *list_find(const struct numbered *n, const struct id *stream,
                                       const struct op *op)
{
    struct list_key key = key_of(stream, op);
    struct numbered_list *list;

    HASH_FIND(hh, n->lists, &key, sizeof key, list);
    return list;
}

static struct numbered_list *list_new(struct numbered *n, const struct id *stream,
                                      const struct op *op)
{
    struct numbered_list *list = calloc(1, sizeof *list);

    if (list == NULL)
        return NULL;
    list->key = key_of(stream, op);
    HASH_ADD(hh, n->lists, key, sizeof list->key, list);
    if (list->hh.tbl != NULL)
        return list;
    free(list);
    return NULL;
}

static bool wait_for_note(struct numbered *n, struct numbered_block *block,
                          const struct op *op, struct numbered_count *count)
{
    struct numbered_list *list = list_find(n, &block->block.stream, op);

    if (list == NULL)
        list = list_new(n, &block->block.stream, op);
    if (list == NULL)
        return false;
    count->id = op->id;
    count->amount = op->value;
    count->block = block;
    count->list = list;
    DL_APPEND(list->counts, count);
    block->waiting++;
    return true;
}

static void wait_no_more(struct numbered *n, struct numbered_count *count)
{
    struct numbered_list *list = count->list;

    DL_DELETE(list->counts, count);
    count->list = NULL;
    count->block->waiting--;
    if (list->counts != NULL)
        return;
    HASH_DEL(n->lists, list);
    free(list);
}

/* ---- notes ---- */

/* How far a note was followed, from its last count back to its first. */
struct following {
    bool final;     /* it says numbers */
    uint64_t epoch; /* of its counts; 0: none was found yet */
    int64_t number; /* of the next count */
    int64_t left;   /* amount of the counts that are still to come */
};

/* Sums are unsigned, as in numbering.c. */
static int64_t less(int64_t a, int64_t b)
{
    return (int64_t)((uint64_t)a - (uint64_t)b);
}

/* Counts of an earlier epoch get no number any more. */
static void follow_count(struct following *f, struct numbered_count *count)
{
    if (f->epoch == 0)
        f->epoch = count->block->block.epoch;
    if (count->block->block.epoch != f->epoch)
        return;
    count->known = f->final;
    count->number = f->number;
    f->number = less(f->number, count->amount);
    f->left = less(f->left, count->amount);
}

static void follow_stream(struct numbered *n, struct following *f, const struct op *op,
                          const struct position *until)
{
    struct numbered_list *list = list_find(n, &until->stream, op);
    struct numbered_count *count = list == NULL ? NULL : list->counts->prev, *older;

    for (; count != NULL; count = older) {
        older = count == list->counts ? NULL : count->prev;
        if (count->block->block.number > until->number)
            continue;
        follow_count(f, count);
        wait_no_more(n, count); /* With the last one, the list is gone. */
    }
}

static void take_note(struct numbered *n, const struct op *op,
                      const struct streams *streams)
{
    const struct stream *stream;
    struct following f = {.final = op->kind == OP_NUMBERED};
    struct note note;

    if (note_read(&op->id, op->value, op->text, op->text_len, &note) != ERR_OK)
        return;
    f.number = note.last;
    f.left = note.amount;
    follow_stream(n, &f, op, &note.until);
    for (int i = 1; i < STREAMS_MAX && f.left != 0; i++) {
        stream = streams_find(streams, &note.until.stream);
        if (stream == NULL)
            return;
        note.until = stream->before.position;
        follow_stream(n, &f, op, &note.until);
    }
}

/* The last count with this id; NULL: none waits for a note. */
static struct numbered_count *find_count(const struct numbered *n,
                                         const struct id *stream, const struct op *op)
{
    struct numbered_list *list = list_find(n, stream, op);
    struct numbered_count *count = list == NULL ? NULL : list->counts->prev;

    while (count != NULL && !id_equal(&count->id, &op->id))
        count = count == list->counts ? NULL : count->prev;
    return count;
}

/* The count of a request that was counted elsewhere first has that number, and no note is about it. */
static void take_repeat(struct numbered *n, const struct op *op, const struct id *stream,
                        const struct streams *streams)
{
    struct numbered_count *count = find_count(n, stream, op);
    const struct stream *later = streams_find(streams, stream);
    struct first first;

    for (int i = 1; i < STREAMS_MAX && count == NULL && later != NULL; i++) {
        count = find_count(n, &later->before.position.stream, op);
        later = streams_find(streams, &later->before.position.stream);
    }
    if (count == NULL || op_first(op, &first) != ERR_OK)
        return;
    count->known = first.known;
    count->number = first.number;
    wait_no_more(n, count);
}

/* ---- blocks ---- */

enum err numbered_take(struct numbered *n, const uint8_t *bytes, size_t len,
                       struct numbered_block **block)
{
    struct numbered_block *b = malloc(sizeof *b + len);
    enum err err;

    if (b == NULL)
        return ERR_MEMORY;
    *b = (struct numbered_block){.size = sizeof *b + len};
    memcpy(b->bytes, bytes, len);
    err = block_decode(b->bytes, len, &crypto_real, &b->block);
    if (err != ERR_OK) {
        free(b);
        return err;
    }
    if (n->last != NULL)
        n->last->next = b;
    else
        n->first = b;
    n->last = b;
    n->size += b->size;
    *block = b;
    return ERR_OK;
}

static size_t count_ops(const struct block *block)
{
    struct block_cursor cursor = block_ops(block);
    struct op op;
    size_t ops = 0;

    while (block_next_op(&cursor, &op))
        ops++;
    return ops;
}

bool numbered_read(struct numbered *n, struct numbered_block *block,
                   const struct streams *streams)
{
    struct block_cursor cursor = block_ops(&block->block);
    size_t ops = block->block.epoch == 0 ? 0 : count_ops(&block->block);
    size_t more = ops * (sizeof *block->numbers + sizeof *n->lists);
    struct op op;

    if (ops == 0)
        return true;
    block->numbers = calloc(ops, sizeof *block->numbers);
    if (block->numbers == NULL)
        return false;
    block->size += more;
    n->size += more;
    for (size_t i = 0; block_next_op(&cursor, &op); i++) {
        if (op.kind == OP_NUMBERED || op.kind == OP_UNNUMBERED)
            take_note(n, &op, streams);
        else if (op.kind == OP_REPEATED || op.kind == OP_OUTVOTED)
            take_repeat(n, &op, &block->block.stream, streams);
        else if (op_counts(&op) && !wait_for_note(n, block, &op, &block->numbers[i]))
            return false;
    }
    return true;
}

const struct numbered_block *numbered_ready(const struct numbered *n)
{
    return n->first != NULL && (n->first->waiting == 0 || n->size > HELD_MAX) ? n->first
                                                                              : NULL;
}

void numbered_drop(struct numbered *n)
{
    struct numbered_block *block = n->first;

    for (size_t i = 0; block->waiting > 0; i++)
        if (block->numbers[i].list != NULL)
            wait_no_more(n, &block->numbers[i]);
    n->first = block->next;
    if (n->first == NULL)
        n->last = NULL;
    n->size -= block->size;
    free(block->numbers);
    free(block);
}

void numbered_clear(struct numbered *n)
{
    while (n->first != NULL)
        numbered_drop(n);
}
