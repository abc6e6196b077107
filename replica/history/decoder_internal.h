/* replica/history/decoder_internal.h: What the decoders of the components share. */
#ifndef REPLICA_HISTORY_DECODER_INTERNAL_H
#define REPLICA_HISTORY_DECODER_INTERNAL_H
#include "replica/history/decoder.h"
#include "replica/history/table_hash.h"

/* Returns true if the event's kind, name and key are selected. It must have the name of the current op. */
bool decoder_selects(const struct decoder *d, const struct event *event);
/* Delivers an event that is known to be selected. */
void decoder_deliver(struct decoder *d, const struct event *event);
/* Delivers the event if it is selected. */
void decoder_emit(struct decoder *d, const struct event *event);

/* Each completes *event, which has the op's block, id, name and key, and emits any events. */
void counter_events_decode(struct decoder *d, const struct op *op, struct event *event);
void quota_events_decode(struct decoder *d, const struct op *op, struct event *event);
/* Emits the block's withdrawals. It must follow the ops of every block. */
void quota_events_end_block(struct decoder *d);

void counter_events_clear(struct decoder *d);
void quota_events_clear(struct decoder *d);

#endif
