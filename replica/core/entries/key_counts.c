#include "replica/core/entries/key_counts.h"

#include <stdlib.h>
#include <string.h>
#define HASH_NONFATAL_OOM 1
#include <uthash.h>

struct key_count {
    size_t count;
    UT_hash_handle hh;
    char name[]; /* with a 0 behind it */
};

/* NULL: the key has no such part, or it is not counted. */
static struct key_count *find(const struct key_counts *c, const char *key,
                              const char *zero)
{
    struct key_count *found = NULL;

    if (zero != NULL)
        HASH_FIND(hh, c->names, key, (size_t)(zero - key), found);
    return found;
}

static struct key_count *add(struct key_counts *c, const char *key, size_t len)
{
    struct key_count *new = calloc(1, sizeof *new + len + 1);

    if (new == NULL)
        return NULL;
    memcpy(new->name, key, len);
    HASH_ADD_KEYPTR(hh, c->names, new->name, len, new);
    if (new->hh.tbl != NULL)
        return new;
    free(new);
    return NULL;
}

void key_counts_change(struct key_counts *c, const char *key, uint8_t key_len, int by)
{
    const char *zero = memchr(key, '\0', key_len);
    struct key_count *of = find(c, key, zero);

    if (zero == NULL) {
        c->others += (size_t)by;
        return;
    }
    if (of == NULL && by > 0)
        of = add(c, key, (size_t)(zero - key));
    if (of == NULL)
        return;
    of->count += (size_t)by;
    if (of->count == 0) {
        HASH_DEL(c->names, of);
        free(of);
    }
}

size_t key_counts_of(const struct key_counts *c, const char *key, uint8_t key_len)
{
    const char *zero = memchr(key, '\0', key_len);
    const struct key_count *of = find(c, key, zero);

    if (zero == NULL)
        return c->others;
    return of != NULL ? of->count : 0;
}

const char *key_counts_most(const struct key_counts *c, size_t *count)
{
    const struct key_count *of, *next, *most = NULL;

    for (of = c->names; of != NULL; of = next) {
        next = of->hh.next;
        if (most == NULL || of->count > most->count)
            most = of;
    }
    *count = most != NULL ? most->count : 0;
    return most != NULL ? most->name : "";
}

void key_counts_clear(struct key_counts *c)
{
    struct key_count *of, *next;

    HASH_ITER(hh, c->names, of, next)
    {
        HASH_DEL(c->names, of);
        free(of);
    }
    c->others = 0;
}
