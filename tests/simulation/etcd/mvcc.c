#include "tests/simulation/etcd/mvcc.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "tests/simulation/must_alloc.h"

int bytes_order(struct kv_bytes a, struct kv_bytes b)
{
    size_t len = a.len < b.len ? a.len : b.len;
    int order = len == 0 ? 0 : memcmp(a.bytes, b.bytes, len);

    return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

bool bytes_equal(struct kv_bytes a, struct kv_bytes b)
{
    return a.len == b.len && bytes_order(a, b) == 0;
}

static int key_order(const struct key *a, const struct key *b)
{
    return bytes_order(a->name, b->name);
}

/* Replaces RB_GENERATE_STATIC(), which uses __unused, a macro that glibc lacks. */
#define TREE_ATTRIBUTES __attribute__((unused)) static
RB_PROTOTYPE_INTERNAL(key_tree, key, order, key_order, TREE_ATTRIBUTES)
RB_GENERATE_INTERNAL(key_tree, key, order, key_order, TREE_ATTRIBUTES)

/* Casts away const, because the tree.h macros do not accept it even for lookups. */
static struct key_tree *tree_of(const struct versions *mvcc)
{
    return (struct key_tree *)(uintptr_t)&mvcc->tree;
}

/* ---- reads ---- */

const struct key *versions_first(const struct versions *mvcc, struct kv_bytes from)
{
    struct key wanted = {.name = from};

    return RB_NFIND(key_tree, tree_of(mvcc), &wanted);
}

const struct key *versions_next(const struct key *key)
{
    return RB_NEXT(key_tree, NULL, (struct key *)(uintptr_t)key);
}

/* Returns how many of the key's versions were written at or before `revision`. */
static size_t count_until(const struct key *key, uint64_t revision)
{
    size_t low = 0, high = key->count;

    /* Fast path: most reads want the latest version. */
    if (high > 0 && key->versions[high - 1].changed <= revision)
        return high;
    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (key->versions[middle].changed <= revision)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct version *versions_at(const struct key *key, uint64_t revision)
{
    size_t count = count_until(key, revision);
    /* count > 0 implies that key->versions is not NULL, which clang-tidy cannot see. */
    /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference) */
    return count > 0 && key->versions[count - 1].number > 0 ? &key->versions[count - 1]
                                                            : NULL;
}

const struct version *versions_find(const struct versions *mvcc, struct kv_bytes name,
                                    uint64_t revision)
{
    struct key wanted = {.name = name};
    const struct key *key = RB_FIND(key_tree, tree_of(mvcc), &wanted);

    return key != NULL ? versions_at(key, revision) : NULL;
}

/* ---- writes ---- */

static struct key *key_new(struct versions *mvcc, struct kv_bytes name)
{
    struct key *key = must(calloc(1, sizeof *key + name.len));

    if (name.len > 0)
        memcpy(key->bytes, name.bytes, name.len);
    key->name = (struct kv_bytes){key->bytes, name.len};
    RB_INSERT(key_tree, &mvcc->tree, key);
    return key;
}

/* Appends a version to the key, which takes ownership of the version's value. */
static void append_version(struct key *key, const struct version *version)
{
    assert(key->count == 0 || key->versions[key->count - 1].changed < version->changed);
    if (key->count == key->size) {
        key->size = key->size == 0 ? 1 : 2 * key->size;
        key->versions = must(realloc(key->versions, key->size * sizeof *key->versions));
    }
    key->versions[key->count++] = *version;
}

static struct kv_bytes copy_value(struct kv_bytes value)
{
    void *bytes;

    if (value.len == 0)
        return (struct kv_bytes){0};
    bytes = must(malloc(value.len));
    memcpy(bytes, value.bytes, value.len);
    return (struct kv_bytes){bytes, value.len};
}

void versions_put(struct versions *mvcc, struct kv_bytes name, struct kv_bytes value,
                  uint64_t lease, uint64_t revision)
{
    struct key wanted = {.name = name}, *key = RB_FIND(key_tree, &mvcc->tree, &wanted);
    const struct version *last;
    struct version version = {.changed = revision,
                              .created = revision,
                              .number = 1,
                              .lease = lease,
                              .value = copy_value(value)};

    if (key == NULL)
        key = key_new(mvcc, name);
    last = versions_at(key, UINT64_MAX);
    if (last != NULL) {
        version.created = last->created;
        version.number = last->number + 1;
    }
    append_version(key, &version);
}

void versions_delete(const struct key *key, uint64_t revision)
{
    append_version((struct key *)(uintptr_t)key, &(struct version){.changed = revision});
}

/* ---- compaction, copying and clearing ---- */

static void drop_oldest_versions(struct key *key, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free((void *)(uintptr_t)key->versions[i].value.bytes);
    key->count -= count;
    if (count > 0)
        memmove(key->versions, key->versions + count, key->count * sizeof *key->versions);
}

static void key_free(struct versions *mvcc, struct key *key)
{
    RB_REMOVE(key_tree, &mvcc->tree, key);
    drop_oldest_versions(key, key->count);
    free(key->versions);
    free(key);
}

void versions_compact(struct versions *mvcc, uint64_t revision)
{
    struct key *key, *next;

    RB_FOREACH_SAFE(key, key_tree, &mvcc->tree, next)
    {
        size_t old = count_until(key, revision);

        /* Keep the version that a read at `revision` returns, unless it is a deletion. */
        if (old > 0 && key->versions[old - 1].number > 0)
            old--;
        if (old == key->count)
            key_free(mvcc, key);
        else
            drop_oldest_versions(key, old);
    }
}

void versions_copy(struct versions *to, const struct versions *from)
{
    struct key *key;

    RB_FOREACH(key, key_tree, tree_of(from))
    {
        struct key *copy = key_new(to, key->name);

        for (size_t i = 0; i < key->count; i++) {
            struct version version = key->versions[i];

            version.value = copy_value(version.value);
            append_version(copy, &version);
        }
    }
}

void versions_clear(struct versions *mvcc)
{
    struct key *key;

    while ((key = RB_ROOT(&mvcc->tree)) != NULL)
        key_free(mvcc, key);
}
