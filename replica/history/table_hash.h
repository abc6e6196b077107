/* replica/history/table_hash.h: Makes uthash hash eight bytes at a time. Its default function
 * is slow for the long keys of reports. All files that search a table must agree on this. */
#ifndef REPLICA_HISTORY_TABLE_HASH_H
#define REPLICA_HISTORY_TABLE_HASH_H
#include <stdint.h>
#include <string.h>

#define HASH_NONFATAL_OOM 1
#include <uthash.h>

static inline uint64_t table_hash_mix(uint64_t hash)
{
    hash *= UINT64_C(0x9e3779b97f4a7c15);
    return hash ^ hash >> 32;
}

static inline unsigned table_hash(const void *key, size_t len)
{
    const uint8_t *bytes = key;
    uint64_t hash = len, word;

    for (; len >= sizeof word; len -= sizeof word, bytes += sizeof word) {
        memcpy(&word, bytes, sizeof word);
        hash = table_hash_mix(hash ^ word);
    }
    for (word = 0; len > 0; len--)
        word = word << 8 | bytes[len - 1];
    return (unsigned)table_hash_mix(table_hash_mix(hash ^ word));
}

#undef HASH_FUNCTION
#define HASH_FUNCTION(key, len, hash) ((hash) = table_hash(key, len))

#endif
