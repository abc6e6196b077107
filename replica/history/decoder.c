#include "replica/history/decoder_internal.h"

#include <string.h>

#include "replica/core/limits/limit_index.h"
#include "replica/core/quotas/quota_record.h"

/* Returns the block that put the entry which `op` puts or drops. */
static struct position entry_position(const struct block *block, const struct op *op)
{
    struct position at = {.stream = block->stream, .number = block->number};

    if (op->kind == OP_DROP) {
        memcpy(at.stream.byte, op->text, ID_BYTES);
        at.number = (uint64_t)op->value;
    }
    return at;
}

static void decode_slot(struct decoder *d, const struct op *op, struct event *event)
{
    struct lease_text lease;

    event->kind = EVENT_LIMIT;
    event->change = op->kind == OP_DROP ? EVENT_RELEASE : EVENT_ACQUIRE;
    event->acquired = entry_position(event->block, op);
    if (op->kind != OP_DROP && lease_text_read(op->text, op->text_len, &lease)) {
        event->max = lease.max;
        event->text = lease.channel;
    }
    decoder_emit(d, event);
}

/* The keys of slots and quotas end in a zero byte, their kind and an id (FORMAT.md). */
static void decode_limits(struct decoder *d, const struct op *op, struct event *event)
{
    enum { TAIL_BYTES = 2 + ID_BYTES };

    if (event->of.len < TAIL_BYTES || event->of.len > OF_MAX_BYTES + TAIL_BYTES)
        return;
    event->of.len -= TAIL_BYTES;
    if (event->of.bytes[event->of.len] != '\0')
        return;
    if (event->of.bytes[event->of.len + 1] == QUOTA_KEY_KIND)
        quota_events_decode(d, op, event);
    else if (event->of.bytes[event->of.len + 1] == LEASE_SLOT)
        decode_slot(d, op, event);
}

static void decode_note(struct decoder *d, const struct op *op, struct event *event)
{
    event->kind = EVENT_NOTE;
    event->change = op->text_len > 0 ? EVENT_REMEMBER : EVENT_FORGET;
    event->text = (struct msg_text){op->text, op->text_len};
    event->ends_ms = op->text_len > 0 ? (uint64_t)op->value : 0;
    decoder_emit(d, event);
}

bool decoder_read(struct decoder *d, const struct block *block,
                  const struct stream *stream)
{
    struct block_cursor cursor = block_ops(block);
    struct op op;

    for (size_t i = 0; d->err == ERR_OK && block_next_op(&cursor, &op); i++) {
        struct event event = {.block = block,
                              .stream = stream,
                              .id = op.id,
                              .name = note_op_name(&op),
                              .of = note_op_key(&op),
                              .text = {"", 0},
                              .counted_ms = block->stamp_ms,
                              .op_index = i};

        d->name_seen = d->name_seen || note_filter_matches_name(&d->filter, event.name);
        if (op.component == COMPONENT_COUNTER || op.component == COMPONENT_VOTING)
            counter_events_decode(d, &op, &event);
        else if (op.component == COMPONENT_LIMITS)
            decode_limits(d, &op, &event);
        else if (note_filter_matches(&d->filter, &op, &cursor))
            decode_note(d, &op, &event);
    }
    quota_events_end_block(d);
    return d->err == ERR_OK;
}

void decoder_clear(struct decoder *d)
{
    quota_events_clear(d);
    counter_events_clear(d);
    d->doubtful_ms = 0;
}
