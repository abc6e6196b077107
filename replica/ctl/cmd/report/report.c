/* replica/ctl/cmd/report/report.c: The command tallyctl report, which shows the usage of a
 * counter, quota or limit over time. */
#include <stdlib.h>
#include <time.h>

#include "common/base/clock.h"
#include "replica/ctl/cmd/report/report_end.h"
#include "replica/ctl/cmd/report/report_print.h"
#include "replica/ctl/lib/client/command_warnings.h"
#include "replica/ctl/lib/client/unknown_counter_name.h"
#include "replica/ctl/lib/history/event_options.h"
#include "replica/history/reader/report_query.h"

static enum ctl_exit parse_options(const char *const *option, struct report_query *r)
{
    const char *by = option[CTL_OPT_BY], *per = option[CTL_OPT_PER],
               *duration = option[CTL_OPT_FOR], *kind = option[CTL_OPT_KIND];

    if (!report_parse_unit(by != NULL ? by : "day", &r->report.by))
        return ctl_usage_error("--by %.64s: expected hour, day or month", by);
    if (kind != NULL && !ctl_is_one_of(kind, "counter quota limit"))
        return ctl_usage_error("--kind %s: expected counter, quota or limit", kind);
    if (per != NULL && duration != NULL)
        return ctl_usage_error("--per and --for are mutually exclusive");
    if (per != NULL)
        r->period = event_period_per(per);
    if (duration == NULL)
        return CTL_OK;
    r->period = event_period_for(duration);
    if (r->period == 0)
        return ctl_usage_error("--for %.64s: expected a duration such as 24h", duration);
    return CTL_OK;
}

static enum ctl_exit compute(struct ctl *ctl, struct report_query *r)
{
    const uint64_t now_ms = ctl->node.running ? clock_wall_ms() : 0;
    struct history_range range = {0};
    const enum ctl_exit code = history_lsn_range(ctl, &range.first, &range.limit);

    if (code != CTL_OK)
        return code;
    return report_query_run(r, ctl->cmdline->arg[0], range, now_ms) == ERR_OK
               ? CTL_OK
               : CTL_FAILED;
}

static enum ctl_exit print(const struct ctl *ctl, const struct report *report)
{
    const char *name = ctl->cmdline->arg[0];
    const struct report_row *first = report->rows, *last = first;

    if (first == NULL) {
        ctl_complain("the log has no matching counts or calls for %s", name);
        report_print(report, report->slots != NULL, ctl->format);
        return CTL_OK;
    }
    while (last->hh.next != NULL)
        last = last->hh.next;
    if (last->key.kind == EVENT_LIMIT && first->key.kind != EVENT_LIMIT)
        return ctl_usage_error("%s is both a %s and a limit: choose one with --kind",
                               name, event_kind_names[first->key.kind]);
    if (first->key.kind != last->key.kind || first->key.period != last->key.period)
        ctl_complain(
            "%s has several periods, which may count the same calls: before you add up rows, select one with --per, --for or --kind",
            name);
    report_print(report, first->key.kind == EVENT_LIMIT, ctl->format);
    return CTL_OK;
}

/* Warns of a name that may be a typo. The node alone cannot tell, because it forgets idle
 * limits and expired quotas. */
static void warn_if_unknown(struct ctl *ctl, const struct report_query *r)
{
    const char *name = ctl->cmdline->arg[0];
    struct unknown_name lookup;
    bool has_suggestion;

    if (r->events.decoder.name_seen || command_name_kinds(ctl, name) != 0)
        return;
    lookup = unknown_name_check(&ctl->node, name);
    has_suggestion = lookup.suggestion[0] != '\0';
    ctl_complain("this node has no counter, quota or limit named %s%s%s%s", name,
                 has_suggestion ? ": did you mean " : "", lookup.suggestion,
                 has_suggestion ? "?" : "");
}

static enum ctl_exit report_run(struct ctl *ctl)
{
    struct report_query r = {0};
    enum ctl_exit code;

    if (!ctl_check_names(ctl->cmdline->arg, 1) ||
        parse_options(ctl->cmdline->option, &r) != CTL_OK)
        return CTL_USAGE;
    if (ctl->cmdline->option[CTL_OPT_UTC] != NULL) {
        setenv("TZ", "UTC0", 1); /* calendar_at() uses the local time zone. */
        tzset();
    }
    code = event_options_open(&r.events, ctl, report_query_add, &r);
    if (code == CTL_OK)
        code = compute(ctl, &r);
    if (code == CTL_OK)
        code = print(ctl, &r.report);
    if (code == CTL_OK) {
        warn_if_unknown(ctl, &r);
        code = report_check_end(ctl, &r.events);
    }
    report_clear(&r.report);
    event_query_close(&r.events);
    return history_exit_code(&r.events.history, code);
}

const struct ctl_command ctl_report_command = {
    .name = "report",
    .args = "NAME",
    .min_args = 1,
    .max_args = 1,
    .summary = "show the usage of a counter, quota or limit over time",
    .description =
        "Covers all nodes. TIME is as for log. If the log does not cover the range, it\n"
        "reports the time from which it does and exits with status 4.\n\n"
        "Example: what each phone used, by month\n"
        "  tallyctl report outbound --per month --by month --since 2026-11-01\n"
        "Example: how full a trunk was\n"
        "  tallyctl report trunk --by hour --since yesterday\n",
    .option = {{CTL_OPT_BY, "one row per hour, day (the default) or month"},
               {CTL_OPT_OF, "only this key"},
               {CTL_OPT_PER, "only the quota that is counted with this per="},
               {CTL_OPT_FOR, "only the quota that is counted with this for="},
               {CTL_OPT_KIND, "counter, quota or limit, if they share NAME"},
               {CTL_OPT_SINCE, "only usage at or after TIME"},
               {CTL_OPT_UNTIL, "only usage before TIME"},
               {CTL_OPT_FORMAT, CTL_FORMAT_HELP}},
    .value_name = {[CTL_OPT_BY] = "UNIT"},
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = report_run,
};
