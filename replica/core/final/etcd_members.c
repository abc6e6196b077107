#include "replica/core/final/etcd_members.h"

#include <assert.h>
#include <string.h>

enum { VALUE_VERSION = 1 };

void kv_members_take(struct kv_members *m, const struct kv_answer *response)
{
    m->count = response->member_count <= KV_MEMBERS_MAX ? response->member_count : 0;
    if (m->count > 0)
        memcpy(m->id, response->members, m->count * sizeof *m->id);
}

void kv_members_put(const struct kv_members *m, struct writer *w)
{
    assert(m->count <= KV_MEMBERS_MAX);
    write_u8(w, VALUE_VERSION);
    write_varint(w, m->epoch);
    write_u8(w, (uint8_t)m->count);
    for (size_t i = 0; i < m->count; i++)
        write_u64(w, m->id[i]);
}

enum err kv_members_get(const struct kv_bytes *value, struct kv_members *m)
{
    struct reader r = reader_of(value->bytes, value->len);
    uint8_t version = read_u8(&r);

    m->epoch = read_varint(&r);
    m->count = read_u8(&r);
    if (m->count > KV_MEMBERS_MAX)
        return ERR_MALFORMED;
    for (size_t i = 0; i < m->count; i++)
        m->id[i] = read_u64(&r);
    return reader_done(&r) && version == VALUE_VERSION ? ERR_OK : ERR_MALFORMED;
}

/* Returns the number of members that are in both lists. */
static size_t count_common(const struct kv_members *old, const struct kv_members *now)
{
    size_t count = 0;

    for (size_t i = 0; i < old->count; i++)
        for (size_t j = 0; j < now->count; j++)
            count += old->id[i] == now->id[j];
    return count;
}

bool kv_members_equal(const struct kv_members *a, const struct kv_members *b)
{
    return a->count == b->count && count_common(a, b) == a->count;
}

bool kv_members_follow(const struct kv_members *old, const struct kv_members *now)
{
    return old->count == 0 || now->count == 0 || 2 * count_common(old, now) > old->count;
}
