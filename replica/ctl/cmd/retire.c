/* replica/ctl/cmd/retire.c: tallyctl retire: hides counters until they are counted again. */
#include <stdio.h>

#include "replica/ctl/lib/client/paged_entry_listing.h"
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
           retired ? ": it reappears if counted again" : "");
}

static enum ctl_exit retire(struct ctl *ctl, const char *name)
{
    const char *reason = ctl->cmdline->option[CTL_OPT_REASON];
    json_auto_t *reply = NULL;
    enum ctl_exit code =
        ctl_request(ctl,
                    json_pack("{s:s, s:s, s:b, s:s}", "do", "retire", "name", name,
                              "undo", ctl->cmdline->option[CTL_OPT_UNDO] != NULL,
                              "reason", reason != NULL ? reason : ""),
                    &reply);

    if (code == CTL_OK)
        tell(ctl, reply, name);
    return code;
}

struct matches {
    struct ctl *ctl;
    enum ctl_exit code;
    bool any;
};

static bool retire_match(void *arg, const json_t *counter)
{
    struct matches *m = arg;

    m->any = true;
    m->code = retire(m->ctl, json_get_text(counter, "name", ""));
    return m->code == CTL_OK && !ctl_out_broken();
}

static enum ctl_exit retire_matching(struct ctl *ctl, const char *pattern)
{
    struct matches m = {.ctl = ctl};
    const enum ctl_exit code =
        listing_match_counters(ctl, pattern, true, retire_match, &m);

    if (code != CTL_OK || m.any)
        return code != CTL_OK ? code : m.code;
    ctl_complain("no counter matches %.100s", pattern);
    return CTL_FAILED;
}

static enum ctl_exit retire_run(struct ctl *ctl)
{
    enum ctl_exit code = CTL_OK;

    for (int i = 0; i < ctl->cmdline->arg_count; i++)
        if (!ctl_is_pattern(ctl->cmdline->arg[i]))
            ctl_check_names(&ctl->cmdline->arg[i], 1);
    ctl_check_reason(ctl->cmdline->option[CTL_OPT_REASON]);
    ctl_require_running(ctl, "cannot write to the log");
    for (int i = 0; i < ctl->cmdline->arg_count && !ctl_out_broken(); i++) {
        const char *arg = ctl->cmdline->arg[i];
        enum ctl_exit one =
            ctl_is_pattern(arg) ? retire_matching(ctl, arg) : retire(ctl, arg);

        if (one == CTL_UNREACHABLE)
            return one;
        if (one != CTL_OK)
            code = one; /* The others may be there. */
    }
    return code;
}

const struct ctl_command ctl_retire_command = {
    .name = "retire",
    .args = "PATTERN...",
    .min_args = 1,
    .max_args = CTL_MANY_ARGS,
    .summary = "hide counters until they are counted again",
    .description =
        "Useful for dated counters, such as last month's. The total is kept, and get\n"
        "still shows it. Counting a retired counter works as usual and makes it "
        "reappear.\n"
        "The change is signed, logged and replicated. The node must be running.\n\n"
        "Example:\n"
        "  tallyctl retire 'tickets-202611*'\n",
    .option = {{CTL_OPT_UNDO, "make retired counters visible again"},
               {CTL_OPT_REASON, "the reason to record in the log"}},
    .run = retire_run,
};
