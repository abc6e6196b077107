/* tests/simulation/etcd/mvcc.h: keys in the order of their bytes, each with all versions that it had. */
#ifndef SIMULATION_ETCD_MVCC_H
#define SIMULATION_ETCD_MVCC_H
#include <bsd/sys/tree.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/core/kv.h"

/* A key after a change of it. */
struct version {
    uint64_t changed, created; /* revisions */
    uint64_t number; /* 1 for the first since it was created; 0: the key was deleted */
    uint64_t lease;
    struct kv_bytes value; /* its own */
};

struct key {
    RB_ENTRY(key) order;
    struct kv_bytes name;
    struct version *versions; /* oldest first */
    size_t count, size;
    uint8_t bytes[]; /* the name's */
};

RB_HEAD(key_tree, key);

/* Zero-initialised is empty. */
struct versions {
    struct key_tree tree;
};

/* The bytes of two keys or values. */
int bytes_order(struct kv_bytes a, struct kv_bytes b);
bool bytes_equal(struct kv_bytes a, struct kv_bytes b);

/* The first key that is not below `from`, and the one after a key; NULL: there is none. Keys that no longer exist are among
 * them. */
const struct key *versions_first(const struct versions *all, struct kv_bytes from);
const struct key *versions_next(const struct key *key);
/* How a key was at this revision; NULL: it did not exist. UINT64_MAX: how it is now. */
const struct version *versions_at(const struct key *key, uint64_t revision);
/* The same by name. */
const struct version *versions_find(const struct versions *all, struct kv_bytes name,
                                    uint64_t revision);

/* Both take place at a revision that no change of this key had yet, nor a later one. Neither moves a value. */
void versions_put(struct versions *all, struct kv_bytes name, struct kv_bytes value,
                  uint64_t lease, uint64_t revision);
void versions_delete(const struct key *key, uint64_t revision);

/* Forgets what only reads below this revision would find. */
void versions_compact(struct versions *all, uint64_t revision);
void versions_copy(struct versions *to, const struct versions *from); /* `to` is empty */
void versions_clear(struct versions *all);

#endif
