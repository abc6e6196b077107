#include "replica/ctl/cmd/report/report_end.h"

#include "common/base/clock.h"
#include "common/base/minmax.h"

/* A node without peers has missed nothing while it was stopped. Its directory may still be
 * an old copy, so the end of the log is worth a warning. Without --until, the range ends
 * with the log, but a cluster may have counted on. */
static enum ctl_exit check_stopped(const struct event_query *query)
{
    const struct history_filter *filter = &query->history.filter;
    const bool has_peers = history_has_several_nodes(&query->history);
    const bool past_end = filter->has_until && filter->until_ms > query->last_ms;
    char when[CTL_TIME_SIZE];

    if (query->last_ms == 0 || !(filter->has_until ? past_end : has_peers))
        return CTL_OK;
    ctl_format_clock(query->last_ms, when);
    ctl_complain("the node is stopped, and its log ends at %s", when);
    return has_peers && past_end ? CTL_INCOMPLETE : CTL_OK;
}

/* Returns true, after printing a warning, if the peer was cut off before until_ms. */
static bool warn_of_peer(const json_t *peer, uint64_t until_ms)
{
    const char *name = json_get_text(peer, "name", "?");
    const uint64_t now_ms = clock_wall_ms(),
                   heard_ms =
                       now_ms - min_u64(now_ms, json_get_unsigned(peer, "heard_ms"));
    char when[CTL_TIME_SIZE];

    if (json_get_true(peer, "connected"))
        return false;
    if (!json_is_integer(json_object_get(peer, "heard_ms"))) {
        ctl_complain(
            "%s is not connected: the report lacks any calls that it has not sent", name);
        return true;
    }
    if (heard_ms >= until_ms)
        return false;
    ctl_format_clock(heard_ms, when);
    ctl_complain("%s is not connected: the report lacks any calls that it took after %s",
                 name, when);
    return true;
}

static enum ctl_exit check_peers(struct ctl *ctl, const struct history_filter *filter)
{
    const json_t *peer;
    json_t *response;
    enum ctl_exit code = ctl_request(ctl, ctl_plain_request("peers"), &response);
    size_t i;

    if (code != CTL_OK)
        return code;
    json_array_foreach(json_object_get(response, "peers"), i, peer)
    {
        if (warn_of_peer(peer, filter->has_until ? filter->until_ms : UINT64_MAX))
            code = CTL_INCOMPLETE;
    }
    json_decref(response);
    return code;
}

static enum ctl_exit check_caught_up(struct ctl *ctl)
{
    json_t *status;
    enum ctl_exit code = ctl_request(ctl, ctl_plain_request("status"), &status);

    if (code != CTL_OK)
        return code;
    if (json_get_true(status, "catching_up")) {
        ctl_complain("the node is still catching up with its peers: try again later");
        code = CTL_INCOMPLETE;
    }
    json_decref(status);
    return code;
}

enum ctl_exit report_check_end(struct ctl *ctl, const struct event_query *query)
{
    enum ctl_exit code;

    if (!ctl->node.running)
        return check_stopped(query);
    code = check_peers(ctl, &query->history.filter);
    return code == CTL_OK ? check_caught_up(ctl) : code;
}
