#include "tests/simulation/etcd/kv_validate.h"

#include "tests/simulation/etcd/mvcc.h"

bool kv_has_prefix(struct kv_bytes bytes, struct kv_bytes prefix)
{
    return bytes.len >= prefix.len &&
           mvcc_bytes_equal((struct kv_bytes){bytes.bytes, prefix.len}, prefix);
}

static size_t txn_bytes(const struct kv_txn *txn)
{
    const struct kv_op *lists[] = {txn->then, txn->otherwise};
    const size_t counts[] = {txn->then_count, txn->otherwise_count};
    size_t sum = 0;

    for (size_t i = 0; i < txn->compare_count; i++)
        sum += txn->compares[i].key.len + txn->compares[i].value.len;
    for (size_t list = 0; list < 2; list++)
        for (size_t i = 0; i < counts[list]; i++)
            sum += lists[list][i].key.len + lists[list][i].value.len +
                   lists[list][i].after.len;
    return sum;
}

static bool is_single_key_op(const struct kv_op *op)
{
    return op->kind == KV_PUT || op->kind == KV_GET;
}

/* Returns true if another op in `ops` puts or deletes the key that `put` writes. */
static bool conflicts(const struct kv_op *put, const struct kv_op *ops, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (&ops[i] == put)
            continue;
        if (ops[i].kind == KV_PUT && mvcc_bytes_equal(ops[i].key, put->key))
            return true;
        if (ops[i].kind == KV_DELETE_PREFIX && kv_has_prefix(put->key, ops[i].key))
            return true;
    }
    return false;
}

static bool ops_are_valid(const struct kv_op *ops, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (is_single_key_op(&ops[i]) && ops[i].key.len == 0)
            return false;
        if (ops[i].kind == KV_PUT && conflicts(&ops[i], ops, count))
            return false;
    }
    return true;
}

enum kv_outcome kv_validate_txn(const struct kv_txn *txn)
{
    if (txn->compare_count > KV_OPS_MAX || txn->then_count > KV_OPS_MAX ||
        txn->otherwise_count > KV_OPS_MAX || txn_bytes(txn) > KV_BYTES_MAX)
        return KV_TOO_LARGE;
    for (size_t i = 0; i < txn->compare_count; i++)
        if (txn->compares[i].key.len == 0)
            return KV_REFUSED;
    return ops_are_valid(txn->then, txn->then_count) &&
                   ops_are_valid(txn->otherwise, txn->otherwise_count)
               ? KV_OK
               : KV_REFUSED;
}
