#include "replica/phones/terms_table.h"

#include <stdatomic.h>

#include "common/base/clock.h"
#include "common/ipc/shared_text.h"
#include "common/ipc/shmem.h"
#include "replica/phones/refusal_table.h"

enum { BUCKETS = 1021, BUCKET_SIZE = 8 }; /* A prime spreads the hashes evenly. */

/* The `time_ms` of a slot that a worker has claimed. */
#define WRITING UINT64_MAX

struct slot {
    _Atomic uint64_t time_ms; /* 0 if the slot is free */
    _Atomic uint64_t phone;   /* a hash */
    _Atomic int64_t max[TERMS_QUOTAS];
    _Atomic unsigned checks_locks;
};

static struct slot *table;

/* Returns the phone's slot, or else the one that it would replace. */
static struct slot *find_slot(uint64_t phone)
{
    struct slot *bucket = &table[phone % BUCKETS * BUCKET_SIZE], *oldest = bucket;

    for (struct slot *slot = bucket; slot < bucket + BUCKET_SIZE; slot++) {
        if (slot->phone == phone)
            return slot;
        if (slot->time_ms < oldest->time_ms)
            oldest = slot;
    }
    return oldest;
}

/* Stores nothing if another worker is writing the same slot. */
static void record(struct msg_text phone, unsigned country,
                   const struct phone_terms *terms)
{
    char key[OF_MAX_BYTES + 1];
    struct slot *slot;
    uint64_t hash;
    bool is_known;

    refusal_table_key(phone, country, key);
    hash = shared_text_hash(key);
    slot = find_slot(hash);
    if (atomic_exchange(&slot->time_ms, WRITING) == WRITING)
        return;
    is_known = atomic_exchange(&slot->phone, hash) == hash;
    for (size_t i = 0; i < TERMS_QUOTAS; i++) {
        const bool is_emptied =
            is_known && terms->max[i] == TERMS_UNKNOWN && slot->max[i] != TERMS_UNKNOWN;

        slot->max[i] = is_emptied ? TERMS_NO_MAX : terms->max[i];
    }
    slot->checks_locks = terms->checks_locks;
    slot->time_ms = clock_wall_ms();
}

enum err terms_table_map(void)
{
    table = shmem_map(sizeof *table * BUCKETS * BUCKET_SIZE);
    if (table == NULL)
        return ERR_MEMORY;
    phone_terms_set_handler(record);
    return ERR_OK;
}

uint64_t terms_table_find(const char *key, struct phone_terms *terms)
{
    const uint64_t hash = shared_text_hash(key);
    const struct slot *slot;
    uint64_t time_ms;

    if (table == NULL)
        return 0;
    slot = find_slot(hash);
    time_ms = slot->time_ms;
    for (size_t i = 0; i < TERMS_QUOTAS; i++)
        terms->max[i] = slot->max[i];
    terms->checks_locks = slot->checks_locks != 0;
    return time_ms != WRITING && slot->phone == hash && slot->time_ms == time_ms ? time_ms
                                                                                 : 0;
}
