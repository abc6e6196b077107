/* replica/control/settings.h: what the master knows of tally.conf, for those who ask the state process for its status.
 * It is in memory that the master maps before it forks. One writer, the master; any of its children may look. */
#ifndef REPLICA_CONTROL_SETTINGS_H
#define REPLICA_CONTROL_SETTINGS_H
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

struct control_settings {
    uint64_t counters; /* how many there may be; a new name beyond that is refused */
    unsigned country;  /* as phone_read() takes it */
    /* Settings that have changed in tally.conf and take effect only when tallyd starts again: "state, archive". "": none. */
    char waiting[128];
    bool
        refused; /* tally.conf was refused at the last reload: the one before is in force */
};

/* Errors: ERR_MEMORY. */
enum err control_settings_map(void);
/* The master's. */
void control_settings_tell(const struct control_settings *settings);
/* Returns false if nothing was told: this is no process of tallyd. */
bool control_settings_look(struct control_settings *settings);

#endif
