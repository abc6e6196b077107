#include "replica/ctl/cmd/report/report_args.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "replica/ctl/lib/history/event_options.h"
#include "replica/ctl/lib/history/gap_warnings.h"
#include "replica/ctl/lib/time_codes.h"

static void parse_period(const char *const *option, uint64_t *period)
{
    const char *per = option[CTL_OPT_PER], *duration = option[CTL_OPT_FOR];

    if (per != NULL && duration != NULL)
        ctl_die(CTL_USAGE, "--per and --for are mutually exclusive");
    if (per != NULL)
        *period = event_period_per(per);
    if (duration == NULL)
        return;
    *period = event_period_for(duration);
    if (*period == 0)
        ctl_die(CTL_USAGE, "--for %.64s: expected a duration such as 24h", duration);
}

/* Without a range, a dated name is the current one, unless that would fill only part of a row. */
static const char *name_pattern(const struct ctl *ctl, enum calendar_unit by)
{
    const char *typed = ctl->typed->arg[0], *all_dates = time_codes_pattern(typed);
    const bool changes_within_row = strstr(typed, "%M") != NULL ||
                                    (by > CALENDAR_HOUR && strstr(typed, "%H") != NULL) ||
                                    (by > CALENDAR_DAY && strstr(typed, "%d") != NULL);

    return all_dates != NULL && (event_options_have_range(ctl) || changes_within_row)
               ? all_dates
               : ctl->cmdline->arg[0];
}

void report_args_parse(struct ctl *ctl, struct report_options *r)
{
    parse_period(ctl->cmdline->option, &r->period);
    if (ctl->cmdline->option[CTL_OPT_UTC] != NULL) {
        setenv("TZ", "UTC0", 1); /* calendar_at() uses the local time zone. */
        tzset();
    }
    event_options_parse(ctl, &r->selection);
    if (ctl->cmdline->arg_count == 0)
        return;
    r->selection.names.name = name_pattern(ctl, r->by);
    r->name_since_ms =
        gap_warnings_name_since_ms(r->selection.names.name, ctl->typed->arg[0]);
}

enum ctl_exit report_args_warn(struct ctl *ctl, const struct report_options *r,
                               const struct report_result *result)
{
    if (ctl->node.running && !result->name_seen)
        event_options_check_name(ctl, r->selection.names.name, r->selection.kinds,
                                 ctl->typed->arg[0]);
    return gap_warnings_for_report(ctl, &r->selection.options.filter, result);
}
