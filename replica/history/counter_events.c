/* replica/history/counter_events.c: Decodes the records of counters and votes. */
#include "replica/history/decoder_internal.h"

#include <string.h>

#include "replica/core/televotes/voters.h"
#include "replica/history/count_record.h"

static void emit_vote(struct decoder *d, struct event event, const struct vote *vote,
                      enum event_change change)
{
    if (vote->key == NULL)
        return;
    event.change = change;
    event.name = (struct msg_text){vote->key, vote->key_len};
    event.text.len = 0;
    event.amount = change == EVENT_WITHDRAW ? -vote->value : vote->value;
    event.counted_ms = vote->stamp_ms;
    decoder_emit(d, &event);
}

/* No record says which of a voter's votes counts. The node's own table decides that. */
static void track_voter(struct decoder *d, const struct op *op, const struct event *event)
{
    const struct vote vote = {.voter = op->id,
                              .origin = vote_origin(&event->block->stream),
                              .key = op->key,
                              .key_len = op->key_len,
                              .stamp_ms = event->block->stamp_ms,
                              .value = op->value,
                              .epoch = op->epoch};
    struct vote_change change;

    if (d->voters == NULL)
        d->voters = voters_new(crypto_real.hash);
    if (d->voters == NULL || !voters_apply(d->voters, op, &vote, &change)) {
        d->err = ERR_MEMORY;
        return;
    }
    emit_vote(d, *event, &change.revoked, EVENT_WITHDRAW);
    emit_vote(d, *event, &change.restored, EVENT_COUNT);
}

/* Closing a counter also closes a vote with an internal name (FORMAT.md). */
static bool is_counter_marker(const struct op *op)
{
    static const char prefix[] = "counter.";

    return op->key_len == strlen(prefix) + ID_HEX &&
           memcmp(op->key, prefix, strlen(prefix)) == 0;
}

/* Returns false if the op is not an event by itself. */
static bool describe(const struct op *op, struct event *event)
{
    event->kind = op->kind == OP_CLOSE ? EVENT_VOTE : EVENT_COUNTER;
    event->amount = op_amount(op);
    if (op->kind == OP_REPEATED) {
        event->change = id_is_correction(&op->id) ? EVENT_CORRECT : EVENT_WITHDRAW;
        return event->amount != 0;
    }
    event->text = (struct msg_text){op->text, op->text_len};
    if (op_is_count(op))
        event->change = history_is_correction(op) ? EVENT_CORRECT : EVENT_COUNT;
    else if (op->kind == OP_RETIRE)
        event->change = EVENT_RETIRE;
    else if (op->kind == OP_SHOW)
        event->change = EVENT_SHOW;
    else if (op->kind == OP_CLOSE && !is_counter_marker(op))
        event->change = EVENT_CLOSE;
    else
        return false;
    return true;
}

void counter_events_decode(struct decoder *d, const struct op *op, struct event *event)
{
    if (describe(op, event))
        decoder_emit(d, event);
    if (op_has_voter_id(op))
        track_voter(d, op, event);
}
