/* replica/control/settings_shm.h: Settings from tally.conf that the master shares with its
 * children, for example for the "status" response. They live in shared memory that the
 * master maps before it forks. Only the master writes; any child may read. */
#ifndef REPLICA_CONTROL_SETTINGS_SHM_H
#define REPLICA_CONTROL_SETTINGS_SHM_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

struct control_settings {
    uint64_t
        max_counters; /* maximum number of counters; new names beyond it are refused */
    /* the node's country calling code, for phone_parse(); 0 if unknown */
    unsigned country;
    bool takes_calls; /* false for a witness */
    /* Settings that have changed in tally.conf but need a restart of tallyd, such as
     * "state, archive"; "" if there are none. */
    char needs_restart[128];
    /* The last reload rejected tally.conf, so the previous settings remain in effect. */
    bool reload_failed;
};

/* Maps the shared memory. The master calls this before it forks.
 * Errors: ERR_MEMORY */
enum err control_settings_map(void);
/* Publishes new settings. Only the master may call this. */
void control_settings_publish(const struct control_settings *settings);
/* Copies the current settings. Returns false if none were published, which means that
 * this process is not part of tallyd. */
bool control_settings_read(struct control_settings *settings);

#endif
