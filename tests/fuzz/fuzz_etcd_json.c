/* tests/fuzz/fuzz_etcd_json.c: any bytes as an answer of etcd's. The first byte says what was asked, and whether HTTP's status is
 * 200. An answer that is taken has a result for each op, or an id for each member, and all of it can be read. */
#include <stdlib.h>
#include <string.h>

#include "replica/etcd/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_bytes_of(struct kv_bytes bytes)
{
    static volatile uint8_t sum;

    for (size_t i = 0; i < bytes.len; i++)
        sum = (uint8_t)(sum + ((const uint8_t *)bytes.bytes)[i]);
}

static void check(const struct etcd_json_shape *shape, const struct kv_response *answer)
{
    size_t count = answer->succeeded ? shape->then_count : shape->otherwise_count;

    if ((shape->kind == KV_MEMBERS) != (answer->member_count != 0) ||
        (shape->kind == KV_MEMBERS) != (answer->revision == 0) ||
        (shape->kind == KV_GRANT) != (answer->lease != 0) ||
        answer->result_count != count)
        abort();
    for (size_t i = 0; i < answer->member_count; i++)
        if (answer->members[i] == 0)
            abort();
    for (size_t i = 0; i < count; i++)
        for (size_t j = 0; j < answer->results[i].count; j++) {
            read_bytes_of(answer->results[i].pairs[j].key);
            read_bytes_of(answer->results[i].pairs[j].value);
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct etcd_json_shape shape = {.then = {KV_PUT, KV_GET_PREFIX},
                                    .otherwise = {KV_GET}};
    struct etcd_json_response answer;
    struct etcd_json_status said;
    char version[ETCD_JSON_VERSION_MAX];
    const char *body;
    unsigned status;

    if (size == 0)
        return 0;
    body = (const char *)data + 1;
    size--;
    status = data[0] & 1 ? 200 : 400;
    shape.kind = (data[0] & 2) != 0 ? KV_GRANT : KV_TXN;
    if ((data[0] & 32) != 0)
        shape.kind = KV_MEMBERS;
    shape.then_count = shape.kind == KV_TXN ? data[0] >> 2 & 3 : 0;
    shape.otherwise_count = shape.kind == KV_TXN ? data[0] >> 4 & 1 : 0;
    etcd_json_decode_response(&shape, status, body, size, &answer);
    if (answer.kv.outcome == KV_OK)
        check(&shape, &answer.kv);
    etcd_json_response_free(&answer);
    free(etcd_json_decode_token(status, body, size, &answer));
    etcd_json_decode_version(body, size, version);
    if (etcd_json_decode_status(status, body, size, &said) &&
        (said.revision == 0 || said.index == 0))
        abort();
    return 0;
}
