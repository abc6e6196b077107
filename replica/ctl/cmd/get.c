/* replica/ctl/cmd/get.c: The command tallyctl get, which prints the totals of the named
 * counters. */
#include <stdio.h>

#include "replica/ctl/lib/ctl.h"

static enum ctl_exit get_run(struct ctl *ctl)
{
    enum ctl_exit code = CTL_OK;
    const struct ctl_cmdline *cmdline = ctl->cmdline;

    if (!ctl_check_names(cmdline->arg, cmdline->arg_count))
        return CTL_USAGE;
    for (int i = 0; i < cmdline->arg_count && !ctl_out_broken(); i++) {
        json_t *counter;
        enum ctl_exit result =
            ctl_request(ctl,
                        json_pack("{s:s, s:s, s:s*}", "do", "get", "name",
                                  cmdline->arg[i], "of", cmdline->option[CTL_OPT_OF]),
                        &counter);

        if (result == CTL_UNREACHABLE)
            return result;
        if (result != CTL_OK) {
            code = result; /* Continue: the remaining counters may exist. */
            continue;
        }
        if (cmdline->arg_count == 1 && !ctl->json)
            printf("%" JSON_INTEGER_FORMAT "\n", json_get_number(counter, "total"));
        else
            ctl_print_total(ctl, cmdline->arg[i], json_get_number(counter, "total"),
                            json_get_true(counter, "retired"));
        json_decref(counter);
    }
    return code;
}

const struct ctl_command ctl_get_command = {
    .name = "get",
    .has_verb_options = true,
    .args = "NAME...",
    .min_args = 1,
    .max_args = CTL_MANY_ARGS,
    .summary = "totals of counters",
    .description = "Of one name the total alone, of several one line each.\n"
                   "\n"
                   "Example:\n"
                   "  tallyctl get tickets\n",
    .allows_api_socket = true,
    .run = get_run,
};
