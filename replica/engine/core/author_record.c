/* replica/engine/core/author_record.c: Puts an author record in front of a request's ops in the
 * pending block (FORMAT.md). Both are in one block, so no crash can separate them. */
#include <assert.h>
#include <string.h>

#include "common/base/minmax.h"
#include "replica/engine/core/parts.h"

enum {
    PREFIX_BYTES = sizeof AUTHOR_KEY_PREFIX - 1,
    RECORD_MAX = BLOCK_GROUP_MAX + BLOCK_OP_MAX,
};
static_assert(PREFIX_BYTES + AUTHOR_MAX_BYTES + ID_BYTES <=
                  NAME_MAX_BYTES + TAG_MAX_BYTES,
              "a record takes no more space than a count");

struct authored_ops core_begin_authored(struct core *core, const struct author *author,
                                        size_t *space)
{
    if (author == NULL || author->len == 0)
        return (struct authored_ops){.author = NULL};
    *space = min_u64(*space, BLOCK_MAX);
    *space -= min_u64(*space, RECORD_MAX);
    /* A correction must not join a group that has the counts of calls. */
    core->group_mark++;
    return (struct authored_ops){author, core->group_count, core->gathered_count};
}

/* Returns the record that directly precedes the ops, if it has the same author and operation. */
static struct group *adjacent_record(struct core *core, const struct authored_ops *ops)
{
    const struct author *author = ops->author;
    struct group *record = &core->groups[core->author_group];

    return ops->first_group > 0 && core->author_end == ops->first_group &&
                   record->key_len == PREFIX_BYTES + author->len &&
                   memcmp(record->key + PREFIX_BYTES, author->text, author->len) == 0 &&
                   id_equal(&core->gathered[record->first].id, &author->operation)
               ? record
               : NULL;
}

static struct group *insert_record(struct core *core, const struct authored_ops *ops)
{
    const struct position at = core_pending_position(core);
    const uint32_t covered_groups = core->group_count - ops->first_group;
    struct group *first = &core->groups[ops->first_group], record;
    char key[PREFIX_BYTES + AUTHOR_MAX_BYTES] = AUTHOR_KEY_PREFIX;

    memcpy(key + PREFIX_BYTES, ops->author->text, ops->author->len);
    core_write(core, &(struct op){.component = COMPONENT_NOTES,
                                  .kind = OP_DROP,
                                  .key = key,
                                  .key_len = (uint8_t)(PREFIX_BYTES + ops->author->len),
                                  .text = (const char *)at.stream.byte,
                                  .text_len = ID_BYTES,
                                  .id = ops->author->operation,
                                  .value = (int64_t)at.number});
    record = first[covered_groups];
    memmove(first + 1, first, covered_groups * sizeof record);
    *first = record;
    core->author_group = ops->first_group;
    return first;
}

void core_end_authored(struct core *core, const struct authored_ops *ops)
{
    const uint32_t count = core->gathered_count - ops->first_op;
    struct group *record;

    if (ops->author == NULL || count == 0)
        return;
    /* Nor may later counts join the groups of these ops. */
    core->group_mark++;
    record = adjacent_record(core, ops);
    if (record == NULL)
        record = insert_record(core, ops);
    record->before += count;
    core->author_end = core->group_count;
}
