/* replica/ctl/cmd/key.c: The command tallyctl key, which prints the node's public key. */
#include <stdio.h>

#include "replica/ctl/lib/ctl.h"
#include "replica/engine/dir/key.h"

static enum ctl_exit key_run(struct ctl *ctl)
{
    json_auto_t *status = ctl_must_status(ctl);
    struct public_key key;

    if (!ctl_status_key(status, &key))
        ctl_die(
            CTL_FAILED,
            json_get_number(json_object_get(status, "log"), "end") > 0
                ? "the node has a log, but its key is missing; run tallyctl fsck for advice"
                : "the node has no key yet: start it, or run tallyd -k, to generate one");
    if (ctl->json)
        ctl_print_json_new(json_pack("{s:O, s:O}", "key", json_object_get(status, "key"),
                                     "fingerprint",
                                     json_object_get(status, "fingerprint")));
    else if (ctl->cmdline->option[CTL_OPT_FINGERPRINT] != NULL)
        puts(json_get_text(status, "fingerprint", "-"));
    else
        key_print(&key, json_get_text(status, "node", ""),
                  json_get_text(status, "peer_listen", ""));
    return CTL_OK;
}

const struct ctl_command ctl_key_command = {
    .name = "key",
    .summary = "print the node's public key, for peers' tally.conf",
    .description = "Example: compare keys over the phone\n"
                   "  tallyctl key --fingerprint\n",
    .option = {{CTL_OPT_FINGERPRINT, "print only the short fingerprint"}},
    .run = key_run,
};
