#include "replica/ctl/cmd/cluster/join_country.h"

#include <poll.h>
#include <signal.h>

#include "common/base/clock.h"
#include "replica/ctl/lib/country_guess.h"
#include "replica/ctl/lib/processes.h"
#include "replica/engine/membership/roster.h"

enum { POLL_MS = 100 };

/* Returns the settings of another member that takes calls, preferably the inviter, or NULL. */
static const json_t *find_settings(const json_t *status, const struct public_key *inviter)
{
    const json_t *node, *found = NULL;
    size_t i;

    json_array_foreach(ctl_status_nodes(status), i, node)
    {
        const json_t *settings = json_object_get(node, "settings");
        struct public_key key;

        if (!json_get_true(node, "self") && json_get_true(settings, "takes_calls") &&
            (found == NULL ||
             (ctl_status_key(node, &key) && roster_same_key(&key, inviter))))
            found = settings;
    }
    return found;
}

static bool node_has_country(struct ctl *ctl, unsigned country)
{
    json_auto_t *status = NULL;

    return ctl_node_try_request(&ctl->node, ctl_plain_request("status"), CTL_TIMEOUT_MS,
                                &status) == ERR_OK &&
           ctl_status_country(status) == country;
}

static bool reload(struct ctl *ctl, unsigned country)
{
    const uint64_t deadline_ms = clock_mono_ms() + CTL_TIMEOUT_MS;
    struct processes processes;

    if (!processes_look(&processes) || processes.master <= 0 ||
        kill(processes.master, SIGHUP) != 0)
        return false;
    while (!node_has_country(ctl, country)) {
        if (clock_mono_ms() >= deadline_ms)
            return false;
        poll(NULL, 0, POLL_MS);
    }
    return true;
}

void join_country_adopt(struct ctl *ctl, const json_t *status,
                        const struct public_key *inviter)
{
    const json_t *settings = find_settings(status, inviter);
    const unsigned country = (unsigned)json_get_unsigned(settings, "country");

    if (settings == NULL ||
        !country_guess_replace(ctl, ctl->country, country, "the cluster") ||
        country == ctl->country)
        return;
    ctl->country = country;
    if (!reload(ctl, country))
        ctl_complain("warning: the node still has the guessed country: reload it");
}
