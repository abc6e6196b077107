#include "replica/ctl/lib/history/gap_warnings.h"

#include <string.h>

#include "common/base/clock.h"
#include "common/base/oom.h"
#include "common/text/time_text.h"
#include "replica/ctl/lib/history/history.h"
#include "replica/ctl/lib/time_codes.h"

uint64_t gap_warnings_name_since_ms(const char *name, const char *typed)
{
    const char *all_dates = time_codes_pattern(typed);
    uint64_t ms = time_text_day_start(clock_wall_ms());
    char date[TIME_TEXT_SIZE];

    if (all_dates == NULL || strcmp(all_dates, name) == 0 ||
        strstr(typed, "%Y") == NULL || strstr(typed, "%m") == NULL)
        return 0;
    for (; strstr(typed, "%d") == NULL && ms > 0; ms = time_text_day_start(ms - 1)) {
        time_text_iso(ms, date);
        if (strstr(date, "-01T") != NULL)
            break;
    }
    return ms;
}

static void print(const struct completeness *result, bool with_downtime)
{
    for (size_t i = 0; i < result->count; i++) {
        char message[SHORTFALL_MESSAGE_SIZE];

        shortfall_describe(&result->shortfall[i], true, message);
        if (with_downtime || result->shortfall[i].cause != SHORTFALL_DOWN)
            ctl_complain("%s", message);
    }
}

/* A node without peers has missed nothing while it was stopped. Its directory may still be
 * an old copy, so the end of the log is worth a warning. Without --until, the range ends
 * with the log, but a cluster may have counted on. */
static void warn_of_log_end(const struct history_filter *filter, uint64_t last_ms,
                            bool has_peers)
{
    char when[TIME_TEXT_SIZE];

    if (last_ms == 0 || !(filter->has_until ? filter->until_ms > last_ms : has_peers))
        return;
    time_text_plain(last_ms, when);
    ctl_complain("the node is stopped, and its log ends at %s", when);
}

/* The reader has already said from when the log is complete. */
static void advise_on_missing_blocks(const struct completeness *result)
{
    for (size_t i = 0; i < result->count; i++)
        if (result->shortfall[i].cause == SHORTFALL_FETCHING)
            return;
    if (completeness_since_ms(&result->log, FOR_STAY) != 0)
        ctl_complain(
            "for the time that the log lacks, run the command on another node, or on "
            "a backup that has that history: tallyctl -d BACKUP");
}

enum ctl_exit gap_warnings_for_report(const struct ctl *ctl,
                                      const struct history_filter *filter,
                                      const struct report_result *result)
{
    advise_on_missing_blocks(&result->completeness);
    if (!ctl->node.running && !ctl->node.is_backup)
        warn_of_log_end(filter, result->completeness.log.last_ms, result->has_peers);
    print(&result->completeness, true);
    return completeness_lacks(&result->completeness, FOR_REPORT, 0, UINT64_MAX)
               ? CTL_INCOMPLETE
               : CTL_OK;
}

void gap_warnings_for_listing(struct ctl *ctl, const struct event_query *q,
                              const char *typed)
{
    const char *const *option = ctl->cmdline->option;
    const struct history_filter *filter = &q->options.filter;
    struct history_node node;
    const struct completeness_query query = {
        .since_ms = filter->since_ms != 0
                        ? filter->since_ms
                        : gap_warnings_name_since_ms(q->names.name, typed),
        .until_ms = filter->has_until ? filter->until_ms : UINT64_MAX,
        .kinds = q->kinds,
        .names = q->names,
        .node = &node,
        .log = history_extent(q->history)};
    struct completeness result = {0};

    if (!filter->has_since &&
        (option[CTL_OPT_LIMIT] != NULL || option[CTL_OPT_FROM] != NULL))
        return;
    if (history_get_node(ctl, &node) != CTL_OK)
        return;
    oom_check(completeness_check(&query, &result) == ERR_OK);
    print(&result, filter->has_since);
    completeness_clear(&result);
    json_decref(node.peers);
}
