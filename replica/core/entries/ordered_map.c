#include "replica/core/entries/ordered_map.h"

#include <assert.h>
#include <bsd/sys/tree.h>
#include <stdlib.h>
#include <string.h>

#include "common/text/name.h"
#include "replica/block/mutant.h"
#include "replica/core/entries/key_counts_by_name.h"
#include "replica/tables/set_digest.h"

enum {
    ORDERED_MAP_VERSION = 1,
    VERSION_BITS = 48, /* of a key's version, which fills the padding of struct node */
    KEY_MIN = 1 + 1 + 1 + 1, /* minimum encoded size of a key and its value */
};

/* A key and its value in a single allocation. Two allocations would use a quarter more
 * memory. */
struct node {
    RB_ENTRY(node) order;
    /* The version that the snapshot in progress must write, if the key has changed since
     * the snapshot began; otherwise NULL. */
    struct node *before;
    /* Length of the value. 0 marks a tombstone: a deleted key that the snapshot has yet
     * to write. */
    uint32_t len;
    uint32_t timer; /* index + 1 in map.timers; 0 if the key has no timer */
    uint64_t version : VERSION_BITS;
    bool vacant; /* see ordered_map_schedule() */
    uint8_t key_len;
    char key[]; /* the key's bytes, followed by the value's */
};

RB_HEAD(order, node);

struct timer {
    uint64_t due_ms;
    struct node *node;
};

struct ordered_map {
    struct order order;
    void (*hash)(struct hash *, const void *, size_t);
    size_t count, bytes; /* number of live keys; size of their keys and values */
    uint64_t version;
    struct digest digest;
    struct key_counts names;
    void *index;
    /* called after each change to update a secondary index; NULL if there is none */
    ordered_map_changed_fn *changed;
    size_t vacant;        /* number of vacant keys */
    struct timer *timers; /* a binary min-heap by due_ms */
    size_t timer_count, timers_size;
    struct {
        bool active, count_written; /* count_written: the key count has been encoded */
        struct node *next;          /* next node to write; NULL when all are written */
        size_t count;
    } snapshot;
    struct {
        uint64_t left;
        struct node *last;
    } decoding;
};

/* Sentinel for node.before: the key did not exist when the snapshot began. */
static struct node absent;

static int node_order(const struct node *a, const struct node *b)
{
    return name_compare(a->key, a->key_len, b->key, b->key_len);
}

/* Equivalent to RB_GENERATE_STATIC(), which cannot be used because glibc does not define
 * the __unused that libbsd's macro needs. */
#define ORDER_ATTRIBUTES __attribute__((unused)) static
RB_PROTOTYPE_INTERNAL(order, node, order, node_order, ORDER_ATTRIBUTES)
RB_GENERATE_INTERNAL(order, node, order, node_order, ORDER_ATTRIBUTES)

/* ---- lookup ---- */

/* Returns the first node > key (>= if `inclusive` is set), or NULL. */
static struct node *seek(const struct ordered_map *map, const char *key, uint8_t key_len,
                         bool inclusive)
{
    struct node *node = RB_ROOT(&map->order), *found = NULL;

    while (node != NULL) {
        int order = name_compare(node->key, node->key_len, key, key_len);

        if (order > 0 || (order == 0 && inclusive)) {
            found = node;
            node = RB_LEFT(node, order);
        } else
            node = RB_RIGHT(node, order);
    }
    return found;
}

static struct node *find(const struct ordered_map *map, const char *key, uint8_t key_len)
{
    struct node *node = seek(map, key, key_len, true);

    return node != NULL && name_compare(node->key, node->key_len, key, key_len) == 0
               ? node
               : NULL;
}

static struct ordered_map_value value_of(const struct node *node)
{
    return node != NULL && node->len > 0
               ? (struct ordered_map_value){(const uint8_t *)node->key + node->key_len,
                                            node->len}
               : (struct ordered_map_value){.bytes = NULL};
}

struct ordered_map_value ordered_map_get(const struct ordered_map *map, const char *key,
                                         uint8_t key_len)
{
    return value_of(find(map, key, key_len));
}

uint64_t ordered_map_version(const struct ordered_map *map)
{
    return map->version;
}

uint64_t ordered_map_key_version(const struct ordered_map *map, const char *key,
                                 uint8_t key_len)
{
    const struct node *node = find(map, key, key_len);

    return node != NULL && node->len > 0 ? node->version : 0;
}

size_t ordered_map_count(const struct ordered_map *map)
{
    return map->count;
}

const struct key_counts *ordered_map_key_counts(const struct ordered_map *map)
{
    return &map->names;
}

bool ordered_map_next(const struct ordered_map *map, const char *key, uint8_t key_len,
                      struct ordered_map_cursor *next)
{
    struct node *node = seek(map, key, key_len, false);

    while (node != NULL && node->len == 0)
        node = RB_NEXT(order, &map->order, node);
    if (node == NULL)
        return false;
    *next = (struct ordered_map_cursor){node->key, node->key_len, value_of(node)};
    return true;
}

/* ---- timers ---- */

static void put_timer(struct ordered_map *map, size_t i, struct timer timer)
{
    map->timers[i] = timer;
    timer.node->timer = (uint32_t)i + 1;
}

/* Puts `timer` into the heap, whose element i is unused. */
static void sift_timer(struct ordered_map *map, size_t i, struct timer timer)
{
    for (; i > 0 && map->timers[(i - 1) / 2].due_ms > timer.due_ms; i = (i - 1) / 2)
        put_timer(map, i, map->timers[(i - 1) / 2]);
    for (size_t child; (child = 2 * i + 1) < map->timer_count; i = child) {
        if (child + 1 < map->timer_count &&
            map->timers[child + 1].due_ms < map->timers[child].due_ms)
            child++;
        if (map->timers[child].due_ms >= timer.due_ms)
            break;
        put_timer(map, i, map->timers[child]);
    }
    put_timer(map, i, timer);
}

static void cancel_timer(struct ordered_map *map, struct node *node)
{
    if (node->timer == 0)
        return;
    if (node->timer != map->timer_count--)
        sift_timer(map, node->timer - 1, map->timers[map->timer_count]);
    node->timer = 0;
}

static bool reserve_timer(struct ordered_map *map)
{
    const size_t size = map->timers_size > 0 ? 2 * map->timers_size : 64;
    struct timer *timers;

    if (map->timer_count < map->timers_size)
        return true;
    timers = realloc(map->timers, size * sizeof *timers);
    if (timers == NULL)
        return false;
    map->timers = timers;
    map->timers_size = size;
    return true;
}

static void set_vacant(struct ordered_map *map, struct node *node, bool vacant)
{
    if (node->vacant == vacant)
        return;
    node->vacant = vacant;
    map->vacant += vacant ? 1 : -(size_t)1;
    key_counts_change(&map->names, node->key, node->key_len, vacant ? -1 : 1);
}

bool ordered_map_schedule(struct ordered_map *map, const char *key, uint8_t key_len,
                          uint64_t due_ms, bool vacant)
{
    struct node *node = find(map, key, key_len);

    assert(node != NULL && node->len > 0);
    set_vacant(map, node, vacant);
    cancel_timer(map, node);
    if (due_ms == UINT64_MAX)
        return true;
    if (!reserve_timer(map))
        return false;
    sift_timer(map, map->timer_count++, (struct timer){due_ms, node});
    return true;
}

uint64_t ordered_map_first_due(const struct ordered_map *map,
                               struct ordered_map_cursor *first)
{
    const struct node *node;

    if (map->timer_count == 0)
        return UINT64_MAX;
    node = map->timers[0].node;
    *first = (struct ordered_map_cursor){node->key, node->key_len, value_of(node)};
    return map->timers[0].due_ms;
}

size_t ordered_map_occupied(const struct ordered_map *map)
{
    return map->count - map->vacant;
}

/* ---- updates ---- */

/* Allocates a node without inserting it. Returns NULL if out of memory. */
static struct node *node_new(const char *key, uint8_t key_len, const uint8_t *bytes,
                             uint32_t len)
{
    struct node *node = malloc(sizeof *node + key_len + len);

    if (node == NULL)
        return NULL;
    *node = (struct node){.len = len, .key_len = key_len};
    memcpy(node->key, key, key_len);
    if (len > 0)
        memcpy(node->key + key_len, bytes, len);
    return node;
}

static void node_free(struct node *node)
{
    if (node == &absent)
        return;
    if (node->before != &absent)
        free(node->before);
    free(node);
}

static void unlink_node(struct ordered_map *map, struct node *node)
{
    cancel_timer(map, node);
    RB_REMOVE(order, &map->order, node);
}

/* Adds the node to the map's digest, key count and size, or removes it if `subtract` is
 * set. */
static void account(struct ordered_map *map, const struct node *node, bool subtract)
{
    uint8_t key[1 + UINT8_MAX];
    struct writer w = writer_of(key, sizeof key);
    struct hash parts[2], hash;

    if (node->len == 0)
        return;
    assert(!subtract ||
           (map->count > 0 && map->bytes >= (size_t)node->key_len + node->len));
    if (map->hash != NULL) {
        write_u8(&w, node->key_len);
        write_bytes(&w, node->key, node->key_len);
        map->hash(&parts[0], key, w.len);
        map->hash(&parts[1], value_of(node).bytes, node->len);
        map->hash(&hash, parts, sizeof parts);
        digest_add(&map->digest, &hash, subtract);
    }
    map->count += subtract ? -(size_t)1 : 1;
    map->bytes += subtract ? -(size_t)(node->key_len + node->len)
                           : (size_t)(node->key_len + node->len);
}

/* Returns true if a snapshot is in progress and has not yet reached the node's key. */
static bool awaits_snapshot(const struct ordered_map *map, const struct node *node)
{
    return map->snapshot.active && map->snapshot.next != NULL &&
           node_order(node, map->snapshot.next) >= 0 && !MUTANT(encode_later);
}

/* Returns the `before` pointer for `new`, which replaces `old` (NULL for a new key): the
 * version that the snapshot must write, or NULL if it needs none. */
static struct node *snapshot_version(const struct ordered_map *map,
                                     const struct node *new, struct node *old)
{
    assert(old == NULL || old->before == NULL || map->snapshot.active);
    if (old != NULL && old->before != NULL)
        return old->before;
    if (!awaits_snapshot(map, new))
        return NULL;
    return old != NULL ? old : &absent;
}

static bool set(struct ordered_map *map, const char *key, uint8_t key_len,
                const uint8_t *bytes, uint32_t len)
{
    struct node *old = find(map, key, key_len), *new;
    const bool existed = old != NULL && old->len > 0;

    if (old == NULL && len == 0)
        return true;
    new = node_new(key, key_len, bytes, len);
    if (new == NULL)
        return false;
    new->version = ++map->version &((UINT64_C(1) << VERSION_BITS) - 1);
    new->before = snapshot_version(map, new, old);
    if (old != NULL)
        set_vacant(map, old, false);
    if (existed != (len > 0))
        key_counts_change(&map->names, key, key_len, existed ? -1 : 1);
    if (old != NULL) {
        account(map, old, true);
        unlink_node(map, old);
        if (map->snapshot.next == old)
            map->snapshot.next = new;
        old->before = NULL;
        if (new->before != old)
            node_free(old);
    }
    if (len == 0 && new->before == NULL) {
        node_free(new);
        return true;
    }
    RB_INSERT(order, &map->order, new);
    account(map, new, false);
    return true;
}

bool ordered_map_set(struct ordered_map *map, const char *key, uint8_t key_len,
                     const uint8_t *bytes, uint32_t len)
{
    return set(map, key, key_len, bytes, len) &&
           (map->changed == NULL ||
            map->changed(map, key, key_len, map->decoding.left > 0));
}

void ordered_map_set_index(struct ordered_map *map, void *index,
                           ordered_map_changed_fn *changed)
{
    /* A secondary index attached to a non-empty map would miss the existing keys. */
    assert(RB_EMPTY(&map->order));
    map->index = index;
    map->changed = changed;
}

void *ordered_map_index(const struct ordered_map *map)
{
    return map->index;
}

/* ---- struct store ---- */

void *ordered_map_create(size_t items_max,
                         void (*hash)(struct hash *, const void *, size_t))
{
    struct ordered_map *map = calloc(1, sizeof *map);

    /* The items_max limit applies only to counters, not to this map's keys. */
    (void)items_max;
    if (map != NULL)
        map->hash = hash;
    return map;
}

bool ordered_map_clear(void *state, size_t items)
{
    struct ordered_map *map = state;

    for (; !RB_EMPTY(&map->order) && items > 0; items--) {
        struct node *node = RB_ROOT(&map->order);

        unlink_node(map, node);
        node_free(node);
    }
    if (!RB_EMPTY(&map->order))
        return false;
    map->count = map->bytes = map->vacant = 0;
    key_counts_clear(&map->names);
    return true;
}

void ordered_map_destroy(void *state)
{
    struct ordered_map *map = state;

    ordered_map_clear(state, SIZE_MAX);
    free(map->timers);
    free(state);
}

void ordered_map_digest(void *state, void (*hash)(struct hash *, const void *, size_t),
                        struct hash *digest)
{
    const struct ordered_map *map = state;

    /* No hash function is needed here: the map's digest is updated on every change. */
    (void)hash;
    *digest = digest_bytes(&map->digest);
}

unsigned ordered_map_encoding_version(const void *state)
{
    return ordered_map_count(state) > 0 ? ORDERED_MAP_VERSION : 0;
}

size_t ordered_map_encoded_max(void *state)
{
    const struct ordered_map *map = state;

    return 10 + map->bytes + map->count * (1 + 5);
}

static void encode_one(struct writer *w, const struct node *node)
{
    /* A deleted key (length 0) must never be encoded, because decoders reject it. */
    assert(node->len > 0);
    write_u8(w, node->key_len);
    write_bytes(w, node->key, node->key_len);
    write_varint(w, node->len);
    write_bytes(w, value_of(node).bytes, node->len);
}

void ordered_map_encode(void *state, struct writer *w)
{
    struct ordered_map *map = state;
    struct node *node;

    write_varint(w, map->count);
    RB_FOREACH(node, order, &map->order)
    {
        if (node->len > 0)
            encode_one(w, node);
    }
}

void ordered_map_snapshot_begin(void *state)
{
    struct ordered_map *map = state;

    assert(!map->snapshot.active);
    map->snapshot.active = true;
    map->snapshot.count_written = false;
    map->snapshot.next = RB_MIN(order, &map->order);
    map->snapshot.count = map->count;
}

/* Writes the next key as it was when the snapshot began, then frees its saved version and
 * any tombstone. */
static void snapshot_one(struct ordered_map *map, struct writer *w)
{
    struct node *node = map->snapshot.next;
    struct node *saved = node->before;

    if (saved != &absent)
        encode_one(w, saved != NULL ? saved : node);
    map->snapshot.next = RB_NEXT(order, &map->order, node);
    node->before = NULL;
    if (saved != NULL)
        node_free(saved);
    if (node->len == 0) {
        unlink_node(map, node);
        node_free(node);
    }
}

bool ordered_map_snapshot_step(void *state, struct writer *w, size_t items)
{
    struct ordered_map *map = state;

    assert(map->snapshot.active);
    if (!map->snapshot.count_written)
        write_varint(w, map->snapshot.count);
    map->snapshot.count_written = true;
    for (; map->snapshot.next != NULL && items > 0; items--)
        snapshot_one(map, w);
    map->snapshot.active = map->snapshot.next != NULL;
    return !map->snapshot.active;
}

enum err ordered_map_decode_begin(void *state, struct reader *r, unsigned version)
{
    struct ordered_map *map = state;

    assert(RB_EMPTY(&map->order));
    if (version > ORDERED_MAP_VERSION)
        return ERR_VERSION;
    map->decoding.left = read_varint(r);
    /* An empty map is never encoded, so a count of 0 is malformed. */
    return r->bad || version == 0 || map->decoding.left == 0 ||
                   map->decoding.left > r->left / KEY_MIN
               ? ERR_MALFORMED
               : ERR_OK;
}

static enum err decode_one(struct ordered_map *map, struct reader *r,
                           ordered_map_valid_fn *is_valid)
{
    const uint8_t key_len = read_u8(r);
    const char *key = (const char *)read_bytes(r, key_len);
    const uint64_t len = read_varint(r);
    const uint8_t *bytes = read_bytes(r, len);
    struct node *last = map->decoding.last;

    if (r->bad || key_len == 0 || len == 0 || len > UINT32_MAX ||
        !is_valid(bytes, (uint32_t)len) ||
        (last != NULL && name_compare(last->key, last->key_len, key, key_len) >= 0))
        return ERR_MALFORMED;
    if (!ordered_map_set(map, key, key_len, bytes, (uint32_t)len))
        return ERR_MEMORY;
    map->decoding.last = find(map, key, key_len);
    return ERR_OK;
}

enum err ordered_map_decode_step(void *state, struct reader *r, size_t items,
                                 ordered_map_valid_fn *is_valid)
{
    struct ordered_map *map = state;
    enum err err = ERR_OK;

    for (; map->decoding.left > 0 && items > 0 && err == ERR_OK; items--) {
        err = decode_one(map, r, is_valid);
        map->decoding.left--;
    }
    return err == ERR_OK && map->decoding.left > 0 ? ERR_AGAIN : err;
}
