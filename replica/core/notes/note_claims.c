#include "replica/core/notes/note_claims.h"

#include <stdlib.h>
#include <string.h>
#define HASH_NONFATAL_OOM 1
#include <uthash.h>

struct tracked_key {
    UT_hash_handle hh;
    size_t claims;        /* reference count */
    uint64_t foreign_ops; /* ops of other nodes that were applied to the key */
    char bytes[];
};

struct tracked_claim {
    UT_hash_handle hh;
    struct id id;
    struct tracked_key *key;
    uint64_t foreign_ops; /* key->foreign_ops when the claim was added */
    uint64_t added_ms;
    struct note_claim claim;
};

static struct tracked_key *find_key(const struct note_claims *c, const char *key,
                                    uint8_t key_len)
{
    struct tracked_key *found;

    HASH_FIND(hh, c->keys, key, key_len, found);
    return found;
}

/* Returns NULL if out of memory. */
static struct tracked_key *hold_key(struct note_claims *c, const char *key,
                                    uint8_t key_len)
{
    struct tracked_key *held = find_key(c, key, key_len);

    if (held == NULL) {
        held = calloc(1, sizeof *held + key_len);
        if (held == NULL)
            return NULL;
        memcpy(held->bytes, key, key_len);
        HASH_ADD_KEYPTR(hh, c->keys, held->bytes, key_len, held);
        if (held->hh.tbl == NULL) {
            free(held);
            return NULL;
        }
    }
    held->claims++;
    return held;
}

static void free_claim(struct note_claims *c, struct tracked_claim *claim)
{
    if (claim->key != NULL && --claim->key->claims == 0) {
        HASH_DEL(c->keys, claim->key);
        free(claim->key);
    }
    free(claim);
}

void note_claims_add(struct note_claims *c, const struct id *id, const char *key,
                     uint8_t key_len, bool is_current, uint64_t now_ms)
{
    struct tracked_claim *claim;

    HASH_FIND(hh, c->claims, id, sizeof *id, claim);
    if (claim != NULL) {
        HASH_DEL(c->claims, claim);
        free_claim(c, claim);
    }
    claim = malloc(sizeof *claim);
    if (claim == NULL)
        return;
    *claim = (struct tracked_claim){.id = *id,
                                    .key = hold_key(c, key, key_len),
                                    .added_ms = now_ms,
                                    .claim.was_current = is_current};
    if (claim->key != NULL) {
        claim->foreign_ops = claim->key->foreign_ops;
        HASH_ADD(hh, c->claims, id, sizeof claim->id, claim);
    }
    if (claim->hh.tbl == NULL)
        free_claim(c, claim);
}

struct note_claim *note_claims_find(const struct note_claims *c, const struct id *id,
                                    const char *key, uint8_t key_len)
{
    struct tracked_claim *found;

    HASH_FIND(hh, c->claims, id, sizeof *id, found);
    if (found == NULL || found->key != find_key(c, key, key_len))
        return NULL;
    found->claim.contested = found->key->foreign_ops != found->foreign_ops;
    return &found->claim;
}

void note_claims_contest(struct note_claims *c, const char *key, uint8_t key_len)
{
    struct tracked_key *found = find_key(c, key, key_len);

    if (found != NULL)
        found->foreign_ops++;
}

void note_claims_expire(struct note_claims *c, uint64_t before_ms)
{
    struct tracked_claim *claim, *next;

    HASH_ITER(hh, c->claims, claim, next)
    {
        if (claim->added_ms >= before_ms)
            break;
        HASH_DEL(c->claims, claim);
        free_claim(c, claim);
    }
}
