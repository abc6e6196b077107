#include "replica/ctl/lib/history/gap_warnings.h"

#include <string.h>

#include "common/base/clock.h"
#include "replica/ctl/lib/time_codes.h"
#include "replica/history/reader/completeness.h"

/* Returns the start of the current day or month if the query is for a name that dates from it,
 * and otherwise 0. */
static uint64_t dated_since_ms(const struct event_query *q, const char *typed)
{
    const char *all_dates = time_codes_pattern(typed);
    uint64_t ms = ctl_day_begin(clock_wall_ms());
    char date[CTL_TIME_SIZE];

    if (all_dates == NULL || strcmp(all_dates, q->names.name) == 0 ||
        strstr(typed, "%Y") == NULL || strstr(typed, "%m") == NULL)
        return 0;
    for (; strstr(typed, "%d") == NULL && ms > 0; ms = ctl_day_begin(ms - 1)) {
        ctl_format_time(ms, date);
        if (strstr(date, "-01T") != NULL)
            break;
    }
    return ms;
}

static struct completeness_query query_of(const struct event_query *q, const char *typed)
{
    const struct history_filter *filter = &q->options.filter;

    return (struct completeness_query){
        .since_ms = filter->has_since && filter->since_ms != 0 ? filter->since_ms
                                                               : dated_since_ms(q, typed),
        .until_ms = filter->has_until ? filter->until_ms : UINT64_MAX,
        .kinds = q->kinds,
        .names = q->names,
        .missing_until_ms = history_extent(q->history)->missing_until_ms};
}

static enum ctl_exit print(const struct completeness_query *query, bool with_downtime)
{
    struct completeness result = {0};
    enum ctl_exit code = CTL_OK;

    if (completeness_check(query, &result) != ERR_OK) {
        ctl_complain("out of memory");
        code = CTL_FAILED;
    } else if (completeness_lacks_usage(&result)) {
        code = CTL_INCOMPLETE;
    }
    for (size_t i = 0; i < result.count; i++) {
        char message[SHORTFALL_MESSAGE_SIZE];

        shortfall_describe(&result.shortfall[i], true, message);
        if (with_downtime || result.shortfall[i].cause != SHORTFALL_DOWN)
            ctl_complain("%s", message);
    }
    completeness_clear(&result);
    return code;
}

static enum ctl_exit warn(struct ctl *ctl, struct completeness_query query,
                          bool with_downtime)
{
    json_t *status = NULL, *peers = NULL;
    enum ctl_exit code = CTL_OK;

    if (ctl->node.running) {
        code = ctl_request(ctl, ctl_plain_request("status"), &status);
        if (code == CTL_OK)
            code = ctl_request(ctl, ctl_plain_request("peers"), &peers);
        query.peers = json_object_get(peers, "peers");
        query.catching_up = json_get_true(status, "catching_up");
    }
    query.now_ms = clock_wall_ms();
    if (code == CTL_OK)
        code = print(&query, with_downtime);
    json_decref(status);
    json_decref(peers);
    return code;
}

enum ctl_exit gap_warnings_for_report(struct ctl *ctl, const struct event_query *q,
                                      const char *typed)
{
    const char *kind = ctl->cmdline->option[CTL_OPT_KIND];
    struct completeness_query query = query_of(q, typed);

    query.kinds = kind != NULL ? event_kind_bit(kind) : COMPLETENESS_REPORT_KINDS;
    if (history_has_several_nodes(q->history))
        query.cluster_log_end_ms = history_extent(q->history)->last_ms;
    return warn(ctl, query, true);
}

void gap_warnings_for_listing(struct ctl *ctl, const struct event_query *q,
                              const char *typed)
{
    const char *const *option = ctl->cmdline->option;
    const bool has_since = q->options.filter.has_since;

    if (has_since || (option[CTL_OPT_LIMIT] == NULL && option[CTL_OPT_FROM] == NULL))
        (void)warn(ctl, query_of(q, typed), has_since);
}
