#include "replica/control/settings.h"

#include <stdatomic.h>
#include <stddef.h>
#include <sys/mman.h>

/* Double buffer: the writer fills the inactive copy, then publishes it by incrementing
 * `generation`. No lock is needed, because reloads are so far apart that a reader
 * finishes with a copy before it is overwritten. */
struct shared {
    _Atomic unsigned generation; /* number of times the settings have been published */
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

void control_settings_publish(const struct control_settings *settings)
{
    unsigned next = atomic_load(&shared->generation) + 1;

    shared->copy[next % 2] = *settings;
    atomic_store(&shared->generation, next);
}

bool control_settings_read(struct control_settings *settings)
{
    unsigned generation = shared != NULL ? atomic_load(&shared->generation) : 0;

    if (generation > 0)
        *settings = shared->copy[generation % 2];
    return generation > 0;
}
