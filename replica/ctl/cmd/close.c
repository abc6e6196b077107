/* replica/ctl/cmd/close.c: tallyctl close: ends a vote, so that it takes no voter, and forgets its voters. */
#include <stdio.h>

#include "replica/ctl/lib/client/unknown_name.h"
#include "replica/ctl/lib/ctl.h"

static void tell(const struct ctl *ctl, const json_t *reply, const char *name)
{
    if (ctl->json) {
        ctl_print_json(reply);
        return;
    }
    printf("%s %s closed%s\n", name,
           json_get_true(reply, "changed") ? "is now" : "was already",
           json_get_true(reply, "forgotten") ? ", and its voters are forgotten" : "");
}

/* The name may be misspelt. A vote is named after its counter, or by vote= in a call. The node keeps no names of the second
 * kind, so people have to compare those. This goes to standard error: scripts read the other line. */
static void tell_unknown(struct ctl_node *node, const char *name)
{
    const struct unknown_name newcomer = unknown_name_look(node, name);
    const bool meant = newcomer.meant[0] != '\0';

    if (newcomer.is_new)
        ctl_complain("no counter has the name %s. Unless calls have vote=%s, nobody has "
                     "voted there%s%s%s",
                     name, name, meant ? ". Did you mean " : "", newcomer.meant,
                     meant ? "?" : "");
}

static enum ctl_exit close_vote(struct ctl *ctl, const char *name)
{
    json_t *reply;
    enum ctl_exit code =
        ctl_request(ctl,
                    json_pack("{s:s, s:s, s:b}", "do", "close", "name", name, "forget",
                              ctl->words->option[CTL_OPT_FORGET] != NULL),
                    &reply);

    if (code != CTL_FINE)
        return code;
    tell(ctl, reply, name);
    if (json_get_true(reply, "changed"))
        tell_unknown(&ctl->node, name);
    json_decref(reply);
    return CTL_FINE;
}

static enum ctl_exit close_run(struct ctl *ctl)
{
    enum ctl_exit code = CTL_FINE;

    if (!ctl_check_names(ctl->words->arg, ctl->words->args))
        return CTL_USAGE;
    if (!ctl->node.running) {
        ctl_complain("the node does not run: only a running node writes its log");
        return CTL_UNREACHABLE;
    }
    for (int i = 0; i < ctl->words->args && code == CTL_FINE && !ctl_out_broken(); i++)
        code = close_vote(ctl, ctl->words->arg[i]);
    return code;
}

const struct ctl_command ctl_close_command = {
    .name = "close",
    .args = "NAME...",
    .least = 1,
    .most = CTL_MANY,
    .line = "end votes: nobody can vote in them any longer",
    .text =
        "NAME is that of vote= in AGI(), or of the counter where there is none. The\n"
        "totals stay, and voters who call again still hear their first number. With\n"
        "--forget the nodes forget the voters: do that once tallyctl peers says that none\n"
        "lacks anything.\n"
        "\n"
        "Example:\n"
        "  tallyctl close final\n"
        "  tallyctl close final --forget\n",
    .option = {{CTL_OPT_FORGET, "forget the voters, too"}},
    .run = close_run,
};
