/* replica/ctl/cmd/epoch.c: The command tallyctl epoch, which starts a new epoch so that
 * FINAL numbers resume after etcd has lost its data. */
#include <stdio.h>

#include "replica/ctl/lib/ctl.h"

static enum ctl_exit epoch_run(struct ctl *ctl)
{
    json_t *response;
    enum ctl_exit code;

    if (!ctl->node.running) {
        ctl_complain("the node does not run: only a running node asks etcd");
        return CTL_UNREACHABLE;
    }
    code = ctl_request(ctl, ctl_plain_request("epoch"), &response);
    if (code != CTL_OK)
        return code;
    if (ctl->json)
        ctl_print_json(response);
    else
        puts("numbers begin anew; tallyctl status says when they are FINAL again");
    json_decref(response);
    return CTL_OK;
}

const struct ctl_command ctl_epoch_command = {
    .name = "epoch",
    .summary = "begin FINAL numbers anew after etcd lost what it knew",
    .description =
        "Run it on one node, once, if tallyctl status says so: etcd was emptied, or\n"
        "restored from an old copy. All nodes have to run. No number is given twice.\n"
        "\n"
        "Example: etcd works again after it lost its disks\n"
        "  tallyctl epoch\n",
    .run = epoch_run,
};
