/* replica/history/counter_events.c: Decodes the records of counters and votes. */
#include "replica/history/decoder_internal.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "common/request/correction.h"
#include "replica/engine/block/op_payload.h"
#include "replica/engine/core/core.h"
#include "replica/engine/core/televotes/voters.h"

/* ---- retries ---- */

/* A count whose request may also have reached another node. If etcd shows that it did, the
 * count's node withdraws it, possibly after a long outage. */
struct shared_count {
    struct shared_key {
        struct id request;
        struct public_key node; /* zero if unknown */
    } key;
    uint64_t stamp_ms;
    UT_hash_handle hh;
};

static struct shared_key shared_key_of(const struct event *event)
{
    struct shared_key key = {.request = event->id};

    if (event->stream != NULL)
        key.node = event->stream->key;
    return key;
}

static struct shared_count *find_shared(const struct decoder *d,
                                        const struct event *event)
{
    const struct shared_key key = shared_key_of(event);
    struct shared_count *count;

    HASH_FIND(hh, d->shared_counts, &key, sizeof key, count);
    return count;
}

/* A node can withdraw only the counts that are still in its table of requests. */
static void remember_shared(struct decoder *d, const struct event *event)
{
    struct shared_count *count = find_shared(d, event);

    if (count == NULL && HASH_COUNT(d->shared_counts) >= CORE_REQUESTS)
        count = d->shared_counts;
    if (count != NULL)
        HASH_DEL(d->shared_counts, count);
    else
        count = malloc(sizeof *count);
    if (count != NULL) {
        *count = (struct shared_count){.key = shared_key_of(event),
                                       .stamp_ms = event->block->stamp_ms};
        HASH_ADD(hh, d->shared_counts, key, sizeof count->key, count);
        if (count->hh.tbl != NULL)
            return;
    }
    free(count);
    d->err = ERR_MEMORY;
}

static void track_retry(struct decoder *d, const struct op *op, struct event *event)
{
    if (op->kind == OP_ADD_SHARED) {
        remember_shared(d, event);
    } else if (op->kind == OP_REPEATED) {
        const struct shared_count *count = find_shared(d, event);

        event->counted_ms = count != NULL ? count->stamp_ms : 0;
    }
}

/* ---- votes ---- */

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
    event.reverses = true;
    event.number = vote->number;
    event.final = EVENT_FINAL_NONE;
    if ((d->kinds == 0 || (d->kinds & 1U << EVENT_COUNTER) != 0) &&
        note_filter_selects(&d->filter, event.name, event.of, &event.id))
        decoder_deliver(d, &event);
}

/* No record says which of a voter's votes counts. The node's own table decides that. */
static void track_voter(struct decoder *d, const struct op *op, const struct event *event)
{
    const struct vote vote = {.voter = op->id,
                              .origin = vote_origin(&event->block->stream),
                              .key = op->key,
                              .key_len = op->key_len,
                              .number = event->number,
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

static bool ignore_vote(void *arg, const struct vote *vote)
{
    (void)arg;
    (void)vote;
    return true;
}

/* Deletes the voters of a closed vote when the nodes do. */
static void forget_voters(struct decoder *d, const struct op *op)
{
    const struct id voter = id_of_voter(op->key, op->key_len, "", 0);

    if (d->voters != NULL &&
        !voters_forget(d->voters, voter.byte + ID_BYTES - ID_VOTE_BYTES, false,
                       ignore_vote, NULL))
        d->err = ERR_MEMORY;
}

/* ---- ops ---- */

/* Closing a counter also closes a vote with an internal name (FORMAT.md). */
static bool is_counter_marker(const struct op *op)
{
    static const char prefix[] = "counter.";

    return op->key_len == strlen(prefix) + ID_HEX &&
           memcmp(op->key, prefix, strlen(prefix)) == 0;
}

static bool is_correction(const struct op *op)
{
    return op->kind != OP_VOTE && correction_detect(&op->id, op->value, false);
}

/* Returns false if the op is not an event by itself. */
static bool describe(const struct op *op, struct event *event)
{
    struct denial denial;

    event->kind = op->kind == OP_CLOSE ? EVENT_VOTE : EVENT_COUNTER;
    event->amount = op_amount(op);
    event->number = (int64_t)((uint64_t)op->before + (uint64_t)event->amount);
    if (op_is_count(op) && op->epoch > 0)
        event->final = EVENT_FINAL_MISSING;
    if (denial_read(op, &denial)) {
        event->change = EVENT_WITHDRAW;
        event->amount = -denial.amount;
        event->counted_ms = denial.counted_ms;
        return true;
    }
    if (op->kind == OP_REPEATED) {
        event->reverses = true;
        event->change = is_correction(op) ? EVENT_CORRECT : EVENT_WITHDRAW;
        return event->amount != 0;
    }
    event->text = (struct msg_text){op->text, op->text_len};
    if (op_is_count(op))
        event->change = is_correction(op) ? EVENT_CORRECT : EVENT_COUNT;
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
    if (d->kinds != 0 && (d->kinds & (1U << EVENT_COUNTER | 1U << EVENT_VOTE)) == 0)
        return;
    if (describe(op, event) && decoder_selects(d, event)) {
        track_retry(d, op, event);
        decoder_deliver(d, event);
    }
    if (op_has_voter_id(op) && decoder_selects(d, event))
        d->doubtful_ms = max_u64(d->doubtful_ms, event->block->stamp_ms);
    if (op_has_voter_id(op))
        track_voter(d, op, event);
    else if (op->kind == OP_CLOSE && op->value != 0)
        forget_voters(d, op);
}

void counter_events_clear(struct decoder *d)
{
    struct shared_count *count = d->shared_counts, *next;

    HASH_CLEAR(hh, d->shared_counts);
    for (; count != NULL; count = next) {
        next = count->hh.next;
        free(count);
    }
    if (d->voters != NULL)
        voters_free(d->voters);
    d->voters = NULL;
}
