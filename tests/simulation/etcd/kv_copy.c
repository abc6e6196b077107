#include "tests/simulation/etcd/kv_copy.h"

#include <stdint.h>
#include <string.h>

/* Lists come first, so that each is aligned; then bytes. */
static void *take(uint8_t **room, const void *from, size_t len)
{
    void *to = *room;

    if (len > 0)
        memcpy(to, from, len);
    *room += len;
    return to;
}

static void take_bytes(uint8_t **room, struct kv_bytes *bytes)
{
    bytes->bytes = take(room, bytes->bytes, bytes->len);
}

/* ---- requests ---- */

static size_t ops_size(const struct kv_op *ops, size_t count)
{
    size_t size = count * sizeof *ops;

    for (size_t i = 0; i < count; i++)
        size += ops[i].key.len + ops[i].value.len + ops[i].after.len;
    return size;
}

size_t kv_request_size(const struct kv_request *request)
{
    const struct kv_txn *txn = &request->txn;
    size_t size = txn->compare_count * sizeof *txn->compares +
                  ops_size(txn->then, txn->then_count) +
                  ops_size(txn->otherwise, txn->otherwise_count);

    for (size_t i = 0; i < txn->compare_count; i++)
        size += txn->compares[i].key.len + txn->compares[i].value.len;
    return size;
}

static void take_ops(uint8_t **room, struct kv_op *ops, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        take_bytes(room, &ops[i].key);
        take_bytes(room, &ops[i].value);
        take_bytes(room, &ops[i].after);
    }
}

void kv_request_copy(struct kv_request *to, const struct kv_request *from, void *room)
{
    const struct kv_txn *txn = &from->txn;
    uint8_t *at = room;
    struct kv_compare *compares =
        take(&at, txn->compares, txn->compare_count * sizeof *compares);
    struct kv_op *then = take(&at, txn->then, txn->then_count * sizeof *then),
                 *otherwise =
                     take(&at, txn->otherwise, txn->otherwise_count * sizeof *otherwise);

    for (size_t i = 0; i < txn->compare_count; i++) {
        take_bytes(&at, &compares[i].key);
        take_bytes(&at, &compares[i].value);
    }
    take_ops(&at, then, txn->then_count);
    take_ops(&at, otherwise, txn->otherwise_count);
    *to = *from;
    to->txn.compares = compares;
    to->txn.then = then;
    to->txn.otherwise = otherwise;
}

/* ---- answers ---- */

size_t kv_answer_size(const struct kv_response *answer)
{
    size_t size = answer->result_count * sizeof *answer->results +
                  answer->member_count * sizeof *answer->members;

    for (size_t i = 0; i < answer->result_count; i++) {
        const struct kv_result *result = &answer->results[i];

        size += result->count * sizeof *result->pairs;
        for (size_t j = 0; j < result->count; j++)
            size += result->pairs[j].key.len + result->pairs[j].value.len;
    }
    return size;
}

void kv_answer_copy(struct kv_response *to, const struct kv_response *from, void *room)
{
    uint8_t *at = room;
    struct kv_result *results =
        take(&at, from->results, from->result_count * sizeof *results);
    uint64_t *members = take(&at, from->members, from->member_count * sizeof *members);
    struct kv_pair *pairs = (struct kv_pair *)(void *)at;
    size_t count = 0;

    for (size_t i = 0; i < from->result_count; i++) {
        results[i].pairs = take(&at, results[i].pairs, results[i].count * sizeof *pairs);
        count += results[i].count;
    }
    for (size_t i = 0; i < count; i++) {
        take_bytes(&at, &pairs[i].key);
        take_bytes(&at, &pairs[i].value);
    }
    *to = *from;
    to->results = results;
    to->members = members;
}
