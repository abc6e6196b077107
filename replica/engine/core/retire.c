/* replica/engine/core/retire.c: Adds the op that retires a counter, or shows it again, to the pending
 * block. */
#include <assert.h>

#include "replica/engine/core/parts.h"

enum core_verdict core_retire(struct core *core, const struct core_retirement *wanted,
                              size_t space, enum status *status)
{
    const struct item *item =
        counters_find(core_counters(core), wanted->name, wanted->name_len);
    struct op op = {.component = COMPONENT_COUNTER,
                    .kind = wanted->show ? OP_SHOW : OP_RETIRE,
                    .key = wanted->name,
                    .key_len = wanted->name_len,
                    .text = wanted->reason,
                    .text_len = wanted->reason_len,
                    .id = wanted->id};
    const struct authored_ops ops = core_begin_authored(core, &wanted->author, &space);
    struct item *admitted;

    assert(core->gathered_count == 0);
    *status = core_is_open(core) ? STATUS_ERROR : STATUS_UNAVAILABLE;
    if (!core_is_open(core) || item == NULL)
        return CORE_RESPONDED;
    *status = core_status(core);
    /* The counter is already retired or shown, as requested. */
    if (item_is_hidden(item) != wanted->show)
        return CORE_RESPONDED;
    *status = STATUS_UNAVAILABLE;
    if (space < BLOCK_FIXED_MAX + BLOCK_GROUP_MAX + BLOCK_OP_MAX)
        return CORE_RESPONDED;
    op.value = (int64_t)item->retirement.generation + 1;
    *status = counters_admit(core_counters(core), &op, &admitted);
    if (*status != STATUS_FINAL)
        return CORE_RESPONDED;
    op.before = item->total + item->reserved;
    core_gather(core, &op, admitted);
    core_end_authored(core, &ops);
    *status = core_status(core);
    return CORE_WAITS;
}
