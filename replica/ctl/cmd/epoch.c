/* replica/ctl/cmd/epoch.c: The command tallyctl epoch, which starts a new epoch so that
 * FINAL numbers resume after etcd has lost its data. */
#include <stdio.h>

#include "replica/ctl/lib/ctl.h"

static enum ctl_exit epoch_run(struct ctl *ctl)
{
    ctl_require_running(ctl, "cannot start a new epoch");
    json_auto_t *response = ctl_must_request(ctl, ctl_plain_request("epoch"));

    if (ctl->json)
        ctl_print_json(response);
    else
        puts("starting a new epoch, which needs every node to be running;\n"
             "tallyctl status shows when numbers are FINAL again");
    return CTL_OK;
}

const struct ctl_command ctl_epoch_command = {
    .name = "epoch",
    .summary = "resume FINAL numbers after etcd has lost data",
    .description =
        "Run this once, on one node, when tallyctl status advises it: etcd was wiped or\n"
        "restored from an old snapshot. All nodes must be running. No number is issued\n"
        "twice. While numbers are FINAL and a node is unreachable, nothing is changed.\n\n"
        "Example: etcd is back after losing its disks\n"
        "  tallyctl epoch\n",
    .run = epoch_run,
};
