#include "replica/control/settings.h"

#include <stdatomic.h>
#include <stddef.h>
#include <sys/mman.h>

/* The writer fills the copy that nobody is told of, and then tells of it. Reloads are so far apart that a reader is
 * through with the other copy before it is written again. */
struct shared {
    _Atomic unsigned told; /* how often */
    struct control_settings copy[2];
};

static struct shared *shared;

enum err control_settings_map(void)
{
    void *memory = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (memory == MAP_FAILED)
        return ERR_MEMORY;
    shared = memory;
    return ERR_OK;
}

void control_settings_tell(const struct control_settings *settings)
{
    unsigned next = atomic_load(&shared->told) + 1;

    shared->copy[next % 2] = *settings;
    atomic_store(&shared->told, next);
}

bool control_settings_look(struct control_settings *settings)
{
    unsigned told = shared != NULL ? atomic_load(&shared->told) : 0;

    if (told > 0)
        *settings = shared->copy[told % 2];
    return told > 0;
}
