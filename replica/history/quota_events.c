/* replica/history/quota_events.c: Decodes the records of quotas.
 *
 * A node logs a count before it knows whether other nodes have used up the quota, and drops
 * the count if they have. A drop has no stated cause, so it is a withdrawal only if no sum,
 * expiry or reset explains it. */
#include "replica/history/decoder_internal.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/minmax.h"
#include "replica/core/core.h"
#include "replica/core/quotas/quota_record.h"

/* A count is denied while its caller waits. Later drops are housekeeping, possibly after a
 * reset that has not reached this log yet. */
enum { DENIAL_MAX_MS = CORE_QUOTA_IDS_MS / 2 };

/* A record that has been put and not yet dropped. */
struct logged_record {
    struct id id;
    struct quota_value value;
    uint64_t rank, stamp_ms, ends_ms;
    /* More than 1 if a retry reached another node, or while a sum is being rewritten. */
    size_t copies;
    UT_hash_handle hh;
};

struct logged_quota {
    struct logged_record *records;
    uint64_t reset_rank;
    /* The unexplained_amount() that is left in the block `balanced_at`. */
    int64_t unexplained;
    struct position balanced_at;
    UT_hash_handle hh;
    char prefix[]; /* see struct quota_key */
};

/* Returns NULL if out of memory. */
static struct logged_quota *find_or_add_quota(struct decoder *d, const struct op *op)
{
    const unsigned len = (unsigned)op->key_len - ID_BYTES;
    struct logged_quota *quota;

    HASH_FIND(hh, d->quotas, op->key, len, quota);
    if (quota != NULL)
        return quota;
    quota = calloc(1, sizeof *quota + len);
    if (quota == NULL)
        return NULL;
    memcpy(quota->prefix, op->key, len);
    HASH_ADD_KEYPTR(hh, d->quotas, quota->prefix, len, quota);
    if (quota->hh.tbl != NULL)
        return quota;
    free(quota);
    return NULL;
}

static struct logged_record *find_record(const struct logged_quota *quota,
                                         const struct id *id)
{
    struct logged_record *record;

    HASH_FIND(hh, quota->records, id, sizeof *id, record);
    return record;
}

/* ---- puts ---- */

static bool add_record(struct logged_quota *quota, const struct op *op,
                       const struct quota_value *value, uint64_t stamp_ms)
{
    struct logged_record *record = malloc(sizeof *record);

    if (record == NULL)
        return false;
    *record = (struct logged_record){.id = op->id,
                                     .value = *value,
                                     .rank = (uint64_t)op->before,
                                     .stamp_ms = stamp_ms,
                                     .ends_ms = (uint64_t)op->value,
                                     .copies = 1};
    HASH_ADD(hh, quota->records, id, sizeof record->id, record);
    if (record->hh.tbl != NULL)
        return true;
    free(record);
    return false;
}

/* A record has its request's id, or one derived from that and the period, if the request
 * named one. Deriving again restores the request's id. */
static bool is_correction(const struct id *id, uint64_t period)
{
    const struct id with_period = quota_derive_id(id, period),
                    without_period = quota_derive_id(id, QUOTA_LEGACY);

    return id_is_correction(id) || id_is_correction(&with_period) ||
           id_is_correction(&without_period);
}

static void emit_count(struct decoder *d, const struct op *op,
                       const struct quota_value *value, struct event *event)
{
    char encoded[QUOTA_VALUE_MAX];
    const uint8_t len = quota_value_write(value, NULL, encoded);

    event->change = is_correction(&op->id, value->type) ? EVENT_CORRECT : EVENT_COUNT;
    event->amount = value->amount;
    event->max = value->max;
    event->period = value->type;
    event->ends_ms = (uint64_t)op->value;
    if (len < op->text_len)
        event->text = (struct msg_text){op->text + len, (uint8_t)(op->text_len - len)};
    decoder_emit(d, event);
}

static void decode_put(struct decoder *d, struct logged_quota *quota, const struct op *op,
                       struct event *event)
{
    const struct quota_value value = quota_value_read(op->text, op->text_len);
    struct logged_record *record = find_record(quota, &op->id);

    if (record != NULL) {
        record->copies++;
        if (value.since_s == 0)
            record->value = value;
    } else if (!add_record(quota, op, &value, event->block->stamp_ms)) {
        d->err = ERR_MEMORY;
    } else if (value.type == QUOTA_RESET) {
        quota->reset_rank = max_u64(quota->reset_rank, (uint64_t)op->before);
        event->change = EVENT_RESET;
        decoder_emit(d, event);
    } else if (!quota_is_marker(value.type) && value.since_s != 0) {
        emit_count(d, op, &value, event);
    }
}

/* ---- drops ---- */

static bool is_in_total(const struct logged_quota *quota,
                        const struct logged_record *record, uint64_t now_ms)
{
    return !quota_is_marker(record->value.type) && record->rank >= quota->reset_rank &&
           (record->ends_ms == 0 || now_ms < record->ends_ms);
}

/* Returns how much of the quota's total the block drops, from `op` on, without moving it
 * into a sum. Returns 0 if a sum may include records from before the start of the log. */
static int64_t unexplained_amount(const struct logged_quota *quota, struct op op,
                                  struct block_cursor rest, uint64_t now_ms)
{
    uint64_t amount = 0; /* two's complement, so that faulty records cannot overflow it */
    const struct logged_record *previous = NULL;
    bool has_sum = false, has_unknown = false;

    do {
        if (op.component != COMPONENT_LIMITS ||
            op.key_len != quota->hh.keylen + ID_BYTES ||
            memcmp(op.key, quota->prefix, quota->hh.keylen) != 0)
            continue;
        if (op.kind == OP_DROP) {
            const struct logged_record *record = find_record(quota, &op.id);

            has_unknown |= record == NULL;
            /* The copies of a record are dropped one after another, and count once. */
            if (record != NULL && record != previous &&
                is_in_total(quota, record, now_ms))
                amount += (uint64_t)record->value.amount;
            previous = record;
        } else {
            const struct quota_value value = quota_value_read(op.text, op.text_len);

            has_sum |= value.since_s == 0;
            if (value.since_s == 0)
                amount -= (uint64_t)value.amount;
        }
    } while (block_next_op(&rest, &op));
    return has_sum && has_unknown ? 0 : (int64_t)amount;
}

/* Computes quota->unexplained at the block's first drop or sum. */
static void balance_block(struct logged_quota *quota, const struct op *op,
                          struct block_cursor rest, const struct block *block)
{
    if ((op->kind != OP_DROP && quota_value_read(op->text, op->text_len).since_s != 0) ||
        (quota->balanced_at.number == block->number &&
         id_equal(&quota->balanced_at.stream, &block->stream)))
        return;
    quota->balanced_at =
        (struct position){.stream = block->stream, .number = block->number};
    quota->unexplained = unexplained_amount(quota, *op, rest, block->stamp_ms);
}

/* A block drops denied counts before those that it merges, so the first ones that fit the
 * unexplained amount are the denied ones. */
static bool was_denied(const struct logged_quota *quota,
                       const struct logged_record *record, uint64_t now_ms)
{
    const struct quota_value *value = &record->value;

    return value->since_s != 0 && value->max > 0 && value->amount > 0 &&
           value->amount <= quota->unexplained && is_in_total(quota, record, now_ms) &&
           now_ms < record->stamp_ms + DENIAL_MAX_MS;
}

static void decode_drop(struct decoder *d, struct logged_quota *quota,
                        struct event *event)
{
    struct logged_record *record = find_record(quota, &event->id);

    if (record == NULL || --record->copies > 0)
        return;
    if (was_denied(quota, record, event->block->stamp_ms)) {
        quota->unexplained -= record->value.amount;
        event->change = EVENT_WITHDRAW;
        event->amount = -record->value.amount;
        event->period = record->value.type;
        event->counted_ms = record->stamp_ms;
        decoder_emit(d, event);
    }
    HASH_DEL(quota->records, record);
    free(record);
}

void quota_events_decode(struct decoder *d, const struct op *op, struct block_cursor rest,
                         struct event *event)
{
    struct logged_quota *quota;

    event->kind = EVENT_QUOTA;
    if (!decoder_selects(d, event))
        return;
    quota = find_or_add_quota(d, op);
    if (quota == NULL) {
        d->err = ERR_MEMORY;
        return;
    }
    balance_block(quota, op, rest, event->block);
    if (op->kind == OP_DROP)
        decode_drop(d, quota, event);
    else
        decode_put(d, quota, op, event);
}

static void free_quota(struct logged_quota *quota)
{
    struct logged_record *record = quota->records, *next;

    HASH_CLEAR(hh, quota->records);
    for (; record != NULL; record = next) {
        next = record->hh.next;
        free(record);
    }
    free(quota);
}

void quota_events_clear(struct decoder *d)
{
    struct logged_quota *quota = d->quotas, *next;

    HASH_CLEAR(hh, d->quotas);
    for (; quota != NULL; quota = next) {
        next = quota->hh.next;
        free_quota(quota);
    }
}
