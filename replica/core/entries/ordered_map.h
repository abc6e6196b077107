/* replica/core/entries/ordered_map.h: keys in order, each with some bytes, as a store for components. It has what struct store needs: a
 * digest, and a checkpoint in pieces. No I/O. */
#ifndef REPLICA_CORE_ENTRIES_ORDERED_MAP_H
#define REPLICA_CORE_ENTRIES_ORDERED_MAP_H
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "replica/block/component.h"

struct keyed;
struct key_counts;

/* The bytes of a key. They are good until the key's next change. */
struct keyed_value {
    const uint8_t *bytes; /* NULL: there is no such key */
    uint32_t len;
};

struct keyed_value keyed_get(const struct keyed *k, const char *key, uint8_t key_len);
/* Copies the bytes; the old ones may be among them. 0 of them: the key goes. False without memory: nothing has changed. */
bool keyed_set(struct keyed *k, const char *key, uint8_t key_len, const uint8_t *bytes,
               uint32_t len);
/* A component may keep an index beside the keys. changed() runs after each change of a key, and while a checkpoint is read. It returns
 * false without memory; then keyed_set() does, too, though the key has changed. The index is the component's to free. */
typedef bool keyed_changed_fn(struct keyed *k, const char *key, uint8_t key_len,
                              bool decoding);
void keyed_set_index(struct keyed *k, void *index, keyed_changed_fn *changed);
void *keyed_index(const struct keyed *k);

size_t keyed_count(const struct keyed *k);
/* How many keys each name has. */
const struct key_counts *keyed_names(const struct keyed *k);

/* In the order of their bytes: the first key that is above this one, which need not be there; key_len 0: the very first.
 * False: there is none. *next is good until it changes. */
struct keyed_place {
    const char *key;
    uint8_t key_len;
    struct keyed_value value;
};
bool keyed_next(const struct keyed *k, const char *key, uint8_t key_len,
                struct keyed_place *next);

/* The key behind the one that the last call gave; after the last key the first. So a component can look at a few keys now and then, and
 * comes to all of them. False: there is no key. */
bool keyed_walk(struct keyed *k, struct keyed_place *next);

/* For struct store, with version 1. A component reads what others have sent: it gives `good` for a value's bytes. */
typedef bool keyed_good_fn(const uint8_t *bytes, uint32_t len);
unsigned keyed_encodes(const void *state);
void *keyed_create(size_t items_max, void (*hash)(struct hash *, const void *, size_t));
void keyed_destroy(void *state);
bool keyed_clear(void *state, size_t items);
void keyed_digest(void *state, void (*hash)(struct hash *, const void *, size_t),
                  struct hash *digest);
size_t keyed_encoded_max(void *state);
void keyed_encode(void *state, struct writer *w);
void keyed_snapshot_begin(void *state);
bool keyed_snapshot_step(void *state, struct writer *w, size_t items);
enum err keyed_decode_begin(void *state, struct reader *r, unsigned version);
enum err keyed_decode_step(void *state, struct reader *r, size_t items,
                           keyed_good_fn *good);

#endif
