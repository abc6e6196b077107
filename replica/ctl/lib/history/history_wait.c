#include "replica/ctl/lib/history/history_wait.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include "common/base/clock.h"
#include "common/text/quantity.h"
#include "replica/health/history_fetch.h"

enum {
    POLL_MS = 100,
    PROGRESS_MS = 2000, /* interval between progress messages */
    OFFER_MS = 2000,    /* for a node that has reconnected to offer its history again */
    STALL_MS = 30 * 1000,
    UNATTENDED_MS = 5 * 60 * 1000,
};

static bool is_listed(const json_t *names, const json_t *name)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (json_equal(json_array_get(names, i), name))
            return true;
    return false;
}

static bool has_source(const json_t *status, const json_t *names)
{
    const json_t *sources = json_object_get(history_fetch_of(status), "sources");

    for (size_t i = 0; i < json_array_size(names); i++)
        if (is_listed(sources, json_array_get(names, i)))
            return true;
    return false;
}

/* If `names` is NULL, any peer counts. */
static bool has_disconnected(const json_t *status, const json_t *names)
{
    const json_t *list = ctl_status_nodes(status), *node;
    size_t i;

    json_array_foreach(list, i, node)
    {
        if (!json_get_true(node, "connected") &&
            (names != NULL ? is_listed(names, json_object_get(node, "name"))
                           : !json_get_true(node, "self")))
            return true;
    }
    return false;
}

/* A source that loses its link during the wait may return. *until_ms is 0 at first. */
static bool may_get_more(const json_t *status, const json_t *names, uint64_t now_ms,
                         uint64_t *until_ms)
{
    if (has_source(status, names) || (*until_ms != 0 && has_disconnected(status, names)))
        *until_ms = now_ms + OFFER_MS;
    return now_ms < *until_ms && history_fetch_state(status) != BACKFILL_COMPLETE;
}

static void print_progress(uint64_t missing)
{
    if (missing > 0)
        fprintf(stderr, "Waiting for history: at most %" PRIu64 " block%s left.\n",
                missing, quantity_plural(missing));
    else
        fputs("Waiting for history: checking what this node lacks.\n", stderr);
}

void history_wait_for(struct ctl *ctl, const json_t *names, bool has_terminal)
{
    const uint64_t begun_ms = clock_mono_ms();
    uint64_t progress_ms = begun_ms, printed_ms = begun_ms, last_steps = 0, until_ms = 0;

    for (;;) {
        json_auto_t *status = ctl_must_request(ctl, ctl_plain_request("status"));
        const json_t *fetch = history_fetch_of(status);
        const uint64_t now_ms = clock_mono_ms(),
                       steps = json_get_unsigned(fetch, "steps");

        if (!may_get_more(status, names, now_ms, &until_ms))
            return;
        if (steps != last_steps)
            progress_ms = now_ms;
        last_steps = steps;
        if (now_ms - progress_ms >= STALL_MS ||
            (!has_terminal && now_ms - begun_ms >= UNATTENDED_MS)) {
            ctl_complain(
                "warning: not all history has arrived, but the removal continues");
            return;
        }
        if (now_ms - printed_ms >= PROGRESS_MS) {
            printed_ms = now_ms;
            print_progress(json_get_unsigned(fetch, "missing_blocks"));
        }
        poll(NULL, 0, POLL_MS);
    }
}

static bool is_pending(const json_t *status)
{
    const enum backfill_state state = history_fetch_state(status);

    return backfill_is_arriving(state) || state == BACKFILL_FAILED ||
           (state == BACKFILL_NO_SOURCE && has_disconnected(status, NULL));
}

enum ctl_exit history_wait_for_merge(struct ctl *ctl)
{
    uint64_t progress_ms = clock_mono_ms(), printed_ms = progress_ms, last_steps = 0;

    for (;;) {
        json_auto_t *status = NULL;
        const enum ctl_exit code = ctl_request(ctl, ctl_plain_request("status"), &status);
        const json_t *fetch = history_fetch_of(status);
        const uint64_t now_ms = clock_mono_ms(),
                       steps = json_get_unsigned(fetch, "steps");

        if (code != CTL_OK || !is_pending(status))
            return code;
        if (steps != last_steps && history_fetch_state(status) != BACKFILL_FAILED)
            progress_ms = now_ms;
        last_steps = steps;
        if (now_ms - printed_ms >= PROGRESS_MS) {
            printed_ms = now_ms;
            print_progress(json_get_unsigned(fetch, "missing_blocks"));
        }
        if (now_ms - progress_ms >= STALL_MS) {
            ctl_complain(
                "cannot compare the phones, because the cluster's history has stopped "
                "arriving: see tallyctl status. To merge without it, add --force");
            return CTL_FAILED;
        }
        poll(NULL, 0, POLL_MS);
    }
}
