#include "replica/core/entries/ordered_map.h"

#include <assert.h>
#include <bsd/sys/tree.h>
#include <stdlib.h>
#include <string.h>

#include "replica/block/mutant.h"
#include "replica/core/entries/key_counts.h"
#include "replica/tables/digest.h"

enum {
    ORDERED_MAP_VERSION = 1,
    KEY_MIN = 1 + 1 + 1 + 1, /* bytes of an encoded key with its value, at least */
};

/* A key and its value, in one piece: a million of them would take a quarter more in two. */
struct node {
    RB_ENTRY(node) order;
    /* As the snapshot under way has it, if it has changed since that began; NULL: as it is. */
    struct node *before;
    uint32_t
        len; /* of the value; 0: the key is gone, and only the snapshot still has it */
    uint8_t key_len;
    char key[]; /* then the value */
};

RB_HEAD(order, node);

struct ordered_map {
    struct order order;
    void (*hash)(struct hash *, const void *, size_t);
    size_t count, bytes; /* of keys that are there; bytes: theirs and their values' */
    struct digest digest;
    struct key_counts names;
    void *index;
    ordered_map_changed_fn *changed; /* NULL: there is no index */
    struct node *walked;             /* the last one of ordered_map_walk(); NULL: none */
    struct {
        bool under_way, begun; /* begun: it has said how many keys come */
        struct node *next;     /* NULL: all keys have come */
        size_t count;
    } snapshot;
    struct {
        uint64_t left;
        struct node *last;
    } decoding;
};

/* What was before a key that came after the snapshot had begun. */
static struct node nothing;

static int key_order(const char *a, size_t a_len, const char *b, size_t b_len)
{
    int order = memcmp(a, b, a_len < b_len ? a_len : b_len);

    return order != 0 ? order : (int)a_len - (int)b_len;
}

static int node_order(const struct node *a, const struct node *b)
{
    return key_order(a->key, a->key_len, b->key, b->key_len);
}

/* As RB_GENERATE_STATIC(), which says __unused: libbsd's, and not known to a program of glibc's. */
#define ORDER_ATTRIBUTES __attribute__((unused)) static
RB_PROTOTYPE_INTERNAL(order, node, order, node_order, ORDER_ATTRIBUTES)
RB_GENERATE_INTERNAL(order, node, order, node_order, ORDER_ATTRIBUTES)

/* ---- looking ---- */

/* The first node above the key; at: or that of the key itself. */
static struct node *node_from(const struct ordered_map *k, const char *key,
                              uint8_t key_len, bool at)
{
    struct node *node = RB_ROOT(&k->order), *found = NULL;

    while (node != NULL) {
        int order = key_order(node->key, node->key_len, key, key_len);

        if (order > 0 || (order == 0 && at)) {
            found = node;
            node = RB_LEFT(node, order);
        } else
            node = RB_RIGHT(node, order);
    }
    return found;
}

static struct node *find(const struct ordered_map *k, const char *key, uint8_t key_len)
{
    struct node *node = node_from(k, key, key_len, true);

    return node != NULL && key_order(node->key, node->key_len, key, key_len) == 0 ? node
                                                                                  : NULL;
}

static struct ordered_map_value value_of(const struct node *node)
{
    return node != NULL && node->len > 0
               ? (struct ordered_map_value){(const uint8_t *)node->key + node->key_len,
                                            node->len}
               : (struct ordered_map_value){.bytes = NULL};
}

struct ordered_map_value ordered_map_get(const struct ordered_map *k, const char *key,
                                         uint8_t key_len)
{
    return value_of(find(k, key, key_len));
}

size_t ordered_map_count(const struct ordered_map *k)
{
    return k->count;
}

const struct key_counts *ordered_map_names(const struct ordered_map *k)
{
    return &k->names;
}

bool ordered_map_next(const struct ordered_map *k, const char *key, uint8_t key_len,
                      struct ordered_map_cursor *next)
{
    struct node *node = node_from(k, key, key_len, false);

    while (node != NULL && node->len == 0)
        node = RB_NEXT(order, &k->order, node);
    if (node == NULL)
        return false;
    *next = (struct ordered_map_cursor){node->key, node->key_len, value_of(node)};
    return true;
}

bool ordered_map_walk(struct ordered_map *k, struct ordered_map_cursor *next)
{
    struct node *node = k->walked;

    if (k->count == 0)
        return false;
    do {
        node = node != NULL ? RB_NEXT(order, &k->order, node) : NULL;
        if (node == NULL)
            node = RB_MIN(order, &k->order);
    } while (node->len == 0);
    k->walked = node;
    *next = (struct ordered_map_cursor){node->key, node->key_len, value_of(node)};
    return true;
}

/* ---- changes ---- */

/* Not yet in its place. NULL without memory. */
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
    if (node == &nothing)
        return;
    if (node->before != &nothing)
        free(node->before);
    free(node);
}

static void take_out(struct ordered_map *k, struct node *node)
{
    if (node == k->walked)
        k->walked = RB_PREV(order, &k->order, node);
    RB_REMOVE(order, &k->order, node);
}

/* Add what the node has to the digest and the sums, or (minus) take it out. */
static void account(struct ordered_map *k, const struct node *node, bool minus)
{
    uint8_t key[1 + UINT8_MAX];
    struct writer w = writer_of(key, sizeof key);
    struct hash parts[2], hash;

    if (node->len == 0)
        return;
    write_u8(&w, node->key_len);
    write_bytes(&w, node->key, node->key_len);
    k->hash(&parts[0], key, w.len);
    k->hash(&parts[1], value_of(node).bytes, node->len);
    k->hash(&hash, parts, sizeof parts);
    digest_add(&k->digest, &hash, minus);
    k->count += minus ? -(size_t)1 : 1;
    k->bytes += minus ? -(size_t)(node->key_len + node->len)
                      : (size_t)(node->key_len + node->len);
}

/* True if the snapshot under way is still to come to it. */
static bool is_ahead(const struct ordered_map *k, const struct node *node)
{
    return k->snapshot.under_way && k->snapshot.next != NULL &&
           node_order(node, k->snapshot.next) >= 0 && !MUTANT(encode_later);
}

/* What the snapshot is to have of a key that is about to be another. */
static struct node *before(const struct ordered_map *k, const struct node *new,
                           struct node *old)
{
    if (old != NULL && old->before != NULL)
        return old->before;
    if (!is_ahead(k, new))
        return NULL;
    return old != NULL ? old : &nothing;
}

static bool set(struct ordered_map *k, const char *key, uint8_t key_len,
                const uint8_t *bytes, uint32_t len)
{
    struct node *old = find(k, key, key_len), *new;
    const bool was_walked = old != NULL && k->walked == old,
               was_there = old != NULL && old->len > 0;

    if (old == NULL && len == 0)
        return true;
    new = node_new(key, key_len, bytes, len);
    if (new == NULL)
        return false;
    new->before = before(k, new, old);
    if (was_there != (len > 0))
        key_counts_change(&k->names, key, key_len, was_there ? -1 : 1);
    if (old != NULL) {
        account(k, old, true);
        take_out(k, old);
        if (k->snapshot.next == old)
            k->snapshot.next = new;
        old->before = NULL;
        if (new->before != old)
            node_free(old);
    }
    if (len == 0 && new->before == NULL) {
        node_free(new);
        return true;
    }
    RB_INSERT(order, &k->order, new);
    if (was_walked)
        k->walked = new;
    account(k, new, false);
    return true;
}

bool ordered_map_set(struct ordered_map *k, const char *key, uint8_t key_len,
                     const uint8_t *bytes, uint32_t len)
{
    return set(k, key, key_len, bytes, len) &&
           (k->changed == NULL || k->changed(k, key, key_len, k->decoding.left > 0));
}

void ordered_map_set_index(struct ordered_map *k, void *index,
                           ordered_map_changed_fn *changed)
{
    k->index = index;
    k->changed = changed;
}

void *ordered_map_index(const struct ordered_map *k)
{
    return k->index;
}

/* ---- the store ---- */

void *ordered_map_create(size_t items_max,
                         void (*hash)(struct hash *, const void *, size_t))
{
    struct ordered_map *k = calloc(1, sizeof *k);

    (void)items_max; /* That is for counters. */
    if (k != NULL)
        k->hash = hash;
    return k;
}

bool ordered_map_clear(void *state, size_t items)
{
    struct ordered_map *k = state;

    for (; !RB_EMPTY(&k->order) && items > 0; items--) {
        struct node *node = RB_ROOT(&k->order);

        take_out(k, node);
        node_free(node);
    }
    return RB_EMPTY(&k->order);
}

void ordered_map_destroy(void *state)
{
    struct ordered_map *k = state;

    ordered_map_clear(state, SIZE_MAX);
    key_counts_clear(&k->names);
    free(state);
}

void ordered_map_digest(void *state, void (*hash)(struct hash *, const void *, size_t),
                        struct hash *digest)
{
    const struct ordered_map *k = state;

    (void)hash; /* It is kept up with each change. */
    *digest = digest_bytes(&k->digest);
}

unsigned ordered_map_encodes(const void *state)
{
    return ordered_map_count(state) > 0 ? ORDERED_MAP_VERSION : 0;
}

size_t ordered_map_encoded_max(void *state)
{
    const struct ordered_map *k = state;

    return 10 + k->bytes + k->count * (1 + 5);
}

static void encode_one(struct writer *w, const struct node *node)
{
    write_u8(w, node->key_len);
    write_bytes(w, node->key, node->key_len);
    write_varint(w, node->len);
    write_bytes(w, value_of(node).bytes, node->len);
}

void ordered_map_encode(void *state, struct writer *w)
{
    struct ordered_map *k = state;
    struct node *node;

    write_varint(w, k->count);
    RB_FOREACH(node, order, &k->order)
    {
        if (node->len > 0)
            encode_one(w, node);
    }
}

void ordered_map_snapshot_begin(void *state)
{
    struct ordered_map *k = state;

    assert(!k->snapshot.under_way);
    k->snapshot.under_way = true;
    k->snapshot.begun = false;
    k->snapshot.next = RB_MIN(order, &k->order);
    k->snapshot.count = k->count;
}

/* The next key, as it was when the snapshot began. */
static void snapshot_one(struct ordered_map *k, struct writer *w)
{
    struct node *node = k->snapshot.next;
    struct node *was = node->before;

    if (was != &nothing)
        encode_one(w, was != NULL ? was : node);
    k->snapshot.next = RB_NEXT(order, &k->order, node);
    node->before = NULL;
    if (was != NULL)
        node_free(was);
    if (node->len == 0) {
        take_out(k, node);
        node_free(node);
    }
}

bool ordered_map_snapshot_step(void *state, struct writer *w, size_t items)
{
    struct ordered_map *k = state;

    assert(k->snapshot.under_way);
    if (!k->snapshot.begun)
        write_varint(w, k->snapshot.count);
    k->snapshot.begun = true;
    for (; k->snapshot.next != NULL && items > 0; items--)
        snapshot_one(k, w);
    k->snapshot.under_way = k->snapshot.next != NULL;
    return !k->snapshot.under_way;
}

enum err ordered_map_decode_begin(void *state, struct reader *r, unsigned version)
{
    struct ordered_map *k = state;

    if (version > ORDERED_MAP_VERSION)
        return ERR_VERSION;
    k->decoding.left = read_varint(r);
    /* What is empty is not written. */
    return r->bad || version == 0 || k->decoding.left == 0 ||
                   k->decoding.left > r->left / KEY_MIN
               ? ERR_MALFORMED
               : ERR_OK;
}

static enum err decode_one(struct ordered_map *k, struct reader *r,
                           ordered_map_good_fn *good)
{
    const uint8_t key_len = read_u8(r);
    const char *key = (const char *)read_bytes(r, key_len);
    const uint64_t len = read_varint(r);
    const uint8_t *bytes = read_bytes(r, len);
    struct node *last = k->decoding.last;

    if (r->bad || key_len == 0 || len == 0 || len > UINT32_MAX ||
        !good(bytes, (uint32_t)len) ||
        (last != NULL && key_order(last->key, last->key_len, key, key_len) >= 0))
        return ERR_MALFORMED;
    if (!ordered_map_set(k, key, key_len, bytes, (uint32_t)len))
        return ERR_MEMORY;
    k->decoding.last = find(k, key, key_len);
    return ERR_OK;
}

enum err ordered_map_decode_step(void *state, struct reader *r, size_t items,
                                 ordered_map_good_fn *good)
{
    struct ordered_map *k = state;
    enum err err = ERR_OK;

    for (; k->decoding.left > 0 && items > 0 && err == ERR_OK; items--) {
        err = decode_one(k, r, good);
        k->decoding.left--;
    }
    return err == ERR_OK && k->decoding.left > 0 ? ERR_AGAIN : err;
}
