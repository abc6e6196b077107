#include "replica/shm/pages.h"

#include <jansson.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>

#include "replica/shm/status.h"

/* Guarded by a seqlock: `sequence` is odd during a write. If the writer dies mid-write,
 * it stays odd until the next state process has published. */
struct shm_pages {
    _Atomic uint64_t sequence; /* 0 until the first publication */
    struct shm_pages_totals totals;
};

enum { READ_TRIES = 1000 };

struct shm_pages *shm_pages_map(void)
{
    struct shm_pages *shm = mmap(NULL, sizeof *shm, PROT_READ | PROT_WRITE,
                                 MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    return shm != MAP_FAILED ? shm : NULL;
}

static size_t used_size(const struct shm_pages_totals *totals)
{
    return offsetof(struct shm_pages_totals, total) +
           totals->count * sizeof totals->total[0];
}

static void add_total(struct shm_pages_totals *totals, unsigned pattern,
                      const json_t *counter)
{
    struct shm_pages_total *total = &totals->total[totals->count];

    if (totals->count == SHM_PAGES_TOTALS_MAX)
        return;
    totals->count++;
    total->pattern = pattern;
    total->total = json_integer_value(json_object_get(counter, "total"));
    memccpy(total->name, json_string_value(json_object_get(counter, "name")), '\0',
            sizeof total->name);
}

static void collect_totals(struct node *node, const struct conf_page_patterns *patterns,
                           const struct tm *local, struct shm_pages_totals *totals)
{
    const struct control_view view = {.core = node_core(node), .node = node};
    static struct conf_web single_pattern = {.count = 1};

    totals->patterns_id = patterns->id;
    totals->count = 0;
    for (unsigned i = 0; i < patterns->count; i++) {
        const json_t *counter;
        json_t *list;
        size_t j;
        bool more;

        /* Cannot happen: the configuration parser rejects invalid patterns. */
        if (!conf_page_expand_pattern(patterns->pattern[i], local,
                                      single_pattern.counters[0].pattern))
            continue;
        list = shm_status_counters(&view, &single_pattern, &more);
        json_array_foreach(list, j, counter)
        {
            add_total(totals, i, counter);
        }
        json_decref(list);
    }
}

void shm_pages_publish(struct shm_pages *shm, struct node *node,
                       const struct conf_page_patterns *patterns, const struct tm *local)
{
    static struct shm_pages_totals totals;
    uint64_t writing = atomic_load_explicit(&shm->sequence, memory_order_relaxed) | 1;

    collect_totals(node, patterns, local, &totals);
    atomic_store_explicit(&shm->sequence, writing, memory_order_relaxed);
    atomic_thread_fence(memory_order_release);
    memcpy(&shm->totals, &totals, used_size(&totals));
    atomic_store_explicit(&shm->sequence, writing + 1, memory_order_release);
}

uint64_t shm_pages_version(const struct shm_pages *shm)
{
    return atomic_load_explicit(&shm->sequence, memory_order_acquire) / 2;
}

bool shm_pages_read(const struct shm_pages *shm, struct shm_pages_totals *totals)
{
    for (int i = 0; i < READ_TRIES; i++) {
        uint64_t sequence = atomic_load_explicit(&shm->sequence, memory_order_acquire);
        size_t size = used_size(&shm->totals);

        if (sequence == 0)
            return false;
        if (sequence % 2 != 0 || size > sizeof *totals)
            continue;
        memcpy(totals, &shm->totals, size);
        atomic_thread_fence(memory_order_acquire);
        if (sequence == atomic_load_explicit(&shm->sequence, memory_order_relaxed))
            return true;
    }
    return false;
}
