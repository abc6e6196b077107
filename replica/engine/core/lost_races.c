/* replica/engine/core/lost_races.c: Logs the counts that were denied after they had been written,
 * because etcd gave them a number above their max. They stay in the total, so that no number is
 * given twice, but reports leave them out. */
#include "replica/engine/core/parts.h"

#include "replica/engine/block/op_payload.h"

static void log_denial(struct core *core, const struct wait *wait)
{
    const struct request *request = requests_find(core->requests, &wait->id);
    char text[ASSIGNMENT_TEXT_MAX];
    struct op op = {.component = COMPONENT_COUNTER,
                    .kind = OP_UNNUMBERED,
                    .text = text,
                    .id = wait->id};

    /* A duplicate of another node's count is reversed already. */
    if (request == NULL || request->elsewhere || request->value <= 0 ||
        core_epoch(core) == 0)
        return;
    op.key = request->item->key;
    op.key_len = request->item->key_len;
    op.before = request->item->total + request->item->reserved;
    op.text_len = denial_write(&(struct denial){wait->stamp_ms, request->value}, text);
    core_gather(core, &op, request->item);
}

void core_gather_lost_races(struct core *core, size_t room)
{
    struct waits *lost = &core->lost_races;

    for (; lost->count > 0 && core_fits(core, 1, room); waits_drop_first(lost))
        log_denial(core, waits_first(lost));
    /* If the node cannot write, it gives them up, and does not poll for space. */
    if (core->gathered_count == 0)
        waits_clear(lost);
}
