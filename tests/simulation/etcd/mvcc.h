/* tests/simulation/etcd/mvcc.h: The multi-version key space of the simulated etcd: keys
 * in byte order, each with all its past versions. */
#ifndef SIMULATION_ETCD_MVCC_H
#define SIMULATION_ETCD_MVCC_H
#include <bsd/sys/tree.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/core/kv.h"

/* The state of a key after one put or delete. */
struct version {
    uint64_t changed, created; /* as in etcd's KeyValue */
    uint64_t number;           /* puts since the key was created; 0 marks a deletion */
    uint64_t lease;
    struct kv_bytes value; /* owned by this version */
};

struct key {
    RB_ENTRY(key) order;
    struct kv_bytes name;
    struct version *versions; /* oldest first */
    size_t count, size;
    uint8_t bytes[]; /* storage for `name` */
};

RB_HEAD(key_tree, key);

/* A zero-initialised struct is an empty key space. */
struct versions {
    struct key_tree tree;
};

/* Compare two keys or values byte by byte. A prefix sorts before the longer string. */
int bytes_order(struct kv_bytes a, struct kv_bytes b);
bool bytes_equal(struct kv_bytes a, struct kv_bytes b);

/* Iterate in key order: mvcc_first() returns the first key >= `from`, and mvcc_next() the
 * successor of `key`. Both include deleted keys, and return NULL at the end. */
const struct key *versions_first(const struct versions *mvcc, struct kv_bytes from);
const struct key *versions_next(const struct key *key);
/* Returns the key's version as of `revision` (UINT64_MAX for the latest), or NULL if the
 * key did not exist then. */
const struct version *versions_at(const struct key *key, uint64_t revision);
/* Like mvcc_at(), but looks the key up by name. */
const struct version *versions_find(const struct versions *mvcc, struct kv_bytes name,
                                    uint64_t revision);

/* Put or delete a key at `revision`, which must be higher than that of the key's last
 * change. Pointers to the bytes of existing values stay valid. */
void versions_put(struct versions *mvcc, struct kv_bytes name, struct kv_bytes value,
                  uint64_t lease, uint64_t revision);
void versions_delete(const struct key *key, uint64_t revision);

/* Discards the versions that only reads below `revision` could return. */
void versions_compact(struct versions *mvcc, uint64_t revision);
/* Deep-copies all keys and versions into `to`, which must be empty. */
void versions_copy(struct versions *to, const struct versions *from);
void versions_clear(struct versions *mvcc);

#endif
