#include "tests/simulation/etcd/mvcc.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "tests/simulation/must_alloc.h"

int mvcc_bytes_compare(struct kv_bytes a, struct kv_bytes b)
{
    size_t len = a.len < b.len ? a.len : b.len;
    int order = len == 0 ? 0 : memcmp(a.bytes, b.bytes, len);

    return order != 0 ? order : (a.len > b.len) - (a.len < b.len);
}

bool mvcc_bytes_equal(struct kv_bytes a, struct kv_bytes b)
{
    return a.len == b.len && mvcc_bytes_compare(a, b) == 0;
}

static int key_order(const struct mvcc_key *a, const struct mvcc_key *b)
{
    return mvcc_bytes_compare(a->name, b->name);
}

/* Replaces RB_GENERATE_STATIC(), which uses __unused, a macro that glibc lacks. */
#define TREE_ATTRIBUTES __attribute__((unused)) static
RB_PROTOTYPE_INTERNAL(key_tree, mvcc_key, order, key_order, TREE_ATTRIBUTES)
RB_GENERATE_INTERNAL(key_tree, mvcc_key, order, key_order, TREE_ATTRIBUTES)

/* Casts away const, because the tree.h macros do not accept it even for lookups. */
static struct key_tree *tree_of(const struct mvcc *mvcc)
{
    return (struct key_tree *)(uintptr_t)&mvcc->tree;
}

/* ---- reads ---- */

const struct mvcc_key *mvcc_first(const struct mvcc *mvcc, struct kv_bytes from)
{
    struct mvcc_key wanted = {.name = from};

    return RB_NFIND(key_tree, tree_of(mvcc), &wanted);
}

const struct mvcc_key *mvcc_next(const struct mvcc_key *key)
{
    return RB_NEXT(key_tree, NULL, (struct mvcc_key *)(uintptr_t)key);
}

/* Returns how many of the key's versions were written at or before `revision`. */
static size_t count_until(const struct mvcc_key *key, uint64_t revision)
{
    size_t low = 0, high = key->count;

    /* Fast path: most reads want the latest version. */
    if (high > 0 && key->versions[high - 1].mod_revision <= revision)
        return high;
    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (key->versions[middle].mod_revision <= revision)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

const struct mvcc_version *mvcc_at(const struct mvcc_key *key, uint64_t revision)
{
    size_t count = count_until(key, revision);
    /* count > 0 implies that key->versions is not NULL, which clang-tidy cannot see. */
    /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference) */
    return count > 0 && key->versions[count - 1].number > 0 ? &key->versions[count - 1]
                                                            : NULL;
}

const struct mvcc_version *mvcc_find(const struct mvcc *mvcc, struct kv_bytes name,
                                     uint64_t revision)
{
    struct mvcc_key wanted = {.name = name};
    const struct mvcc_key *key = RB_FIND(key_tree, tree_of(mvcc), &wanted);

    return key != NULL ? mvcc_at(key, revision) : NULL;
}

/* ---- writes ---- */

static struct mvcc_key *key_new(struct mvcc *mvcc, struct kv_bytes name)
{
    struct mvcc_key *key = must_alloc(calloc(1, sizeof *key + name.len));

    if (name.len > 0)
        memcpy(key->bytes, name.bytes, name.len);
    key->name = (struct kv_bytes){key->bytes, name.len};
    RB_INSERT(key_tree, &mvcc->tree, key);
    return key;
}

/* Appends a version to the key, which takes ownership of the version's value. */
static void append_version(struct mvcc_key *key, const struct mvcc_version *version)
{
    assert(key->count == 0 ||
           key->versions[key->count - 1].mod_revision < version->mod_revision);
    if (key->count == key->capacity) {
        key->capacity = key->capacity == 0 ? 1 : 2 * key->capacity;
        key->versions =
            must_alloc(realloc(key->versions, key->capacity * sizeof *key->versions));
    }
    key->versions[key->count++] = *version;
}

static struct kv_bytes copy_value(struct kv_bytes value)
{
    void *bytes;

    if (value.len == 0)
        return (struct kv_bytes){0};
    bytes = must_alloc(malloc(value.len));
    memcpy(bytes, value.bytes, value.len);
    return (struct kv_bytes){bytes, value.len};
}

void mvcc_put(struct mvcc *mvcc, struct kv_bytes name, struct kv_bytes value,
              uint64_t lease, uint64_t revision)
{
    struct mvcc_key wanted = {.name = name},
                    *key = RB_FIND(key_tree, &mvcc->tree, &wanted);
    const struct mvcc_version *last;
    struct mvcc_version version = {.mod_revision = revision,
                                   .create_revision = revision,
                                   .number = 1,
                                   .lease = lease,
                                   .value = copy_value(value)};

    if (key == NULL)
        key = key_new(mvcc, name);
    last = mvcc_at(key, UINT64_MAX);
    if (last != NULL) {
        version.create_revision = last->create_revision;
        version.number = last->number + 1;
    }
    append_version(key, &version);
}

void mvcc_delete(const struct mvcc_key *key, uint64_t revision)
{
    append_version((struct mvcc_key *)(uintptr_t)key,
                   &(struct mvcc_version){.mod_revision = revision});
}

/* ---- compaction, copying and clearing ---- */

static void drop_oldest_versions(struct mvcc_key *key, size_t count)
{
    for (size_t i = 0; i < count; i++)
        free((void *)(uintptr_t)key->versions[i].value.bytes);
    key->count -= count;
    if (count > 0)
        memmove(key->versions, key->versions + count, key->count * sizeof *key->versions);
}

static void key_free(struct mvcc *mvcc, struct mvcc_key *key)
{
    RB_REMOVE(key_tree, &mvcc->tree, key);
    drop_oldest_versions(key, key->count);
    free(key->versions);
    free(key);
}

void mvcc_compact(struct mvcc *mvcc, uint64_t revision)
{
    struct mvcc_key *key, *next;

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

void mvcc_copy(struct mvcc *to, const struct mvcc *from)
{
    struct mvcc_key *key;

    RB_FOREACH(key, key_tree, tree_of(from))
    {
        struct mvcc_key *copy = key_new(to, key->name);

        for (size_t i = 0; i < key->count; i++) {
            struct mvcc_version version = key->versions[i];

            version.value = copy_value(version.value);
            append_version(copy, &version);
        }
    }
}

void mvcc_clear(struct mvcc *mvcc)
{
    struct mvcc_key *key;

    while ((key = RB_ROOT(&mvcc->tree)) != NULL)
        key_free(mvcc, key);
}
