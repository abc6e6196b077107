#include "replica/state/own_settings.h"

#include <time.h>

#include "common/base/clock.h"
#include "replica/control/settings_shm.h"

struct node_settings own_settings_read(void)
{
    struct control_settings conf = {0};
    const bool known = control_settings_read(&conf);
    struct node_settings settings = {.known = known,
                                     .takes_calls = conf.takes_calls,
                                     .country = (uint16_t)conf.country,
                                     .version = TALLY_VERSION};
    const time_t now = (time_t)(clock_wall_ms() / 1000);
    struct tm today = {0}, local = {0};

    gmtime_r(&now, &today);
    for (int half = 0; half < 2; half++) {
        const time_t at = timegm(
            &(struct tm){.tm_year = today.tm_year, .tm_mon = 6 * half, .tm_mday = 15});

        localtime_r(&at, &local);
        settings.utc_offsets[half] = (int16_t)(local.tm_gmtoff / 60);
    }
    return settings;
}
