/* replica/ctl/cmd/report/report.c: The command tallyctl report, which shows the usage of a
 * counter, quota or limit over time. */
#include <string.h>

#include "common/base/minmax.h"
#include "replica/ctl/cmd/report/report_args.h"
#include "replica/ctl/cmd/report/report_print.h"

static void parse_options(const char *const *option, struct report_options *r)
{
    const char *by = option[CTL_OPT_BY], *kind = option[CTL_OPT_KIND];

    if (!report_parse_unit(by != NULL ? by : "day", &r->by))
        ctl_die(CTL_USAGE, "--by %.64s: expected hour, day or month", by);
    if (kind != NULL && !ctl_is_one_of(kind, "counter quota limit"))
        ctl_die(CTL_USAGE, "--kind %s: expected counter, quota or limit", kind);
    r->grouping = option[CTL_OPT_SUM] != NULL ? REPORT_SUM : REPORT_BY_KEY;
}

/* Only a running node is asked for its oldest slot; a stopped one would have to load its
 * whole state. */
static uint64_t oldest_slot_ms(void *arg)
{
    enum { TIMEOUT_MS = 1000 };
    struct ctl *ctl = arg;
    const char *name = ctl->typed->arg[0];
    uint64_t oldest_ms;
    const json_t *slot;
    json_auto_t *listing = NULL;
    size_t i;

    if (!ctl->node.running ||
        ctl_node_try_request(&ctl->node,
                             json_pack("{s:s, s:s, s:s*}", "do", "limits", "only",
                                       "slots", "name",
                                       strchr(name, '%') == NULL ? name : NULL),
                             TIMEOUT_MS, &listing) != ERR_OK)
        return 0;
    oldest_ms = json_is_false(json_object_get(listing, "more")) &&
                        json_is_array(json_object_get(listing, "slots"))
                    ? UINT64_MAX
                    : 0;
    json_array_foreach(json_object_get(listing, "slots"), i, slot)
    {
        oldest_ms = min_u64(oldest_ms, json_get_unsigned(slot, "since_ms"));
    }
    return oldest_ms;
}

static void print(const struct ctl *ctl, const struct report *report)
{
    const char *name = ctl->typed->arg[0];
    const struct report_row *first = report->rows, *last = first;

    if (first == NULL) {
        ctl_complain("the log has no matching counts or calls for %s", name);
        report_print(report, report->slots != NULL, ctl->format);
        return;
    }
    while (last->hh.next != NULL)
        last = last->hh.next;
    if (last->key.kind == EVENT_LIMIT && first->key.kind != EVENT_LIMIT)
        ctl_die(CTL_USAGE, "%s is both a %s and a limit: choose one with --kind", name,
                event_kind_names[first->key.kind]);
    if (first->key.kind != last->key.kind || first->key.period != last->key.period)
        ctl_complain(
            "%s has several periods, which may count the same calls: before you add up rows, select one with --per, --for or --kind",
            name);
    report_print(report, first->key.kind == EVENT_LIMIT, ctl->format);
}

static enum ctl_exit report_run(struct ctl *ctl)
{
    struct report_options r = {.oldest_slot_ms = oldest_slot_ms};
    struct report_result result = {0};
    struct history_node node;
    enum ctl_exit code;

    ctl_check_names(ctl->cmdline->arg, 1);
    parse_options(ctl->cmdline->option, &r);
    report_args_parse(ctl, &r);
    ctl_must(history_get_node(ctl, &node));
    if (report_query_run(&r, &node, &result) != ERR_OK)
        ctl_must(CTL_FAILED);
    json_decref(node.peers);
    print(ctl, &result.report);
    code = report_args_warn(ctl, &r, &result);
    report_result_clear(&result);
    return code;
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
        "Example: what each phone used last month\n"
        "  tallyctl report outbound --by month --month last\n"
        "Example: how full a trunk was\n"
        "  tallyctl report trunk --by hour --since yesterday\n",
    .option = {{CTL_OPT_BY, "one row per hour, day (the default) or month"},
               {CTL_OPT_OF, "only this key"},
               {CTL_OPT_SUM, "add up all keys"},
               {CTL_OPT_PER, "only the quota that is counted with this per="},
               {CTL_OPT_FOR, "only the quota that is counted with this for="},
               {CTL_OPT_KIND, "counter, quota or limit, if they share NAME"},
               {CTL_OPT_SINCE, "only usage at or after TIME"},
               {CTL_OPT_UNTIL, "only usage before TIME"},
               {CTL_OPT_MONTH, "only usage in a month, such as 2026-11 or last"},
               {CTL_OPT_FORMAT, CTL_FORMAT_HELP}},
    .value_name = {[CTL_OPT_BY] = "UNIT"},
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = report_run,
};
