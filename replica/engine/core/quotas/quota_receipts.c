/* replica/engine/core/quotas/quota_receipts.c: Remembers the ids of corrections, so that a payment
 * that is repeated days later is credited only once.
 *
 * A correction's record is merged, reset and expired like that of any count. Its id lives
 * on in a receipt: a marker in the same block, with the correction's amount and number. All
 * receipts of a name are stored under one reserved key, and have only a hash of the real
 * one. They therefore use no key space, and do not delay the erasure of a phone number.
 *
 * HTTP and tallyctl derive different ids from one idempotency key, so a correction is also a
 * repeat if its other id has a receipt for the same amount. It then gets a copy of that
 * receipt, because its client may retry with the id that was printed. */
#include "replica/engine/core/quotas/quota_internal.h"

#include <string.h>

#include "common/request/correction.h"
#include "common/request/key.h"
#include "replica/engine/core/internal.h"
#include "replica/engine/core/quota_export.h"

static const struct msg_text reserved_key = {QUOTA_RECEIPTS_KEY,
                                             sizeof QUOTA_RECEIPTS_KEY - 1};

static struct id receipt_digest(const struct id *request_id, struct msg_text of)
{
    return id_of_text((const char *)request_id->byte, ID_BYTES,
                      of.len > 0 ? of.bytes : "", of.len);
}

/* The logged id is that of the request, or is derived from it and the period. Deriving again
 * restores it. */
struct id core_receipt_digest(const struct id *logged_id, uint64_t period,
                              size_t candidate, struct msg_text of)
{
    const struct id ids[RECEIPT_CANDIDATES] = {*logged_id,
                                               quota_derive_id(logged_id, period),
                                               quota_derive_id(logged_id, QUOTA_LEGACY)};

    return receipt_digest(&ids[candidate], of);
}

/* One id may correct several keys and periods. A receipt's id is therefore a hash of the
 * correction's id and key, followed by the period, which fits into the remaining bytes. */
static struct quota_key receipt_key(const struct msg_request *request,
                                    const struct id *request_id, uint64_t period)
{
    const struct key_spellings *s = request->key_spellings;
    const struct msg_text of = s != NULL ? (struct msg_text){s->key[s->canonical].bytes,
                                                             s->key[s->canonical].len}
                                         : request->of;
    struct id id = receipt_digest(request_id, of);
    struct msg_request reserved = *request;

    for (size_t i = RECEIPT_DIGEST_BYTES; i < ID_BYTES; i++, period >>= 8)
        id.byte[i] = (uint8_t)period;
    reserved.of = reserved_key;
    return quota_key_of(&reserved, &id);
}

static struct quota_receipt find_by_id(const struct core *core,
                                       const struct msg_request *request,
                                       const struct id *request_id, uint64_t period)
{
    struct quota_receipt r = {.applies = true,
                              .key = receipt_key(request, request_id, period)};
    const struct id id = quota_key_id(&r.key);
    /* Without a period, the original may have gone to another total than the node would
     * choose today, so a receipt of any period matches. */
    const bool any_period = request->per == PER_ANY;

    r.is_pending = core_gathers(core, &id);
    r.stored = quota_find_by_prefix(
        quota_index_find(quotas_index(core), r.key.bytes, r.key.prefix_len), &id,
        any_period ? RECEIPT_DIGEST_BYTES : ID_BYTES);
    if (r.stored != NULL && !quota_receipt_has_expired(core, r.stored, core_wall(core)))
        r.original = r.stored;
    return r;
}

static bool has_amount(const struct quota_receipt *receipt,
                       const struct msg_request *request)
{
    return receipt->original != NULL &&
           receipt->original->value.amount == request->amount;
}

struct quota_receipt quota_receipt_find(const struct core *core,
                                        const struct msg_request *request,
                                        uint64_t period)
{
    struct quota_receipt own, other;

    if (!request->correction)
        return (struct quota_receipt){.applies = false};
    own = find_by_id(core, request, &request->id, period);
    if (own.original != NULL || id_is_zero(&request->other_id))
        return own;
    other = find_by_id(core, request, &request->other_id, period);
    own.is_pending |= other.is_pending;
    if (!has_amount(&other, request)) {
        /* tallyctl may have used the key for several amounts; see core_quota_choose_id(). */
        const struct id id =
            correction_id_for_amount(&request->other_id, request->amount);

        other = find_by_id(core, request, &id, period);
        own.is_pending |= other.is_pending;
    }
    if (!has_amount(&other, request))
        return own;
    own.original = other.original;
    /* The copy belongs to the period of the original. */
    memcpy(own.key.bytes + own.key.prefix_len + RECEIPT_DIGEST_BYTES,
           own.original->id.byte + RECEIPT_DIGEST_BYTES, ID_BYTES - RECEIPT_DIGEST_BYTES);
    return own;
}

unsigned quota_receipt_ops(const struct core *core, const struct quota_receipt *receipt)
{
    return receipt->applies ? quota_drop_ops(core, receipt->stored) + 1 : 0;
}

void quota_receipt_put(struct core *core, const struct quota_receipt *receipt,
                       uint64_t rank, const struct quota_value *count)
{
    if (!receipt->applies)
        return;
    if (receipt->stored != NULL)
        quota_drop(core, receipt->stored);
    quota_put(core, &receipt->key, (struct entry){.rank = rank},
              &(struct quota_value){.type = QUOTA_BARRIER,
                                    .amount = count->amount,
                                    .since_s = count->since_s,
                                    .number = count->number},
              NULL);
}
