#include "replica/cluster/warden_status.h"

#include <stdatomic.h>
#include <sys/mman.h>

struct warden_status_shm {
    _Atomic uint64_t sequence; /* seqlock: odd while a write is in progress */
    struct warden_status status;
};

struct warden_status_shm *warden_status_map(void)
{
    void *memory = mmap(NULL, sizeof(struct warden_status_shm), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    return memory != MAP_FAILED ? memory : NULL;
}

void warden_status_publish(struct warden_status_shm *shm,
                           const struct warden_status *status)
{
    const uint64_t odd = atomic_load(&shm->sequence) | 1;

    atomic_store(&shm->sequence, odd);
    atomic_thread_fence(memory_order_release);
    shm->status = *status;
    atomic_store(&shm->sequence, odd + 1);
}

void warden_status_read(const struct warden_status_shm *shm, struct warden_status *status)
{
    const uint64_t before = atomic_load(&shm->sequence);
    const struct warden_status copy = shm->status;

    atomic_thread_fence(memory_order_acquire);
    if (before % 2 == 0 && atomic_load(&shm->sequence) == before)
        *status = copy;
}
