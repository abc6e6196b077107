/* A sandboxed worker cannot read the time zone's file, so it counts by quarter hours of UTC. Every
 * time zone's day begins with one of those. */
#include "replica/phones/refusal_counts.h"

#include <stdatomic.h>
#include <string.h>

#include "common/base/calendar.h"
#include "common/ipc/shared_text.h"
#include "common/ipc/shmem.h"

enum {
    QUARTER_MS = 15 * 60 * 1000,
    QUARTERS = 128, /* The ring is longer than the longest day. */
    /* This long before the end of a day, it is the previous day, whatever their lengths. */
    DAY_AND_A_HALF_MS = 36 * 60 * 60 * 1000,
    CALLS_BITS = 32,
};

struct entry {
    _Atomic uint64_t id; /* a hash of the cause and the name, or 0 if the entry is free */
    _Atomic uint64_t cause, last_ms;
    _Atomic char name[NAME_MAX_BYTES + 1];
    /* Each has the number of its quarter hour since 1970, and its calls in the low bits. */
    _Atomic uint64_t quarter[QUARTERS];
};

static struct entry *entries;

enum err refusal_counts_map(void)
{
    entries = shmem_map(REFUSAL_COUNTS_MAX * sizeof *entries);
    return entries != NULL ? ERR_OK : ERR_MEMORY;
}

/* Returns NULL if all entries have other ids. */
static struct entry *find_or_claim(uint64_t id)
{
    for (size_t i = 0; entries != NULL && i < REFUSAL_COUNTS_MAX; i++) {
        uint64_t held = 0;

        if (atomic_compare_exchange_strong(&entries[i].id, &held, id) || held == id)
            return &entries[i];
    }
    return NULL;
}

static void increment(struct entry *entry, uint64_t quarter)
{
    _Atomic uint64_t *word = &entry->quarter[quarter % QUARTERS];
    uint64_t old = *word, new;

    do
        new = (old >> CALLS_BITS == quarter ? old : quarter << CALLS_BITS) + 1;
    while (!atomic_compare_exchange_weak(word, &old, new));
}

void refusal_counts_add(enum refusal_cause cause, const char *name, uint64_t wall_ms)
{
    struct entry *entry = find_or_claim(shared_text_hash(name) << 8 | cause);

    if (entry == NULL)
        return;
    /* Every writer stores these, because the worker that claimed the entry may have died. */
    entry->cause = cause;
    shared_text_store(entry->name, sizeof entry->name, name);
    entry->last_ms = wall_ms;
    increment(entry, wall_ms / QUARTER_MS);
}

static uint64_t calls_between(const struct entry *entry, uint64_t start_ms,
                              uint64_t end_ms)
{
    uint64_t calls = 0;

    for (size_t i = 0; i < QUARTERS; i++) {
        const uint64_t word = entry->quarter[i], ms = (word >> CALLS_BITS) * QUARTER_MS;

        if (ms >= start_ms && ms < end_ms)
            calls += word & UINT32_MAX;
    }
    return calls;
}

size_t refusal_counts_of_day(uint64_t wall_ms,
                             struct refusal_count counts[REFUSAL_COUNTS_MAX])
{
    const uint64_t end_ms = calendar_at(wall_ms).ends_ms[CALENDAR_DAY];
    const uint64_t start_ms =
        end_ms > DAY_AND_A_HALF_MS
            ? calendar_at(end_ms - DAY_AND_A_HALF_MS).ends_ms[CALENDAR_DAY]
            : 0;
    size_t found = 0;

    for (size_t i = 0; entries != NULL && i < REFUSAL_COUNTS_MAX && entries[i].id != 0;
         i++) {
        struct refusal_count *count = &counts[found];
        uint64_t cause;

        count->calls = calls_between(&entries[i], start_ms, end_ms);
        count->last_ms = entries[i].last_ms;
        shared_text_load(entries[i].name, sizeof count->name, count->name);
        cause = entries[i].cause;
        /* Workers are not trusted. */
        if (count->calls > 0 && cause > CAUSE_NONE && cause < CAUSE_COUNT &&
            name_valid(count->name, strlen(count->name))) {
            count->cause = (enum refusal_cause)cause;
            found++;
        }
    }
    return found;
}
