#include "replica/ctl/cmd/report/report_end.h"

#include "replica/ctl/lib/history/gap_warnings.h"

/* A node without peers has missed nothing while it was stopped. Its directory may still be
 * an old copy, so the end of the log is worth a warning. Without --until, the range ends
 * with the log, but a cluster may have counted on. */
static void warn_of_log_end(const struct history_filter *filter, uint64_t last_ms,
                            bool has_peers)
{
    char when[CTL_TIME_SIZE];

    if (last_ms == 0 || !(filter->has_until ? filter->until_ms > last_ms : has_peers))
        return;
    ctl_format_clock(last_ms, when);
    ctl_complain("the node is stopped, and its log ends at %s", when);
}

enum ctl_exit report_check_end(struct ctl *ctl, const struct event_query *query)
{
    const struct history_filter *filter = &query->options.filter;
    const bool has_peers = history_has_several_nodes(query->history);
    const uint64_t last_ms = history_extent(query->history)->last_ms;

    if (!ctl->node.running)
        warn_of_log_end(filter, last_ms, has_peers);
    return gap_warnings_for_report(ctl, query, ctl->typed->arg[0]);
}
