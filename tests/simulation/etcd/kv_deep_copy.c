#include "tests/simulation/etcd/kv_deep_copy.h"

#include <stdint.h>
#include <string.h>

/* Copies len bytes to *cursor, advances it, and returns the copy. Callers append all
 * arrays before any byte strings, so that the arrays stay aligned. */
static void *append(uint8_t **cursor, const void *from, size_t len)
{
    void *to = *cursor;

    if (len > 0)
        memcpy(to, from, len);
    *cursor += len;
    return to;
}

static void append_bytes(uint8_t **cursor, struct kv_bytes *bytes)
{
    bytes->bytes = append(cursor, bytes->bytes, bytes->len);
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

static void append_op_bytes(uint8_t **cursor, struct kv_op *ops, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        append_bytes(cursor, &ops[i].key);
        append_bytes(cursor, &ops[i].value);
        append_bytes(cursor, &ops[i].after);
    }
}

void kv_request_copy(struct kv_request *to, const struct kv_request *from, void *buffer)
{
    const struct kv_txn *txn = &from->txn;
    uint8_t *cursor = buffer;
    struct kv_compare *compares =
        append(&cursor, txn->compares, txn->compare_count * sizeof *compares);
    struct kv_op *then = append(&cursor, txn->then, txn->then_count * sizeof *then),
                 *otherwise = append(&cursor, txn->otherwise,
                                     txn->otherwise_count * sizeof *otherwise);

    for (size_t i = 0; i < txn->compare_count; i++) {
        append_bytes(&cursor, &compares[i].key);
        append_bytes(&cursor, &compares[i].value);
    }
    append_op_bytes(&cursor, then, txn->then_count);
    append_op_bytes(&cursor, otherwise, txn->otherwise_count);
    *to = *from;
    to->txn.compares = compares;
    to->txn.then = then;
    to->txn.otherwise = otherwise;
}

/* ---- responses ---- */

size_t kv_response_size(const struct kv_response *response)
{
    size_t size = response->result_count * sizeof *response->results +
                  response->member_count * sizeof *response->members;

    for (size_t i = 0; i < response->result_count; i++) {
        const struct kv_result *result = &response->results[i];

        size += result->count * sizeof *result->pairs;
        for (size_t j = 0; j < result->count; j++)
            size += result->pairs[j].key.len + result->pairs[j].value.len;
    }
    return size;
}

void kv_response_copy(struct kv_response *to, const struct kv_response *from,
                      void *buffer)
{
    uint8_t *cursor = buffer;
    struct kv_result *results =
        append(&cursor, from->results, from->result_count * sizeof *results);
    uint64_t *members =
        append(&cursor, from->members, from->member_count * sizeof *members);
    struct kv_pair *pairs = (struct kv_pair *)(void *)cursor;
    size_t count = 0;

    for (size_t i = 0; i < from->result_count; i++) {
        results[i].pairs =
            append(&cursor, results[i].pairs, results[i].count * sizeof *pairs);
        count += results[i].count;
    }
    for (size_t i = 0; i < count; i++) {
        append_bytes(&cursor, &pairs[i].key);
        append_bytes(&cursor, &pairs[i].value);
    }
    *to = *from;
    to->results = results;
    to->members = members;
}
