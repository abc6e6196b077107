#include "replica/ctl/lib/client/node_time_zone.h"

#include <stdlib.h>
#include <time.h>

enum ctl_exit node_time_zone_adopt(struct ctl *ctl, const struct ctl_command *command)
{
    const json_t *tz;
    json_t *status;
    enum ctl_exit code;

    if (!ctl->node.running || ctl->node.socket != NULL ||
        !ctl_is_one_of(command->name,
                       "bill statement report gaps price check-out stays phone"))
        return CTL_OK;
    code = ctl_request(ctl, ctl_plain_request("status"), &status);
    if (code != CTL_OK)
        return code;
    tz = json_object_get(json_object_get(status, "settings"), "tz");
    if (json_is_string(tz))
        setenv("TZ", json_string_value(tz), 1);
    else if (json_is_null(tz))
        unsetenv("TZ");
    tzset();
    json_decref(status);
    return CTL_OK;
}
