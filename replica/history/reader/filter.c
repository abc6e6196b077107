#include "replica/history/reader/filter.h"

#include <fnmatch.h>
#include <string.h>

#include "replica/history/count_record.h"
#include "replica/history/note_filter.h"

bool history_filter_matches_time(const struct history_filter *f, uint64_t ms)
{
    return (!f->has_since || ms >= f->since_ms) && (!f->has_until || ms < f->until_ms);
}

bool history_filter_matches_block(const struct history_filter *f,
                                  const struct block *block, const struct stream *stream)
{
    const struct history_count count = {.block = block, .stream = stream};
    char name[NODE_NAME_MAX + 1];

    if (!history_filter_matches_time(f, block->stamp_ms))
        return false;
    return f->node == NULL || fnmatch(f->node, history_node_name(&count, name), 0) == 0;
}

bool history_filter_matches_op(const struct history_filter *f, const struct op *op,
                               const struct block_cursor *rest)
{
    char name[NAME_MAX_BYTES + 1];

    if (f->notes != NULL)
        return note_filter_matches(f->notes, op, rest);
    /* These operations are not counts: they only record whether earlier counts got
     * numbers from etcd, and which. */
    if (op->kind == OP_NUMBERED || op->kind == OP_UNNUMBERED)
        return false;
    /* Skip operations that do not change a counter's total by themselves: the kinds after
     * OP_VOTE, and a record of a duplicate request that subtracts nothing. */
    if (op->kind > OP_VOTE || (op->kind == OP_REPEATED && op->value == 0))
        return false;
    if (f->tag != NULL && memmem(op->text, op->text_len, f->tag, strlen(f->tag)) == NULL)
        return false;
    if (f->counter == NULL)
        return true;
    memcpy(name, op->key, op->key_len);
    name[op->key_len] = '\0';
    return fnmatch(f->counter, name, 0) == 0;
}
