/* replica/ctl/cmd/retire.c: tallyctl retire: hides counters until they are counted again. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "replica/ctl/lib/ctl.h"

static void tell(const struct ctl *ctl, const json_t *reply, const char *name)
{
    bool retired = json_get_true(reply, "retired");
    bool changed = json_get_true(reply, "changed");

    if (ctl->json) {
        ctl_print_json(reply);
        return;
    }
    printf("%s %s%s at %" JSON_INTEGER_FORMAT "%s\n", name,
           changed   ? "is now "
           : retired ? "was already "
                     : "is ",
           retired ? "retired" : "shown", json_get_number(reply, "total"),
           retired ? ": counted again, it shows again" : "");
}

static enum ctl_exit retire(struct ctl *ctl, const char *name)
{
    const char *reason = ctl->cmdline->option[CTL_OPT_REASON];
    json_t *reply;
    enum ctl_exit code =
        ctl_request(ctl,
                    json_pack("{s:s, s:s, s:b, s:s}", "do", "retire", "name", name,
                              "undo", ctl->cmdline->option[CTL_OPT_UNDO] != NULL,
                              "reason", reason != NULL ? reason : ""),
                    &reply);

    if (code != CTL_OK)
        return code;
    tell(ctl, reply, name);
    json_decref(reply);
    return CTL_OK;
}

static enum ctl_exit retire_run(struct ctl *ctl)
{
    const char *reason = ctl->cmdline->option[CTL_OPT_REASON];
    enum ctl_exit code = CTL_OK;

    if (!ctl_check_names(ctl->cmdline->arg, ctl->cmdline->arg_count) ||
        (reason != NULL && !ctl_check_reason(reason)))
        return CTL_USAGE;
    if (!ctl->node.running) {
        ctl_complain("the node does not run: only a running node writes its log");
        return CTL_UNREACHABLE;
    }
    for (int i = 0; i < ctl->cmdline->arg_count && !ctl_out_broken(); i++) {
        enum ctl_exit one = retire(ctl, ctl->cmdline->arg[i]);

        if (one == CTL_UNREACHABLE)
            return one;
        if (one != CTL_OK)
            code = one; /* The others may be there. */
    }
    return code;
}

const struct ctl_command ctl_retire_command = {
    .name = "retire",
    .args = "NAME...",
    .min_args = 1,
    .max_args = CTL_MANY_ARGS,
    .summary = "hide counters until they are counted again",
    .description =
        "Such as the dated ones of last month. The total stays, get tells it, and the\n"
        "log keeps it; whoever counts it again is answered as ever, and it shows again.\n"
        "It is signed, logged and reaches all nodes. Only a running node can.\n"
        "\n"
        "Example:\n"
        "  tallyctl retire tickets-20261101 tickets-20261102\n",
    .option = {{CTL_OPT_UNDO, "show what was retired"},
               {CTL_OPT_REASON, "why, for the log"}},
    .run = retire_run,
};
