#include "replica/cluster/warden_status.h"

#include <stdatomic.h>
#include <sys/mman.h>

struct warden_board {
    _Atomic uint64_t sequence; /* odd while it is written */
    struct warden_news news;
};

struct warden_board *warden_board_map(void)
{
    void *memory = mmap(NULL, sizeof(struct warden_board), PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    return memory != MAP_FAILED ? memory : NULL;
}

void warden_board_tell(struct warden_board *board, const struct warden_news *news)
{
    const uint64_t odd = atomic_load(&board->sequence) | 1;

    atomic_store(&board->sequence, odd);
    atomic_thread_fence(memory_order_release);
    board->news = *news;
    atomic_store(&board->sequence, odd + 1);
}

void warden_board_look(const struct warden_board *board, struct warden_news *news)
{
    const uint64_t before = atomic_load(&board->sequence);
    const struct warden_news seen = board->news;

    atomic_thread_fence(memory_order_acquire);
    if (before % 2 == 0 && atomic_load(&board->sequence) == before)
        *news = seen;
}
