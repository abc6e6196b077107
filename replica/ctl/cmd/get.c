/* replica/ctl/cmd/get.c: The command tallyctl get, which prints the totals of the named
 * counters. */
#include <stdio.h>

#include "replica/ctl/cmd/quotas.h"
#include "replica/ctl/lib/client/component_verb_request.h"
#include "replica/ctl/lib/ctl.h"

/* After a failed get, returns true if the cause is that no counter has this name. */
static bool is_unknown(struct ctl *ctl, const char *name)
{
    json_auto_t *response = NULL;

    return (ctl->node.running || ctl->node.files_loaded) &&
           ctl_request(ctl, json_pack("{s:s, s:[s]}", "do", "counters", "names", name),
                       &response) == CTL_OK &&
           json_array_size(json_object_get(response, "counters")) == 0;
}

static enum ctl_exit get_run(struct ctl *ctl)
{
    enum ctl_exit code = CTL_OK;
    const struct ctl_cmdline *cmdline = ctl->cmdline;
    struct table table;

    ctl_check_names(cmdline->arg, cmdline->arg_count);
    table_begin(&table, &ctl_totals_layout, ctl->format);
    for (int i = 0; i < cmdline->arg_count && !ctl_out_broken(); i++) {
        json_auto_t *counter = NULL;
        enum ctl_exit result = ctl_request(
            ctl,
            json_pack("{s:s, s:s, s:o*, s:s*, s:s*, s:s*}", "do", "get", "name",
                      cmdline->arg[i], "of", ctl_key_to_json(cmdline->option[CTL_OPT_OF]),
                      "for", cmdline->option[CTL_OPT_FOR], "per",
                      cmdline->option[CTL_OPT_PER], "rolling",
                      ctl_cmdline_option(cmdline, "rolling")),
            &counter);

        if (result == CTL_UNREACHABLE) {
            code = result;
            break;
        }
        if (result != CTL_OK) {
            if (ctl->json && !quotas_options_given(cmdline) &&
                is_unknown(ctl, cmdline->arg[i]))
                ctl_print_json_new(
                    json_pack("{s:s, s:n}", "name", cmdline->arg[i], "total"));
            code = result; /* Continue: the remaining counters may exist. */
            continue;
        }
        if (json_get_number(counter, "total") == 0)
            (void)ctl_explain_unknown_country(ctl);
        if (cmdline->arg_count == 1 && !ctl->json)
            printf("%" JSON_INTEGER_FORMAT "\n", json_get_number(counter, "total"));
        else
            ctl_print_total(&table, cmdline->arg[i], json_get_number(counter, "total"),
                            json_get_true(counter, "retired"));
    }
    table_end(&table);
    return code;
}

const struct ctl_command ctl_get_command = {
    .name = "get",
    .has_verb_options = true,
    .args = "NAME...",
    .min_args = 1,
    .max_args = CTL_MANY_ARGS,
    .summary = "print the totals of counters",
    .description =
        "For one name, prints only the total; for several, one line each.\n"
        "In NAME, %Y %m %d %H %M expand to the local time, as in a dialplan.\n\n"
        "Example:\n"
        "  tallyctl get tickets\n",
    .option = {{CTL_OPT_OF, "read this key's quota"},
               {CTL_OPT_FOR, "read the quota with this duration"},
               {CTL_OPT_PER, "read the quota per hour, day, week, month or none"}},
    .time_codes = CTL_TIME_CODES_ALL_ARGS,
    .allows_api_socket = true,
    .run = get_run,
};
