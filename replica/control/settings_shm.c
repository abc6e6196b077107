#include "replica/control/settings_shm.h"

#include "common/ipc/shmem.h"

struct shared {
    SHMEM_BUFFER(sizeof(struct control_settings)) settings;
};

static struct shared *shared;

enum err control_settings_map(void)
{
    shared = shmem_map(sizeof *shared);
    return shared != NULL ? ERR_OK : ERR_MEMORY;
}

void control_settings_publish(const struct control_settings *settings)
{
    SHMEM_PUBLISH(shared->settings, settings, sizeof *settings);
}

bool control_settings_read(struct control_settings *settings)
{
    return shared != NULL && SHMEM_READ(shared->settings, settings, sizeof *settings);
}
