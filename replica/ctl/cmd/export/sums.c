#include "replica/ctl/cmd/export/sums.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replica/output/out.h"

enum { HOUR_MS = 3600 * 1000 };

const char *const sums_names[] = {"hour", "day", "counter", "node"};

/* ---- what is asked ---- */

static bool has(const struct sums *sums, enum sums_by by)
{
    for (size_t i = 0; i < sums->ways; i++)
        if (sums->by[i] == by)
            return true;
    return false;
}

static bool add_way(struct sums *sums, const char *word, size_t len)
{
    enum sums_by by = SUMS_HOUR;

    while (by < SUMS_WAYS &&
           (strlen(sums_names[by]) != len || memcmp(sums_names[by], word, len) != 0))
        by++;
    if (by == SUMS_WAYS || has(sums, by))
        return false;
    sums->by[sums->ways++] = by;
    return true;
}

bool sums_read(const char *text, struct sums *sums)
{
    for (;;) {
        size_t len = strcspn(text, ",");

        if (!add_way(sums, text, len))
            return false;
        if (text[len] == '\0')
            return !has(sums, SUMS_HOUR) || !has(sums, SUMS_DAY);
        text += len + 1;
    }
}

/* ---- adding ---- */

/* When the hour or the day of this time began. Most counts are of the same hour as the one before. */
static uint64_t begin_of(struct sums *sums, uint64_t ms)
{
    if (ms < sums->hour_ms || ms - sums->hour_ms >= HOUR_MS || sums->hour_ms == 0) {
        sums->hour_ms = ctl_hour_begin(ms);
        sums->begin_ms = has(sums, SUMS_DAY) ? ctl_day_begin(ms) : sums->hour_ms;
    }
    return sums->begin_ms;
}

static struct sum *sum_of(struct sums *sums, const struct sum_key *key)
{
    struct sum *sum;

    HASH_FIND(hh, sums->table, key, sizeof *key, sum);
    if (sum != NULL)
        return sum;
    sum = calloc(1, sizeof *sum);
    if (sum == NULL)
        return NULL;
    memcpy(&sum->key, key, sizeof *key);
    HASH_ADD(hh, sums->table, key, sizeof sum->key, sum);
    if (sum->hh.tbl != NULL)
        return sum;
    free(sum);
    return NULL;
}

bool sums_add(struct sums *sums, const struct history_count *count)
{
    const struct op *op = count->op;
    struct sum_key key;
    struct sum *sum;

    if (!op_counts(op) && op->kind != OP_REPEATED)
        return true;
    memset(&key, 0, sizeof key); /* Its padding is compared, too. */
    if (has(sums, SUMS_HOUR) || has(sums, SUMS_DAY))
        key.begin_ms = begin_of(sums, count->block->stamp_ms);
    if (has(sums, SUMS_COUNTER))
        memcpy(key.counter, op->key, op->key_len);
    if (has(sums, SUMS_NODE)) {
        char name[NODE_NAME_MAX + 1] = "";

        snprintf(key.node, sizeof key.node, "%s", history_node(count, name));
    }
    sum = sum_of(sums, &key);
    if (sum == NULL)
        return false;
    if (history_is_correction(op)) {
        sum->corrections += op_amount(op);
    } else {
        sum->counts += op_counts(op) ? 1 : -1;
        sum->amount += op_amount(op);
    }
    return true;
}

/* ---- order ---- */

static const struct sums *sorted; /* by compare(), which gets no argument of its own */

static int compare(const struct sum *a, const struct sum *b)
{
    int order = 0;

    for (size_t i = 0; i < sorted->ways && order == 0; i++)
        switch (sorted->by[i]) {
        case SUMS_COUNTER:
            order = strcmp(a->key.counter, b->key.counter);
            break;
        case SUMS_NODE:
            order = strcmp(a->key.node, b->key.node);
            break;
        default:
            order =
                (a->key.begin_ms > b->key.begin_ms) - (a->key.begin_ms < b->key.begin_ms);
        }
    return order;
}

void sums_sort(struct sums *sums)
{
    sorted = sums;
    HASH_SORT(sums->table, compare);
}

void sums_clear(struct sums *sums)
{
    struct sum *sum, *next;

    HASH_ITER(hh, sums->table, sum, next)
    {
        HASH_DEL(sums->table, sum);
        free(sum);
    }
}
