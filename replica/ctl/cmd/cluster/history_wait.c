#include "replica/ctl/cmd/cluster/history_wait.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include "common/base/clock.h"
#include "replica/health/history_fetch.h"

enum {
    POLL_MS = 100,
    PROGRESS_MS = 2000, /* interval between progress messages */
    STALL_MS = 30 * 1000,
    UNATTENDED_MS = 5 * 60 * 1000,
};

static bool may_get_more(const json_t *status, const json_t *names)
{
    const json_t *sources = json_object_get(history_fetch_of(status), "sources");

    for (size_t i = 0; i < json_array_size(sources); i++)
        for (size_t j = 0; j < json_array_size(names); j++)
            if (json_equal(json_array_get(sources, i), json_array_get(names, j)))
                return true;
    return false;
}

enum ctl_exit history_wait_for(struct ctl *ctl, const json_t *names, bool has_terminal)
{
    const uint64_t begun_ms = clock_mono_ms();
    uint64_t progress_ms = begun_ms, printed_ms = begun_ms, last_steps = 0;
    enum ctl_exit code;
    json_t *status;

    while ((code = ctl_request(ctl, ctl_plain_request("status"), &status)) == CTL_OK) {
        const uint64_t now_ms = clock_mono_ms(),
                       steps = json_get_unsigned(history_fetch_of(status), "steps"),
                       missing =
                           json_get_unsigned(history_fetch_of(status), "missing_blocks");
        const bool waits = may_get_more(status, names);

        json_decref(status);
        if (!waits)
            break;
        if (steps != last_steps)
            progress_ms = now_ms;
        last_steps = steps;
        if (now_ms - progress_ms >= STALL_MS ||
            (!has_terminal && now_ms - begun_ms >= UNATTENDED_MS)) {
            ctl_complain(
                "warning: not all history has arrived, but the removal continues");
            break;
        }
        if (now_ms - printed_ms >= PROGRESS_MS) {
            printed_ms = now_ms;
            if (missing > 0)
                fprintf(stderr,
                        "Waiting for history: at most %" PRIu64 " block%s left.\n",
                        missing, ctl_plural(missing));
            else
                fputs("Waiting for history: checking what this node lacks.\n", stderr);
        }
        poll(NULL, 0, POLL_MS);
    }
    return code;
}
