#include "replica/cluster/warden_status.h"

#include <stdatomic.h>
#include <sys/mman.h>

struct warden_status_shm {
    _Atomic uint64_t sequence; /* odd while it is written */
    struct warden_status news;
};

struct warden_status_shm *warden_status_map(void)
{
    void *memory = mmap(NULL, sizeof(struct warden_status_shm), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    return memory != MAP_FAILED ? memory : NULL;
}

void warden_status_publish(struct warden_status_shm *board,
                           const struct warden_status *news)
{
    const uint64_t odd = atomic_load(&board->sequence) | 1;

    atomic_store(&board->sequence, odd);
    atomic_thread_fence(memory_order_release);
    board->news = *news;
    atomic_store(&board->sequence, odd + 1);
}

void warden_status_read(const struct warden_status_shm *board, struct warden_status *news)
{
    const uint64_t before = atomic_load(&board->sequence);
    const struct warden_status seen = board->news;

    atomic_thread_fence(memory_order_acquire);
    if (before % 2 == 0 && atomic_load(&board->sequence) == before)
        *news = seen;
}
