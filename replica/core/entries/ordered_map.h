/* replica/core/entries/ordered_map.h: keys in order, each with some bytes, as a store for components. It has what struct store needs: a
 * digest, and a checkpoint in pieces. No I/O. */
#ifndef REPLICA_CORE_ENTRIES_ORDERED_MAP_H
#define REPLICA_CORE_ENTRIES_ORDERED_MAP_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/block/component.h"

struct ordered_map;
struct key_counts;

/* The bytes of a key. They are good until the key's next change. */
struct ordered_map_value {
    const uint8_t *bytes; /* NULL: there is no such key */
    uint32_t len;
};

struct ordered_map_value ordered_map_get(const struct ordered_map *k, const char *key,
                                         uint8_t key_len);
/* Copies the bytes; the old ones may be among them. 0 of them: the key goes. False without memory: nothing has changed. */
bool ordered_map_set(struct ordered_map *k, const char *key, uint8_t key_len,
                     const uint8_t *bytes, uint32_t len);
/* A component may keep an index beside the keys. changed() runs after each change of a key, and while a checkpoint is read. It returns
 * false without memory; then ordered_map_set() does, too, though the key has changed. The index is the component's to free. */
typedef bool ordered_map_changed_fn(struct ordered_map *k, const char *key,
                                    uint8_t key_len, bool decoding);
void ordered_map_set_index(struct ordered_map *k, void *index,
                           ordered_map_changed_fn *changed);
void *ordered_map_index(const struct ordered_map *k);

size_t ordered_map_count(const struct ordered_map *k);
/* How many keys each name has. */
const struct key_counts *ordered_map_names(const struct ordered_map *k);

/* In the order of their bytes: the first key that is above this one, which need not be there; key_len 0: the very first.
 * False: there is none. *next is good until it changes. */
struct ordered_map_cursor {
    const char *key;
    uint8_t key_len;
    struct ordered_map_value value;
};
bool ordered_map_next(const struct ordered_map *k, const char *key, uint8_t key_len,
                      struct ordered_map_cursor *next);

/* The key behind the one that the last call gave; after the last key the first. So a component can look at a few keys now and then, and
 * comes to all of them. False: there is no key. */
bool ordered_map_walk(struct ordered_map *k, struct ordered_map_cursor *next);

/* For struct store, with version 1. A component reads what others have sent: it gives `good` for a value's bytes. */
typedef bool ordered_map_good_fn(const uint8_t *bytes, uint32_t len);
unsigned ordered_map_encodes(const void *state);
void *ordered_map_create(size_t items_max,
                         void (*hash)(struct hash *, const void *, size_t));
void ordered_map_destroy(void *state);
bool ordered_map_clear(void *state, size_t items);
void ordered_map_digest(void *state, void (*hash)(struct hash *, const void *, size_t),
                        struct hash *digest);
size_t ordered_map_encoded_max(void *state);
void ordered_map_encode(void *state, struct writer *w);
void ordered_map_snapshot_begin(void *state);
bool ordered_map_snapshot_step(void *state, struct writer *w, size_t items);
enum err ordered_map_decode_begin(void *state, struct reader *r, unsigned version);
enum err ordered_map_decode_step(void *state, struct reader *r, size_t items,
                                 ordered_map_good_fn *good);

#endif
