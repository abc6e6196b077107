#include "replica/ctl/lib/node_time_zone.h"

#include <stdbool.h>
#include <stdlib.h>
#include <time.h>

static bool is_adopted;
static const char *user_tz; /* setenv() does not free the value that it replaces. */

static void set_tz(const char *tz)
{
    if (tz != NULL)
        setenv("TZ", tz, 1);
    else
        unsetenv("TZ");
    tzset();
}

void node_time_zone_adopt(const json_t *status)
{
    const json_t *tz = json_object_get(json_object_get(status, "settings"), "tz");

    if (tz == NULL)
        return;
    if (!is_adopted)
        user_tz = getenv("TZ");
    is_adopted = true;
    set_tz(json_string_value(tz));
}

void node_time_zone_restore(void)
{
    if (is_adopted)
        set_tz(user_tz);
}
