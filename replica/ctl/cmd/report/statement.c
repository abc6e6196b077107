/* replica/ctl/cmd/report/statement.c: The command tallyctl statement, which lists the calls
 * and corrections behind a quota's report. */
#include "replica/ctl/cmd/report/report_args.h"
#include "replica/history/reader/statement_query.h"

static const struct table_layout layout = {
    .column = {{"type", "type", TABLE_WORD},
               {"time", "time_ms", TABLE_TIME},
               {"of", "of", TABLE_KEY},
               {"period", "period", TABLE_WORD},
               {"amount", "amount", TABLE_NUMBER},
               {"corrections", "corrections", TABLE_NUMBER},
               {"seconds", "seconds", TABLE_NUMBER},
               {"number", "number", TABLE_TEXT},
               {"call_id", "call_id", TABLE_TEXT},
               {"text", "text", TABLE_TEXT}},
};

static bool print_row(void *arg, json_t *row)
{
    table_add_new(arg, row);
    return !ctl_out_broken();
}

static bool has_several_periods(const struct report *report)
{
    for (const struct report_row *row = report->rows; row != NULL; row = row->hh.next)
        if (row->key.period != report->rows->key.period)
            return true;
    return false;
}

static void print(const struct ctl *ctl, struct statement_result *result)
{
    const char *name = ctl->typed->arg[0];
    struct table table;

    if (result->statement.count == 0)
        ctl_complain("the log has no matching calls or corrections for a quota named %s",
                     name);
    if (has_several_periods(&result->report.report))
        ctl_complain(
            "%s has several periods, which may list the same calls: select one with --per or --for",
            name);
    table_begin(&table, &layout,
                table_is_text(ctl->format) ? TABLE_ALIGNED : ctl->format);
    statement_each_row(&result->statement, print_row, &table);
    table_end(&table);
}

static enum ctl_exit statement_run(struct ctl *ctl)
{
    struct report_options options = {.by = CALENDAR_MONTH};
    struct statement_result result = {0};
    struct history_node node;
    enum ctl_exit code = ctl_check_names(ctl->cmdline->arg, 1)
                             ? report_args_parse(ctl, &options)
                             : CTL_USAGE;

    if (code != CTL_OK)
        return code;
    code = history_get_node(ctl, &node);
    if (code == CTL_OK && statement_query_run(&options, &node, &result) != ERR_OK)
        code = CTL_FAILED;
    json_decref(node.peers);
    if (code == CTL_OK) {
        print(ctl, &result);
        code = report_args_warn(ctl, &options, &result.report);
    }
    statement_result_clear(&result);
    return code;
}

const struct ctl_command ctl_statement_command = {
    .name = "statement",
    .args = "NAME",
    .min_args = 1,
    .max_args = 1,
    .summary = "itemize a quota: each phone's calls and payments",
    .description =
        "Lists each key's calls, then its corrections, and then totals that equal those\n"
        "of report. TIME is as for log. If usage is missing, it exits with status 4.\n\n"
        "Example: the calls behind last month's bill of phone 201\n"
        "  tallyctl statement minutes --of 201 --month last\n",
    .option = {{CTL_OPT_OF, "only this key, such as a phone"},
               {CTL_OPT_PER, "only the quota that is counted with this per="},
               {CTL_OPT_FOR, "only the quota that is counted with this for="},
               {CTL_OPT_SINCE, "only usage at or after TIME"},
               {CTL_OPT_UNTIL, "only usage before TIME"},
               {CTL_OPT_MONTH, "only usage in a month, such as 2026-11 or last"},
               {CTL_OPT_FORMAT, CTL_FORMAT_HELP}},
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .run = statement_run,
};
