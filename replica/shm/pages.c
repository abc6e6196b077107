#include "replica/shm/pages.h"

#include <jansson.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>

#include "replica/shm/status.h"

/* The sequence is odd while the writer writes. If the writer dies meanwhile, it stays odd until the next one has written. */
struct shm_pages {
    _Atomic uint64_t sequence; /* 0: nothing was published */
    struct page_totals totals;
};

enum { TRIES = 1000 };

struct shm_pages *shm_pages_map(void)
{
    struct shm_pages *board = mmap(NULL, sizeof *board, PROT_READ | PROT_WRITE,
                                   MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    return board != MAP_FAILED ? board : NULL;
}

static size_t size_of(const struct page_totals *totals)
{
    return offsetof(struct page_totals, total) + totals->count * sizeof totals->total[0];
}

static void add_total(struct page_totals *totals, unsigned pattern, const json_t *counter)
{
    struct page_total *total = &totals->total[totals->count];

    if (totals->count == SHM_PAGES_TOTALS_MAX)
        return;
    totals->count++;
    total->pattern = pattern;
    total->total = json_integer_value(json_object_get(counter, "total"));
    memccpy(total->name, json_string_value(json_object_get(counter, "name")), '\0',
            sizeof total->name);
}

static void find_totals(struct node *node, const struct conf_page_patterns *patterns,
                        const struct tm *local, struct page_totals *totals)
{
    const struct control_view view = {.core = node_core(node), .node = node};
    static struct conf_web one = {.count = 1};

    totals->id = patterns->id;
    totals->count = 0;
    for (unsigned i = 0; i < patterns->count; i++) {
        const json_t *counter;
        json_t *list;
        size_t j;
        bool more;

        if (!conf_page_pattern_at(patterns->pattern[i], local, one.counters[0].pattern))
            continue; /* The configuration has none of these. */
        list = shm_status_counters(&view, &one, &more);
        json_array_foreach(list, j, counter)
        {
            add_total(totals, i, counter);
        }
        json_decref(list);
    }
}

void shm_pages_publish(struct shm_pages *board, struct node *node,
                       const struct conf_page_patterns *patterns, const struct tm *local)
{
    static struct page_totals totals;
    uint64_t writing = atomic_load_explicit(&board->sequence, memory_order_relaxed) | 1;

    find_totals(node, patterns, local, &totals);
    atomic_store_explicit(&board->sequence, writing, memory_order_relaxed);
    atomic_thread_fence(memory_order_release);
    memcpy(&board->totals, &totals, size_of(&totals));
    atomic_store_explicit(&board->sequence, writing + 1, memory_order_release);
}

uint64_t shm_pages_version(const struct shm_pages *board)
{
    return atomic_load_explicit(&board->sequence, memory_order_acquire) / 2;
}

bool shm_pages_read(const struct shm_pages *board, struct page_totals *totals)
{
    for (int i = 0; i < TRIES; i++) {
        uint64_t begun = atomic_load_explicit(&board->sequence, memory_order_acquire);
        size_t size = size_of(&board->totals);

        if (begun == 0)
            return false;
        if (begun % 2 != 0 || size > sizeof *totals)
            continue;
        memcpy(totals, &board->totals, size);
        atomic_thread_fence(memory_order_acquire);
        if (begun == atomic_load_explicit(&board->sequence, memory_order_relaxed))
            return true;
    }
    return false;
}
