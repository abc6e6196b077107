/* replica/ctl/cmd/close_televote.c: The command tallyctl close, which closes a vote to new voters
 * and, with --forget, deletes the record of who voted. */
#include <stdio.h>

#include "replica/ctl/lib/client/unknown_counter_name.h"
#include "replica/ctl/lib/ctl.h"

static void print_result(const struct ctl *ctl, const json_t *response, const char *name)
{
    if (ctl->json) {
        ctl_print_json(response);
        return;
    }
    printf("%s %s closed%s\n", name,
           json_get_true(response, "changed") ? "is now" : "was already",
           json_get_true(response, "forgotten") ? ", and its voters are forgotten" : "");
}

/* Warns that `name`, under which nobody has voted, may be a typo, unless a counter has
 * that name. The warning goes to standard error because scripts parse standard output.
 * Older nodes do not report whether a vote has voters: `voters_known` is then false. */
static void warn_if_unknown(struct ctl_node *node, const char *name, bool voters_known)
{
    const struct unknown_name lookup = unknown_name_check(node, name);
    const bool has_suggestion = lookup.suggestion[0] != '\0';

    if (!lookup.is_new)
        return;
    if (voters_known)
        ctl_complain("this node has no votes and no counter named %s%s%s%s", name,
                     has_suggestion ? ": did you mean " : "", lookup.suggestion,
                     has_suggestion ? "?" : "");
    else
        ctl_complain("no counter has the name %s. Unless calls have vote=%s, nobody has "
                     "voted there%s%s%s",
                     name, name, has_suggestion ? ". Did you mean " : "",
                     lookup.suggestion, has_suggestion ? "?" : "");
}

static enum ctl_exit close_vote(struct ctl *ctl, const char *name)
{
    json_t *response;
    enum ctl_exit code =
        ctl_request(ctl,
                    json_pack("{s:s, s:s, s:b}", "do", "close", "name", name, "forget",
                              ctl->cmdline->option[CTL_OPT_FORGET] != NULL),
                    &response);

    if (code != CTL_OK)
        return code;
    print_result(ctl, response, name);
    if (json_get_true(response, "changed") && !json_get_true(response, "has_voters"))
        warn_if_unknown(&ctl->node, name,
                        json_object_get(response, "has_voters") != NULL);
    json_decref(response);
    return CTL_OK;
}

static enum ctl_exit close_run(struct ctl *ctl)
{
    enum ctl_exit code = CTL_OK;

    if (!ctl_check_names(ctl->cmdline->arg, ctl->cmdline->arg_count))
        return CTL_USAGE;
    if (!ctl->node.running) {
        ctl_complain("cannot close a vote: the node is not running");
        return CTL_UNREACHABLE;
    }
    for (int i = 0; i < ctl->cmdline->arg_count && code == CTL_OK && !ctl_out_broken();
         i++)
        code = close_vote(ctl, ctl->cmdline->arg[i]);
    return code;
}

const struct ctl_command ctl_close_command = {
    .name = "close",
    .args = "NAME...",
    .min_args = 1,
    .max_args = CTL_MANY_ARGS,
    .summary = "close votes to new voters",
    .description =
        "NAME is the value of vote= in AGI(), or otherwise the counter's name. The "
        "totals\n"
        "remain, and voters who call again still hear their original number. Use "
        "--forget\n"
        "only once tallyctl peers shows that all nodes have caught up.\n\n"
        "Example:\n"
        "  tallyctl close final\n"
        "  tallyctl close final --forget\n",
    .option = {{CTL_OPT_FORGET, "also delete the record of who voted"}},
    .run = close_run,
};
